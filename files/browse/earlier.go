package browse

import (
	"context"
	"path"
	"slices"
	"time"

	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/seq"
	"btrmesh/internal/shell"
)

// The last snapshot that has a deleted folder may have caught it half deleted, or empty. A request without a time therefore
// also takes each entry that only earlier snapshots have, as the restore of missing files does, unless it has only moved.

// earlier is the part of a deleted folder that its last snapshot lacks.
type earlier struct {
	entries  map[*part]plan // those of the outer share are under nil
	count    int64          // of the paths, including the contents of directories
	moved    []sighting     // the entries of its last snapshot that are left out, because they have only moved
	skipped  Skipped        // the gaps of its last snapshot, if that is read through the plan
	failures []string       // sentences about the paths that cannot be restored
	isSought bool           // the folder was deleted, and no time was given
}

// earlierQuery selects the entries of a deleted folder.
type earlierQuery struct {
	since      time.Time // those that were gone before are left out; it may be zero
	skipsMoved bool      // also those of its last snapshot that are elsewhere in the live share
}

// isDeleted reports whether t is a folder or nested subvolume that its share no longer has.
func (t tree) isDeleted(ctx context.Context) bool {
	h := t.history
	switch {
	case !t.root.Entry.IsDir():
		return false
	case h.share.Dir != "":
		return !h.isLive()
	case h.isPartDeleted(t.root.snapshot):
		return true
	}
	newest := h.finishedSnapshots()[0]
	isAbsent := len(h.stat(ctx, StatQuery{Path: h.path}, copiesOf(newest))) == 0
	return isAbsent && newest.wasRead() && h.provesAbsence(ctx, newest, t.root.snapshot, h.path)
}

// isPartDeleted reports whether the share of h, which is not live, was a part of one that has continued without it.
func (h *history) isPartDeleted(last *snapshot) bool {
	i := slices.IndexFunc(h.included, func(in inclusion) bool { return len(in.shelf.share.Path) < len(h.share.Path) })
	if i < 0 {
		return false
	}
	outer := h.included[i].shelf
	if outer.share.Dir != "" || len(outer.merged) == 0 {
		return outer.share.Dir != ""
	}
	newest := outer.merged[len(outer.merged)-1].Provenance
	_, isListed := newest.PartFor(last.record.Share)
	return newest.ListsParts && !isListed
}

// withEarlier completes t if it is a deleted folder.
func (t tree) withEarlier(ctx context.Context, q earlierQuery) (tree, error) {
	if !t.isDeleted(ctx) {
		return t, nil
	}
	t.earlier = earlier{entries: map[*part]plan{}, isSought: true}
	t.addEarlierParts(ctx, q.since)
	if err := t.addEarlierEntries(ctx, nil, t.selection, q); err != nil {
		return tree{}, err
	}
	for _, p := range t.parts {
		if content, isFound := t.contents[p]; isFound {
			if err := t.addEarlierEntries(ctx, p, content, earlierQuery{since: q.since}); err != nil {
				return tree{}, err
			}
		}
	}
	t.history.needSince(q.since)
	return t, nil
}

// precursors returns the accepted snapshots before that of s which were still current at a time, newest first.
func (s selection) precursors(since time.Time) []*snapshot {
	h := s.history
	return seq.Filter(h.currentSince(since, h.finishedSnapshots()), func(other *snapshot) bool {
		return other.age > s.root.snapshot.age && !h.isRejected(other)
	})
}

// addEarlierParts adds the nested subvolumes that were deleted before their folder.
func (t *tree) addEarlierParts(ctx context.Context, since time.Time) {
	h := t.history
	precursors := t.precursors(since)
	former := seq.Filter(h.parts(precursors, true, nesting.Options{AcceptDamage: true}), func(p *part) bool { return len(p.own) > 0 })
	slices.SortStableFunc(former, func(a, b *part) int { return a.ages[a.own[0]] - b.ages[b.own[0]] })
	for _, p := range former {
		isKnown := slices.ContainsFunc(t.parts, func(other *part) bool { return other.Path == p.Path || other.Share == p.Share })
		hasMoved := p.history.share.Dir != ""
		if isKnown || hasMoved || p.Tentative || t.isReplaced(ctx, p) {
			continue
		}
		last := p.own[0]
		if accepted := seq.Filter(p.history.unrejected(), func(s *snapshot) bool { return !s.isUnfinished() }); len(accepted) > 0 {
			last = accepted[0]
		}
		content, isReadable := p.history.selectIn(ctx, last, ".", p.Path)
		if !isReadable || content.isDamaged() {
			t.earlier.failures = append(t.earlier.failures, "the nested subvolume "+shell.EscapePath(p.Path)+" has no intact copy")
			continue
		}
		p.isEarlier = true
		t.parts = append(t.parts, p)
		t.contents[p] = content
		t.earlier.count++
	}
	slices.SortStableFunc(t.parts, func(a, b *part) int { return filetree.Compare(a.Path, b.Path) })
}

// isReplaced reports whether a later snapshot has an ordinary entry in the place of a part, or a file in that of its directory.
func (t *tree) isReplaced(ctx context.Context, p *part) bool {
	isLater := func(at *holder, s *snapshot) bool { return at.has(s) && s.age < p.ages[p.own[0]] }
	for name := p.Path; name != t.history.path; name = path.Dir(name) {
		found := t.history.stat(ctx, StatQuery{Path: name}, isLater)
		if len(found) > 0 && (name == p.Path || !found[0].Entry.IsDir()) {
			return true
		}
	}
	return false
}

// selectIn selects a path in one snapshot of h. at is the place of h's share in the outer one.
func (h *history) selectIn(ctx context.Context, s *snapshot, name, at string) (_ selection, isReadable bool) {
	sub := h.at(name)
	found := sub.stat(ctx, StatQuery{Path: name}, copiesOf(s))
	if len(found) == 0 {
		return selection{}, false
	}
	return sub.selectFrom(found[0], found, at), true
}
