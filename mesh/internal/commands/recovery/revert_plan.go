package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/snapshot/nesting"
	"btrmesh/internal/support/seq"
	"btrmesh/internal/text/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/facts/catalog"
	"btrmesh/mesh/pools"
)

// A share is reverted in place in three stages:
//
//	plan   matches the chosen snapshots with the live subvolumes
//	stage  brings the snapshots into the pool and checks that the change can succeed
//	apply  pins the present state, records a model.Reversion, and carries that out
//
// Nothing changes before the record exists. From then on, ResumeReversions finishes the work after a crash.

// revertPlan is a reversion that has not been recorded yet.
type revertPlan struct {
	fetcher
	kind    model.ReversionKind
	chosen  Plan          // as if the share were created
	steps   []*revertStep // the share itself, then the others from the outside in
	notices []Notice

	isVacant    bool             // the share has no history of its own
	folder      string           // see model.Reversion
	beforeAlarm bool             // see model.Rollback
	source      string           // see model.Reversion
	replaces    *model.Reversion // the unfinished reversion of the same share, if any
	keepSaved   bool             // the present state may have work that exists nowhere else, so its pin does not expire
	leavesWork  bool             // like keepSaved, but a comparison supports it, so status reports the pin
}

// revertStep is one subvolume of a revertPlan.
type revertStep struct {
	path     string
	live     boundShare       // zero if it has to be created
	snapshot model.Snapshot   // zero if the subvolume stays as it is
	keepers  []string         // the tasks of a subvolume that is created
	declined []model.Snapshot // of a subvolume that is created; see model.ForksOfRestore
	replica  string           // see model.RevertedPart
	ends     model.Promotion

	// Set by stage.
	to    btrfs.UUID // local UUID of snapshot; zero if a dry run has not fetched it
	from  string     // the place that it comes from, unless it was local
	files btrfs.Reversion
}

func (s *revertStep) changes() bool { return !s.snapshot.Origin.IsZero() }

func (s *revertStep) isLive() bool { return !s.live.UUID.IsZero() }

func (p *revertPlan) root() *revertStep { return p.steps[0] }

// planRevert matches the plan c of o with the live tree of root, and completes p with the result.
func (o *order) planRevert(ctx context.Context, p *revertPlan, shares map[string]boundShare, root boundShare, c planned) error {
	p.chosen = c.plan
	appliesInPlace := func(n Notice) bool { return n.Kind != PartLeftEmpty && n.Kind != RockstorSeesSnapshot }
	p.notices = append(p.notices, seq.Filter(c.notices, appliesInPlace)...)
	steps := map[string]*revertStep{}
	for name, s := range shares {
		if rel, isInside := inside(root.Name, name); isInside && !s.namesake {
			steps[rel] = &revertStep{path: rel, live: s}
		}
	}
	accounted := map[string]bool{} // the parts that stay on purpose, or have another notice
	for _, part := range c.parts {
		if part.State != nesting.Found {
			accounted[part.Path] = !part.Tentative
			if part.State == nesting.Missing && !part.Tentative {
				p.notices = append(p.notices, Notice{Kind: PartNotReverted, Part: part.Path})
			}
			continue
		}
		name := path.Join(root.Name, part.Path)
		live, hasTask := shares[name]
		_, err := p.pool.Share(ctx, name)
		switch isAbsent := errors.Is(err, fs.ErrNotExist) || errors.Is(err, btrfs.ErrNotSubvolume); {
		case hasTask || isAbsent:
			steps[part.Path] = &revertStep{path: part.Path, live: live, snapshot: part.Snapshot}
			if keeper, isKept := o.keepers[part.Snapshot.Origin]; isKept && !hasTask {
				steps[part.Path].keepers = []string{keeper}
			}
			if c.named && !hasTask {
				steps[part.Path].declined = p.finder.history(part.Snapshot.Share, p.finder.tasksOf(part.Snapshot))
			}
		case err != nil:
			return fmt.Errorf("inspect %s: %w", name, err)
		case !o.Accept.Missing:
			return control.Errorf(control.CodePartMissing, "the nested subvolume %s has no task, so its present state cannot be saved.", name).
				Hint(shell.Command("sudo btrmesh protect %s", name))
		}
	}
	if p.kind.IsTakeover() {
		for _, oldPath := range followRenames(steps) {
			accounted[oldPath] = true
		}
	}
	p.steps = []*revertStep{{path: ".", live: root, snapshot: c.root}}
	for _, rel := range slices.Sorted(maps.Keys(steps)) {
		p.steps = append(p.steps, steps[rel])
		if !steps[rel].isLive() {
			p.notices = append(p.notices, o.createNotices(path.Join(root.Name, rel))...)
		}
	}
	for _, rel := range root.Nested {
		isReverted := steps[rel] != nil && steps[rel].changes()
		if isInFolder(p.folder, rel) && !isReverted && !accounted[rel] && !model.IsTransient(path.Join(root.Name, rel)) {
			p.notices = append(p.notices, Notice{Kind: PartIsNewer, Part: rel})
		}
	}
	return o.checkNoOtherReversion(p)
}

// followRenames finds the parts that another appliance has renamed. The step at the new path takes over the live
// subvolume, instead of creating a second one. It returns the old paths, whose steps it has removed.
func followRenames(steps map[string]*revertStep) (oldPaths []string) {
	for oldPath, old := range steps {
		if old.changes() {
			continue
		}
		for _, step := range steps {
			if !step.isLive() && step.snapshot.ShareID() == old.live.found[0].Record.ID {
				step.live = old.live
				delete(steps, oldPath)
				oldPaths = append(oldPaths, oldPath)
				break
			}
		}
	}
	return oldPaths
}

