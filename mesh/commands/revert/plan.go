package revert

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/inplace"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/step"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/sharetree"
)

// Plan is a reversion that has not been recorded yet.
type Plan struct {
	restore.Fetcher
	Kind    model.ReversionKind
	Chosen  restore.Plan // as if the share were created
	Steps   []*Step      // the share itself, then the others from the outside in
	Notices []finding.Notice

	isVacant    bool             // the share has no history of its own
	Folder      string           // see model.Reversion
	BeforeAlarm bool             // see model.Rollback
	Source      string           // see model.Reversion
	replaces    *model.Reversion // the unfinished reversion of the same share, if any
	KeepSaved   bool             // the present state may have work that exists nowhere else, so its pin does not expire
	LeavesWork  bool             // like KeepSaved, but a comparison supports it, so status reports the pin

	KeepsReadable bool // see model.RevertedPart
}

// Step is one subvolume of a Plan.
type Step struct {
	Path     string
	Live     BoundShare       // zero if it has to be created
	Snapshot model.Snapshot   // zero if the subvolume stays as it is
	keepers  []string         // the tasks of a subvolume that is created
	declined []model.Snapshot // of a subvolume that is created; see model.ForksOfRestore
	Replica  string           // see model.RevertedPart
	Ends     model.Promotion

	isInherited bool // Snapshot is that of the unfinished reversion, because the chosen one lacks this part

	// Set by stage.
	To    btrfs.UUID // local UUID of snapshot; zero if a dry run has not fetched it
	from  string     // the place that it comes from, unless it was local
	Files inplace.Reversion
	dir   string // see model.RevertedPart.From
	outer *Step  // with dir: the step that stages the snapshot; nil for the root, or if an unfinished reversion has done so
}

// HasSnapshot reports whether the subvolume gets another state, or stays as it is.
func (s *Step) HasSnapshot() bool { return !s.Snapshot.Origin.IsZero() }

// IsLive reports whether the subvolume exists.
func (s *Step) IsLive() bool { return !s.Live.UUID.IsZero() }

// Root returns the step of the share itself.
func (p *Plan) Root() *Step { return p.Steps[0] }

// Match matches the plan c of o with the live tree of root, and completes p with the result.
func (p *Plan) Match(ctx context.Context, o *restore.Order, shares map[string]BoundShare, root BoundShare, c restore.Planned) error {
	p.Chosen = c.Plan
	p.Notices = append(p.Notices, p.noticesInPlace(ctx, o, shares, root, c)...)
	steps := map[string]*Step{}
	tree := sharetree.OfNames(slices.Collect(maps.Keys(shares))).At(root.Name)
	for _, part := range tree.Parts() {
		if s := shares[part.Name]; !s.Namesake {
			steps[tree.PathTo(part)] = &Step{Path: tree.PathTo(part), Live: s}
		}
	}
	accounted := map[string]bool{} // the parts that stay on purpose, or have another notice
	for _, part := range c.Parts {
		if part.State != nesting.Found {
			accounted[part.Path] = !part.Tentative
			continue
		}
		name := path.Join(root.Name, part.Path)
		live, hasTask := shares[name]
		_, err := p.Pool.Share(ctx, name)
		switch isAbsent := errors.Is(err, fs.ErrNotExist) || errors.Is(err, btrfs.ErrNotSubvolume); {
		case hasTask || isAbsent:
			steps[part.Path] = &Step{Path: part.Path, Live: live, Snapshot: part.Snapshot}
			if keeper, isKept := o.Keepers[part.Snapshot.Origin]; isKept && !hasTask {
				steps[part.Path].keepers = []string{keeper}
			}
			if c.Named && !hasTask {
				steps[part.Path].declined = p.Finder.HistoryOf(part.Snapshot.Share, p.Finder.TasksOf(part.Snapshot))
			}
		case err != nil:
			return fmt.Errorf("inspect %s: %w", name, err)
		case !o.Accept.Missing:
			return errPartWithoutTask(problem.CodePartMissing, name)
		}
	}
	if p.Kind.IsTakeover() {
		for _, oldPath := range followRenames(steps) {
			accounted[oldPath] = true
		}
	}
	p.Steps = []*Step{{Path: ".", Live: root, Snapshot: c.Root, dir: c.Dir}}
	for _, rel := range slices.Sorted(maps.Keys(steps)) {
		p.Steps = append(p.Steps, steps[rel])
		if !steps[rel].IsLive() {
			p.Notices = append(p.Notices, o.CreateNotices(path.Join(root.Name, rel))...)
		}
	}
	for _, rel := range root.Nested {
		isReverted := steps[rel] != nil && steps[rel].HasSnapshot()
		if restore.IsInFolder(p.Folder, rel) && !isReverted && !accounted[rel] && !model.IsTransient(path.Join(root.Name, rel)) {
			p.Notices = append(p.Notices, finding.Notice{Part: rel, Finding: finding.PartIsNewer{}})
		}
	}
	return p.CheckNoOtherReversion()
}

