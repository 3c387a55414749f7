package revert

import (
	"cmp"
	"context"
	"errors"
	"path"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/inplace"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/finding"
)

// A part that was a folder at the time of the snapshot stays a subvolume, and gets the files of that folder. The
// comparison finds such parts, so it does not matter how they were converted.

// planAroundFolders plans the revert of a step, and assigns the folders of its snapshot to the parts in their places.
func (p *Plan) planAroundFolders(ctx context.Context, outer *Step, r inplace.RevertRequest) (inplace.Reversion, error) {
	r.Moved = &btrfs.Directories{}
	for {
		files, err := p.Pool.PlanRevert(ctx, r)
		conflict, isConflict := errors.AsType[*inplace.NestedConflictError](err)
		if !isConflict || !conflict.IsFolder || p.Kind.IsTakeover() {
			return files, err
		}
		inner := p.stepAt(path.Join(outer.Path, conflict.Path))
		if inner == nil {
			return files, errPartWithoutTask(problem.CodeShareExists, path.Join(outer.Live.Name, conflict.Path))
		}
		hasOwnSnapshot := inner.HasSnapshot() && !inner.isInherited && inner.outer != outer
		if hasOwnSnapshot || r.Moved.Contains(conflict.Path) {
			return files, err
		}
		inner.Snapshot = outer.Snapshot
		inner.dir = path.Join(outer.dir, conflict.Path)
		inner.outer = outer
		r.Moved.Paths = append(r.Moved.Paths, conflict.Path)
		p.replaceNewerNotice(inner.Path, finding.PartGetsFolder{})
	}
}

// previewFolders stands in for planAroundFolders in a dry run that has not fetched the snapshot of a step.
func (p *Plan) previewFolders(outer *Step) error {
	if !outer.IsLive() || p.Kind.IsTakeover() {
		return nil
	}
	converted, err := p.Pool.ConvertedFolders(outer.Live.Share)
	if err != nil {
		return err
	}
	for _, rel := range outer.Live.Nested {
		at := path.Join(outer.Path, rel)
		isNewer := p.replaceNewerNotice(at, finding.PartMayGetFolder{})
		isHere := func(folder inplace.ConvertedFolder) bool { return folder.InPlace && folder.Path == rel }
		if isNewer && slices.ContainsFunc(converted, isHere) && p.stepAt(at) == nil {
			return errPartWithoutTask(problem.CodeShareExists, path.Join(outer.Live.Name, rel))
		}
	}
	return nil
}

// replaceNewerNotice changes the notice that a part stays as it is, and reports whether there is one.
func (p *Plan) replaceNewerNotice(part string, instead finding.Finding) bool {
	i := slices.IndexFunc(p.Notices, func(n finding.Notice) bool { return finding.Is[finding.PartIsNewer](n) && n.Part == part })
	if i >= 0 {
		p.Notices[i].Finding = instead
	}
	return i >= 0
}

// AddNewerParts gives a step to each part with a task that p lacks, because it may have been a folder.
func (p *Plan) AddNewerParts(shares map[string]BoundShare) {
	root := p.Root().Live
	for _, rel := range root.Nested {
		live, hasTask := shares[path.Join(root.Name, rel)]
		if hasTask && !live.Namesake && p.stepAt(rel) == nil {
			p.Steps = append(p.Steps, &Step{Path: rel, Live: live})
		}
	}
	slices.SortFunc(p.Steps[1:], func(a, b *Step) int { return cmp.Compare(a.Path, b.Path) })
}

// stepAt returns the step with a path, or nil.
func (p *Plan) stepAt(at string) *Step {
	if i := slices.IndexFunc(p.Steps, func(s *Step) bool { return s.Path == at }); i >= 0 {
		return p.Steps[i]
	}
	return nil
}

// errPartWithoutTask takes problem.CodePartMissing only where --allow-missing helps.
func errPartWithoutTask(code, name string) error {
	return problem.Errorf(code, "the nested subvolume %s has no task, so its present state cannot be saved.", name).
		Hint(hint.Protect.For(name))
}

// movedOutOf returns [btrfs.RevertRequest.Moved] for the live subvolume at the path outer. A part that has been deleted
// meanwhile is not listed, and so returns as a folder.
func movedOutOf(parts []model.RevertedPart, outer string, live btrfs.Share) *btrfs.Directories {
	var moved btrfs.Directories
	for _, part := range parts {
		if part.From == "" {
			continue
		}
		if i := slices.IndexFunc(live.Nested, func(rel string) bool { return path.Join(outer, rel) == part.Path }); i >= 0 {
			moved.Paths = append(moved.Paths, live.Nested[i])
		}
	}
	return &moved
}
