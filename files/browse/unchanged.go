package browse

import (
	"context"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/files/fileapi"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
)

// equalsLive reports whether the live share has the selected file, readable and with the same attributes.
func (s selection) equalsLive(ctx context.Context) bool {
	h := s.history
	live := h.liveStore()
	stat := func(digest bool) (Match, bool) {
		found, err := live.Stat(ctx, StatQuery{Snapshots: []btrfs.UUID{{}}, Path: h.path, Digest: digest})
		if err != nil || len(found) == 0 {
			return Match{}, false
		}
		return found[0], found[0].Problem == "" && found[0].Entry.Metadata == s.root.Entry.Metadata
	}
	if _, alike := stat(false); !alike || !s.root.Entry.IsRegular() {
		return alike
	}
	now, alike := stat(true)
	if !alike {
		return false
	}
	stored, err := h.digestOf(ctx, s.root)
	return err == nil && stored == now.Digest
}

// previousVersion returns the newest snapshot before the selected one in which the file differs, or nil. It passes
// over the states that a rollback rejected.
func (s selection) previousVersion(ctx context.Context) *snapshot {
	h := s.history
	isSelected := func(one sighting) bool { return one.snapshot == s.root.snapshot }
	for _, v := range h.mergeEqual(ctx, groupIdentical(h.stat(ctx, StatQuery{Path: h.path}, (*holder).has))) {
		if slices.ContainsFunc(v, isSelected) {
			continue
		}
		for _, seen := range v {
			isAccepted := !seen.snapshot.isUnfinished() && !h.isRejected(seen.snapshot)
			if isAccepted && seen.snapshot.age > s.root.snapshot.age {
				return seen.snapshot
			}
		}
	}
	return nil
}

// sameAsLive returns the error for a restore that would replace a path with itself.
func (b *Browser) sameAsLive(dest string, previous *snapshot) *problem.Error {
	taken := previous.taken.In(b.Now.Location()).Format(time.DateTime)
	return problem.Errorf(problem.CodeFileUnchanged, "%s is the same as its newest version. Nothing was restored.", dest).
		Fact("the previous version is in the snapshot of %s", taken).
		Hint(hint.Restore.For(dest).With("--at", previous.name).With("--to", dest+".previous")).
		Hint(hint.Restore.For(dest).With("--at", previous.name).Switch("--overwrite"))
}

// checkDiffers looks at a request for the newest version of a path in its original place. It reports whether
// the live share already has that version, and has never had another. If there is an earlier one, the user probably
// wants it, so the request fails unless it is forced.
func (t tree) checkDiffers(ctx context.Context, dest destination, req fileapi.RestoreFile) (unchanged bool, err error) {
	h := t.history
	if req.At != "" || !dest.Exists || !h.isOriginalPlace(dest) {
		return false, nil
	}
	var previous *snapshot
	switch {
	case dest.IsDir && req.Overwrite && !req.Force:
		unchanged, previous, err = t.compareDir(ctx)
	case !dest.IsDir && t.equalsLive(ctx):
		unchanged, previous = true, t.previousVersion(ctx)
	}
	if previous != nil && !req.Force {
		return false, h.browser.sameAsLive(dest.name, previous)
	}
	return unchanged && previous == nil, err
}

// compareDir reports whether overwriting the live directory with t would change nothing. If so, it also returns
// the newest earlier snapshot that may change something, or nil.
func (t tree) compareDir(ctx context.Context) (unchanged bool, previous *snapshot, err error) {
	h := t.history
	earlier := slices.DeleteFunc(slices.Clone(h.snapshots[slices.Index(h.snapshots, t.root.snapshot)+1:]), (*snapshot).isUnfinished)
	earlier = slices.DeleteFunc(wholeSnapshots(earlier), h.isRejected)
	for _, content := range t.contents {
		if content.history.share.Dir == "" {
			return false, nil, nil
		}
		if differs, err := content.history.wouldChange(ctx, content.root.snapshot, content.history.present()); differs || err != nil {
			return false, nil, err
		}
	}
	live := h.present()
	if differs, err := h.wouldChange(ctx, t.root.snapshot, live); differs || err != nil {
		return false, nil, err
	}
	for _, s := range earlier {
		differs, err := h.wouldChange(ctx, s, live)
		if err != nil {
			return false, nil, err
		}
		if differs || len(t.contents) > 0 { // the difference may lie in a nested subvolume
			return true, s, nil
		}
	}
	return true, nil, nil
}

// wouldChange reports whether a snapshot has an entry at or below the path of h that live lacks or has otherwise.
func (h *history) wouldChange(ctx context.Context, stored, live *snapshot) (bool, error) {
	roots := h.stat(ctx, StatQuery{Path: h.path}, func(at *holder, s *snapshot) bool { return (s == stored || s == live) && at.has(s) })
	if len(roots) > 1 {
		if differs, err := h.differ(ctx, roots[0], roots[len(roots)-1]); differs || err != nil {
			return differs, err
		}
	}
	below := filetree.Range{Dir: h.path, Recursive: true}
	scope := h.scopeOf(ctx, Changed, live, stored)
	past := h.cursorIn(scope, below, stored)
	present := h.cursorIn(scope, below, live)
	for {
		switch before, now, err := nextPair(ctx, past, present); {
		case before == nil && now == nil:
			return false, err
		case now == nil:
			return true, nil
		case before != nil:
			if differs, err := h.differ(ctx, *before, *now); differs || err != nil {
				return differs, err
			}
		}
	}
}