// followRenames finds the parts that another appliance has renamed. The step at the new path takes over the live
// subvolume, instead of creating a second one. It returns the old paths, whose steps it has removed.
func followRenames(steps map[string]*Step) (oldPaths []string) {
	for oldPath, old := range steps {
		if old.HasSnapshot() {
			continue
		}
		for _, step := range steps {
			if !step.IsLive() && step.Snapshot.ShareID() == old.Live.found[0].Record.ID {
				step.Live = old.Live
				delete(steps, oldPath)
				oldPaths = append(oldPaths, oldPath)
				break
			}
		}
	}
	return oldPaths
}

// CheckNoOtherReversion fails if a subvolume of p is in an unfinished reversion that p cannot replace.
func (p *Plan) CheckNoOtherReversion() error {
	reversions, err := p.Catalog.In(p.Pool).Reversions()
	if err != nil {
		return err
	}
	for _, step := range p.Steps {
		p.KeepSaved = p.KeepSaved || step.Live.Namesake
		pending, isPending := reversions.Pending(step.Live.UUID)
		if !isPending {
			continue
		}
		isSameScope := pending.Root() == p.Root().Live.UUID && pending.Folder == p.Folder
		if !isSameScope || pending.Kind.IsTakeover() || p.Kind.IsTakeover() {
			return problem.Errorf(problem.CodeOperationRunning, "the %s of %s has not finished.", describeKind(pending.Kind), step.Live.Name).
				Hint(resumeHint(p.Pool, step.Live.Name))
		}
		p.replaces = &pending
	}
	return p.inheritUnfinished()
}

// inheritUnfinished makes p finish the subvolumes that only the reversion that it replaces has begun to change.
func (p *Plan) inheritUnfinished() error {
	if p.replaces == nil {
		return nil
	}
	for _, step := range p.Steps {
		begun, _ := p.replaces.Part(step.Live.UUID)
		if step.HasSnapshot() || begun.To.IsZero() {
			continue
		}
		entry, found := p.Finder.OwnByLocal(begun.To)
		if !found {
			return fmt.Errorf("the snapshot that %s was being rolled back to is gone", step.Live.Name)
		}
		step.Snapshot = entry.Snapshot
		step.dir = begun.From
		step.isInherited = true
	}
	return nil
}

func resumeHint(pool *pools.Pool, share string) hint.Hint {
	return step.ResumeRollback(pool.Name + ":" + share)
}

// holders returns the names of the tasks that keep the snapshot of a step.
func (p *Plan) holders(step *Step) []string {
	tasks := step.Live.Tasks
	if !step.IsLive() || step.dir != "" {
		tasks = p.Finder.TasksOf(step.Snapshot)
	}
	names := slices.Clone(step.keepers)
	for _, t := range tasks {
		names = append(names, t.Name)
	}
	return names
}

// placeholders returns the paths, relative to the subvolume at outer, at which others are created in it.
func placeholders(parts []model.RevertedPart, outer string) []string {
	var direct, covered []string
	for _, part := range parts {
		rel, isInside := part.Path, part.Path != "."
		if outer != "." {
			rel, isInside = strings.CutPrefix(part.Path, outer+"/")
		}
		if !isInside || slices.ContainsFunc(covered, func(dir string) bool { return nesting.Contains(dir, rel) }) {
			continue
		}
		covered = append(covered, rel)
		if part.Share.IsZero() {
			direct = append(direct, rel)
		}
	}
	return direct
}

// parts returns the steps as they will be recorded, without the facts that saving adds.
func (p *Plan) parts() []model.RevertedPart {
	parts := make([]model.RevertedPart, len(p.Steps))
	for i, step := range p.Steps {
		parts[i] = model.RevertedPart{
			Path: step.Path, Share: step.Live.UUID, To: step.To, Ignored: step.Snapshot.Provenance.Ignored, Replica: step.Replica, Ends: step.Ends,
			From: step.dir, Gaps: step.gaps(), KeepsReadable: p.KeepsReadable,
		}
	}
	return parts
}

// IsUnchanged reports whether a staged plan has no work.
func (p *Plan) IsUnchanged() bool {
	hasWork := func(s *Step) bool {
		return s.HasSnapshot() && (s.To.IsZero() || !s.IsLive() || s.Live.Namesake || s.Files != inplace.Reversion{})
	}
	return p.replaces == nil && !p.Kind.IsTakeover() && !slices.ContainsFunc(p.Steps, hasWork)
}