// checkNoOtherReversion fails if a subvolume of p is in an unfinished reversion that p cannot replace.
func (svc *Service) checkNoOtherReversion(p *revertPlan) error {
	reversions, err := svc.Catalog.In(p.pool).Reversions()
	if err != nil {
		return err
	}
	for _, step := range p.steps {
		p.keepSaved = p.keepSaved || step.live.namesake
		pending, isPending := reversions.Pending(step.live.UUID)
		if !isPending {
			continue
		}
		isSameScope := pending.Root() == p.root().live.UUID && pending.Folder == p.folder
		if !isSameScope || pending.Kind.IsTakeover() || p.kind.IsTakeover() {
			return control.Errorf(control.CodeOperationRunning, "the %s of %s has not finished.", describeKind(pending.Kind), step.live.Name).
				Hint(resumeHint(p.pool, step.live.Name))
		}
		p.replaces = &pending
	}
	return p.inheritUnfinished()
}

// inheritUnfinished makes p finish the subvolumes that only the reversion that it replaces has begun to change.
func (p *revertPlan) inheritUnfinished() error {
	if p.replaces == nil {
		return nil
	}
	for _, step := range p.steps {
		begun, _ := p.replaces.Part(step.live.UUID)
		if step.changes() || begun.To.IsZero() {
			continue
		}
		entry, found := p.finder.ownByLocal(begun.To)
		if !found {
			return fmt.Errorf("the snapshot that %s was being rolled back to is gone", step.live.Name)
		}
		step.snapshot = entry.Snapshot
	}
	return nil
}

func resumeHint(pool *pools.Pool, share string) string {
	return shell.Command("sudo btrmesh rollback %s --resume", pool.Name+":"+share)
}

func (f *finder) ownByLocal(local btrfs.UUID) (catalog.Entry, bool) {
	i := slices.IndexFunc(f.own, func(e catalog.Entry) bool { return e.Local == local })
	if i < 0 {
		return catalog.Entry{}, false
	}
	return f.own[i], true
}

// hasOwn reports whether the pool has a source snapshot of a share with the given name.
func (f *finder) hasOwn(share btrfs.UUID, name string) bool {
	return slices.ContainsFunc(f.own, func(e catalog.Entry) bool { return e.Share == share && e.Name == name })
}

// holders returns the names of the tasks that keep the snapshot of a step.
func (p *revertPlan) holders(step *revertStep) []string {
	tasks := step.live.tasks
	if !step.isLive() {
		tasks = p.finder.tasksOf(step.snapshot)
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
			rel, isInside = inside(outer, part.Path)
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
func (p *revertPlan) parts() []model.RevertedPart {
	parts := make([]model.RevertedPart, len(p.steps))
	for i, step := range p.steps {
		parts[i] = model.RevertedPart{Path: step.path, Share: step.live.UUID, To: step.to, Replica: step.replica, Ends: step.ends}
	}
	return parts
}

// isUnchanged reports whether a staged plan has no work.
func (p *revertPlan) isUnchanged() bool {
	hasWork := func(s *revertStep) bool {
		return s.changes() && (s.to.IsZero() || !s.isLive() || s.live.namesake || s.files != btrfs.Reversion{})
	}
	return p.replaces == nil && !p.kind.IsTakeover() && !slices.ContainsFunc(p.steps, hasWork)
}

// describe returns the Change of a staged plan.
func (p *revertPlan) describe() Change {
	root := p.root()
	change := Change{
		Share: root.live.Name, Pool: p.pool.Name, Path: root.live.Path, Snapshot: root.snapshot.Name, Taken: root.snapshot.Taken,
		Folder: p.folder, InPlace: true, Unchanged: p.isUnchanged(), Notices: p.notices, Plan: p.inPlace(),
	}
	var files btrfs.Reversion
	isCounted := true
	for _, step := range p.steps {
		if !step.changes() {
			continue
		}
		if step != root {
			change.Nested++
		}
		if change.From == "" {
			change.From = step.from
		}
		isCounted = isCounted && !step.to.IsZero()
		files = addReversions(files, step.files)
	}
	if isCounted {
		change.Files = &files
	}
	return change
}

// inPlace returns the Plan of a staged reversion.
func (p *revertPlan) inPlace() Plan {
	plan := Plan{Parts: slices.Clone(p.chosen.Parts), Gaps: p.chosen.Gaps}
	space := Space{Pool: p.pool.Name, Free: p.chosen.Space[0].Free}
	for i := range plan.Parts {
		row := &plan.Parts[i]
		if row.Action != Missing {
			row.Action = Keep
		}
		n := slices.IndexFunc(p.steps, func(s *revertStep) bool { return s.changes() && path.Join(plan.Parts[0].Name, s.path) == row.Name })
		if n < 0 {
			continue
		}
		step := p.steps[n]
		row.From = cmp.Or(step.from, row.From)
		row.Action = Create
		if step.isLive() {
			row.Action = Revert
		}
		space.Need += step.files.NeedBytes
		if step.from != "" && len(p.finder.takenOf(step.live.UUID)) == 0 { // otherwise only the differences are fetched
			space.Need += row.Bytes
		}
	}
	if p.folder != "" {
		plan.Parts[0].Name = path.Join(plan.Parts[0].Name, p.folder)
		plan.Parts[0].Bytes = 0 // only the whole subvolume was measured
	}
	plan.Space = []Space{space}
	return plan
}

func addReversions(a, b btrfs.Reversion) btrfs.Reversion {
	return btrfs.Reversion{
		Restored: a.Restored + b.Restored, Replaced: a.Replaced + b.Replaced, Removed: a.Removed + b.Removed,
		Directories: a.Directories + b.Directories, Bytes: a.Bytes + b.Bytes, NeedBytes: a.NeedBytes + b.NeedBytes,
	}
}
