package browse

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"

	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/fail"
	"btrmesh/internal/phrase"
	"btrmesh/internal/shell"
)

// opener opens the destination for a path of the share.
type opener func(name string) (*filetree.Destination, error)

func (open opener) makeDir(name string) error {
	dest, err := open(name)
	if err != nil {
		return err
	}
	defer dest.Close()
	return dest.MakeDir()
}

func (r *restoring) openLive(name string) (*filetree.Destination, error) {
	rel, _ := filetree.Rel(r.history.path, name)
	dest, err := r.browser.openDestination(path.Join(shell.UnescapePath(r.dest.name), rel))
	if err != nil {
		return nil, err
	}
	if dest.OtherMount && !r.browser.Root {
		dest.Close()
		return nil, fail.OutsidePool(dest.name)
	}
	return dest.Destination, nil
}

// canRecreate reports whether r puts a whole deleted share back at its path, as it was in one snapshot.
func (r *restoring) canRecreate() bool {
	share := r.history.share
	if share.Recreate == nil || r.history.path != "." || r.accept.damage {
		return false
	}
	isAtOwnPath := slices.Contains(share.Addresses, shell.UnescapePath(r.dest.name))
	isFree := !r.dest.Exists && r.dest.MissingParents == 0
	mixesTimes := slices.ContainsFunc(r.parts, func(p *part) bool { return p.State == nesting.Found && !p.Exact && !p.isEarlier })
	wasFolder := slices.ContainsFunc(r.root.snapshot.holders, func(at *holder) bool { return at.shift.there != "." })
	return !wasFolder && isAtOwnPath && isFree && !mixesTimes
}

func (r *restoring) recreate(ctx context.Context) error {
	bytes, err := r.history.share.Recreate(ctx, r.root.snapshot.name, r.accept.missing)
	if err != nil {
		return err
	}
	for _, p := range r.parts {
		if p.State != nesting.Found && !p.Tentative {
			r.warnOfGap(ctx, p)
		}
	}
	r.finished.Entries++
	r.finished.Bytes += bytes
	r.dest.Exists = true // the rest goes into the live tree
	if err := r.restoreEarlier(ctx, nil, r.openLive); err != nil {
		return err
	}
	for _, p := range r.parts {
		if p.isEarlier {
			err = r.restorePart(ctx, p, r.openLive)
		} else {
			err = r.restoreEarlier(ctx, p, r.openLive)
		}
		if err != nil {
			return err
		}
	}
	return r.report(filetree.Totals{})
}

// warnOfGap reports a part that gets no files. The layers in one directory share a warning.
func (r *restoring) warnOfGap(ctx context.Context, p *part) {
	name := shell.EscapePath(p.Path)
	switch p.Gap() {
	case nesting.PartPaused:
		text := phrase.Sprintf("the nested subvolume %s is not restored, because its tasks were disabled at that time", name)
		if nearest, found := nesting.Nearest(r.history.library, r.root.snapshot.record, p.Record); found {
			text += "; for its nearest copy, restore it by its own name " + useSnapshot("with", nearest.Name)
		}
		r.warn(text)
	case nesting.PartExcluded:
		r.warn(phrase.Sprintf("the nested subvolume %s is not restored, because it was excluded from the copies", name))
	case nesting.PartOfTool:
		r.warn(phrase.Sprintf("the subvolumes that another tool manages in %s are not restored, because they are not copied",
			path.Dir(name)))
	case nesting.PartMissing, nesting.PartElsewhere, nesting.IgnoredFiles, nesting.NoGap:
		r.warnOfMissing(ctx, p)
	}
}

// warnOfMissing reports a part without a copy, and names the last earlier snapshot that has it as a folder.
func (r *restoring) warnOfMissing(ctx context.Context, p *part) {
	r.warn(phrase.Of(leftEmpty(p.Path)))
	h := r.history
	precedesPart := func(s *snapshot) bool {
		_, isListed := s.record.Provenance.PartFor(p.Share)
		return s.age > r.root.snapshot.age && s.record.Provenance.ListsParts && !isListed
	}
	i := slices.IndexFunc(h.snapshots, precedesPart)
	if i >= 0 && len(h.stat(ctx, StatQuery{Path: p.Path}, copiesOf(h.snapshots[i]))) > 0 {
		r.warn(phrase.Sprintf("%s was a folder before; to get its files, restore it %s",
			shell.EscapePath(p.Path), useSnapshot("with", h.snapshots[i].name)))
	}
}

// restoreParts fills the placeholders of the restored tree. Those without a snapshot become empty directories.
// It also adds the earlier entries of a deleted folder.
func (r *restoring) restoreParts(ctx context.Context, open opener) error {
	if err := r.restoreEarlier(ctx, nil, open); err != nil {
		return err
	}
	for _, p := range r.parts {
		if p.Tentative && !r.stubs[p.Path] {
			continue // it did not exist at the time
		}
		if p.State != nesting.Found && p.HasExactPath() {
			r.stubs[p.Path] = true
		}
		switch {
		case p.Tentative && r.lacks(p, r.accept):
			return r.checkParts(r.accept, func(other *part) bool { return other == p })
		case p.State != nesting.Found:
			r.warnOfGap(ctx, p)
		default:
			if err := r.restorePart(ctx, p, open); err != nil {
				return err
			}
		}
	}
	for _, stub := range slices.Sorted(maps.Keys(r.stubs)) {
		if err := open.makeDir(stub); err != nil {
			return err
		}
	}
	return nil
}

func (r *restoring) restorePart(ctx context.Context, p *part, open opener) error {
	if err := r.makeParentsOf(p, open); err != nil {
		return err
	}
	delete(r.stubs, p.Path)
	if err := r.restoreInside(ctx, p, open); err != nil {
		return err
	}
	for _, warning := range p.warnings() {
		r.warn(warning)
	}
	return r.restoreEarlier(ctx, p, open)
}

// restoreInside adds the tree of a part to the restored one.
func (r *restoring) restoreInside(ctx context.Context, p *part, open opener) (err error) {
	dest, err := open(p.Path)
	if err != nil {
		return err
	}
	defer dest.Close()
	if dest.MissingParents > 0 || (dest.Exists && !dest.IsDir) {
		return fmt.Errorf("%s: %w", p.Path, filetree.ErrConflict)
	}
	dest.Subvolume = r.browser.Subvolumes
	w, err := filetree.NewWriter(dest)
	if err != nil {
		return err
	}
	w.SavedAt = r.savedAt
	kept := r.kept
	if r.dest.Exists { // it goes straight into the live tree
		kept = filetree.NewKept(dest, ctx.Err)
		defer func() { err = r.settleKept(ctx, kept, err) }()
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	if _, err := r.stage(ctx, r.contents[p], w, kept); err != nil {
		return err
	}
	if !r.dest.Exists {
		if err := w.Commit(); err != nil {
			return err
		}
		return r.flagger.Add(w)
	}
	if err := r.commit(w, kept); err != nil {
		return err
	}
	r.noteLeft(p.Path, w.Left)
	return nil
}