// Describe returns the Change of a staged plan.
func (p *Plan) Describe() Change {
	root := p.Root()
	change := Change{
		Share: root.Live.Name, Pool: p.Pool.Name, Path: root.Live.Path, Snapshot: root.Snapshot.Name, Taken: root.Snapshot.Taken,
		Folder: p.Folder, InPlace: true, Unchanged: p.IsUnchanged(), Notices: p.Notices, Plan: p.inPlace(),
	}
	var files inplace.Reversion
	isCounted := true
	for _, step := range p.Steps {
		if !step.HasSnapshot() {
			continue
		}
		if step != root {
			change.Nested++
		}
		if step.Snapshot.IsFiltered() {
			change.Notices = append(slices.Clip(change.Notices), p.noticeOfFilter(step))
		}
		if gaps := step.gaps(); !gaps.IsEmpty() {
			lacks := finding.Unreadable{Snapshot: step.Snapshot.Name, Files: gaps}
			change.Notices = append(slices.Clip(change.Notices), finding.Notice{Part: restore.PartName(step.Path), Finding: lacks})
			if len(gaps.Unnamed) > 0 && step.IsLive() {
				stay := finding.UnnamedFilesStay{Folders: gaps.Unnamed}
				change.Notices = append(change.Notices, finding.Notice{Part: restore.PartName(step.Path), Finding: stay})
			}
		}
		if change.From == "" {
			change.From = step.from
		}
		isCounted = isCounted && !step.To.IsZero()
		files = addReversions(files, step.Files)
	}
	if isCounted {
		change.Files = &files
	}
	return change
}

// gaps returns the value for [inplace.RevertRequest.Gaps].
func (s *Step) gaps() btrfs.Gaps { return s.Snapshot.Provenance.Gaps.In(s.dir) }

func (p *Plan) noticeOfFilter(step *Step) finding.Notice {
	n := finding.Notice{Part: restore.PartName(step.Path), Finding: finding.Filtered{Ignored: step.Snapshot.Provenance.Ignored}}
	if step.IsLive() && !p.isVacant {
		n.Finding = finding.IgnoredFilesStay{Ignored: step.Snapshot.Provenance.Ignored}
	}
	return n
}

// inPlace returns the Plan of a staged reversion.
func (p *Plan) inPlace() restore.Plan {
	plan := restore.Plan{Parts: slices.Clone(p.Chosen.Parts), Gaps: p.Chosen.Gaps}
	space := restore.Space{Pool: p.Pool.Name, Free: p.Chosen.Space[0].Free}
	for i := range plan.Parts {
		row := &plan.Parts[i]
		if row.Action != restore.Missing {
			row.Action = restore.Keep
		}
		n := slices.IndexFunc(p.Steps, func(s *Step) bool { return s.HasSnapshot() && path.Join(plan.Parts[0].Name, s.Path) == row.Name })
		if n < 0 {
			continue
		}
		step := p.Steps[n]
		row.From = cmp.Or(step.from, row.From)
		row.Action = restore.Create
		if step.IsLive() {
			row.Action = restore.Revert
		}
		space.Need += step.Files.NeedBytes
		if step.from != "" && len(p.Finder.TakenOf(step.Live.UUID)) == 0 { // otherwise only the differences are fetched
			space.Need += row.Bytes
		}
	}
	for _, step := range seq.Filter(p.Steps[1:], func(s *Step) bool { return s.dir != "" }) {
		plan.Parts = append(plan.Parts, restore.PlannedPart{
			Name: step.Live.Name, Pool: p.Pool.Name, Action: restore.Revert,
			Snapshot: step.Snapshot.Name, Taken: step.Snapshot.Taken, From: plan.Parts[0].From,
		})
		space.Need += step.Files.NeedBytes
	}
	if p.Folder != "" {
		plan.Parts[0].Name = path.Join(plan.Parts[0].Name, p.Folder)
		plan.Parts[0].Bytes = 0 // only the whole subvolume was measured
	}
	if p.Root().dir != "" {
		plan.Parts[0].Bytes = 0 // the enclosing subvolume was measured
	}
	plan.Space = []restore.Space{space}
	return plan
}

func addReversions(a, b inplace.Reversion) inplace.Reversion {
	return inplace.Reversion{
		Restored: a.Restored + b.Restored, Replaced: a.Replaced + b.Replaced, Removed: a.Removed + b.Removed,
		Directories: a.Directories + b.Directories, Bytes: a.Bytes + b.Bytes, NeedBytes: a.NeedBytes + b.NeedBytes,
	}
}
