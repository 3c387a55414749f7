package api

import (
	"context"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/files/foldersize"
	"btrmesh/internal/snapshot/ignore"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/commands/policy"
	"btrmesh/mesh/internal/facts/ignored"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/say"
	"btrmesh/state"
	"btrmesh/state/task"
)

// maxIgnoreCounting limits the time that one request spends on its preview of ignored files.
const maxIgnoreCounting = 10 * time.Second

// ignorePreview is the effect of one list of patterns. The zero value means that there is nothing to show.
type ignorePreview struct {
	files   *control.IgnoredFiles
	caveats []string
	bytes   map[btrfs.UUID]int64 // left out of each subvolume
}

func setsIgnored(p task.Patch) bool { return p.Ignore != nil || p.IgnoreCaches != nil }

// previewIgnored counts the files that tasks with the same patterns leave out.
func (a *API) previewIgnored(ctx context.Context, tasks ...state.Task) ignorePreview {
	if len(tasks) == 0 || !tasks[0].IgnoresFiles() {
		return ignorePreview{}
	}
	ctx, cancel := context.WithTimeout(ctx, maxIgnoreCounting)
	defer cancel()
	p := ignorePreview{files: new(control.IgnoredFiles), bytes: map[btrfs.UUID]int64{}}
	var sum foldersize.Ignored
	endsCopies := false
	for _, t := range tasks {
		counted, err := a.countIgnored(ctx, t)
		if err != nil {
			a.Log.Info("ignored files not fully counted", "share", t.Share, "err", err)
			p.files.Incomplete = true
		} else if counted.Files > 0 && counted.KeptFiles == 0 {
			p.caveats = append(p.caveats, "the patterns leave out every file of "+t.Share)
		}
		p.bytes[t.ShareUUID] = counted.Bytes
		sum.Add(counted)
		mayIgnoreFiles := counted.Files > 0 || err != nil
		endsCopies = endsCopies || (mayIgnoreFiles && a.hasCopyWithOtherRules(t))
	}
	if endsCopies {
		p.caveats = append(p.caveats,
			"the vault's older copies of newly ignored files expire with their snapshots; pin a snapshot in the vault to keep them")
	}
	filter := tasks[0].Filter()
	for i, pattern := range filter.Patterns.List() {
		size, hasEffect := sum.ByPattern[i]
		p.files.Rules = append(p.files.Rules, control.IgnoreRule{Pattern: pattern, Files: size.Files, Bytes: size.Bytes})
		if !hasEffect && !p.files.Incomplete {
			p.caveats = append(p.caveats, "the pattern "+pattern+" matches nothing now, or other patterns decide about its files")
		}
	}
	if size := sum.ByPattern[ignore.None]; filter.Caches {
		p.files.Rules = append(p.files.Rules, control.IgnoreRule{Files: size.Files, Bytes: size.Bytes})
	}
	return p
}

// hasCopyWithOtherRules reports whether t or its policy has made a copy of the share with other patterns, or with none.
func (a *API) hasCopyWithOtherRules(t state.Task) bool {
	inv := a.svc.Inventory.Current()
	return slices.ContainsFunc(inv.CopiesOf(t.ShareUUID), func(c inventory.Copy) bool {
		writer, found := inv.Writer(c.Route())
		isOwn := writer.Name == t.Name || (t.Policy != "" && writer.Policy == t.Policy)
		hasSameRules := c.Ignored.Patterns == t.Filter().Patterns && c.Ignored.Caches == t.Filter().Caches
		return found && isOwn && !hasSameRules
	})
}

func (a *API) countIgnored(ctx context.Context, t state.Task) (foldersize.Ignored, error) {
	pool, leave, err := a.Engine.Pools.Look(ctx, a.Engine.Pools.Of(t.Pool, t.PoolName))
	if err != nil {
		return foldersize.Ignored{}, err
	}
	defer leave()
	return ignored.Count(ctx, pool, t)
}

// withIgnored adds the preview for t to its change.
func (a *API) withIgnored(ctx context.Context, change control.TaskChange, t state.Task) control.TaskChange {
	p := a.previewIgnored(ctx, t)
	change.Ignored = p.files
	change.Caveats = append(change.Caveats, p.caveats...)
	if change.Plan != nil {
		change.Plan.Facts = append(change.Plan.Facts, say.IgnoredFiles(p.files, control.IEC.Size)...)
	}
	return change
}

// previewIgnoredBy returns the preview for a policy that gets patterns or new tasks. It takes the ignored bytes off the
// estimates in c.
func (a *API) previewIgnoredBy(ctx context.Context, c *policy.Change, set task.Patch) ignorePreview {
	if !setsIgnored(set) && len(c.Demands) == 0 {
		return ignorePreview{}
	}
	var tasks []state.Task
	for _, g := range c.Goals {
		s := g.Share
		tasks = append(tasks, state.Task{
			Settings: c.Settings, Policy: g.Policy, Share: s.Name, ShareUUID: s.UUID, Pool: s.Pool, PoolName: s.PoolName,
		})
	}
	p := a.previewIgnored(ctx, tasks...)
	for _, d := range c.Demands {
		for i, share := range d.Shares {
			d.Sizes[i] = max(d.Sizes[i]-p.bytes[share], 0)
		}
	}
	for i, placed := range c.Placed {
		c.Placed[i].Share.Size = max(placed.Share.Size-p.bytes[placed.Share.UUID], 0)
	}
	return p
}
