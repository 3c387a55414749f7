package browse

import (
	"cmp"
	"context"
	"os"
	"path"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/files/fileapi"
	"btrmesh/internal/seq"
	"btrmesh/internal/shell"
)

// newestDeletions is the number of snapshots whose deletions are sent ahead of the others.
const newestDeletions = 2

// RecentDeletions lists the paths that went missing from any share in the last fileapi.RecentDays.
func (b *Browser) RecentDeletions(ctx context.Context, req fileapi.ListDeletions, send func(fileapi.FoundFiles) error) error {
	limit, err := pageSize(req.Limit)
	if err != nil {
		return err
	}
	return b.askShares(ctx, b.distinctShares(), shareQuestion{ask: b.askForDeletions(limit), newestFirst: newestDeletions}, send)
}

// RecentDeletionsIn is like RecentDeletions for one share with its live parts. It returns one answer, and has no page size.
func (b *Browser) RecentDeletionsIn(ctx context.Context, share string) (all fileapi.FoundFiles, _ error) {
	places, err := b.resolve(share, "")
	if err != nil {
		return all, err
	}
	outer := places[0].share
	all.Share = shell.EscapePath(outer.Name)
	hasParts := outer.Dir != "" && outer.Name != btrfs.TopName
	shares := seq.Filter(b.Shares, func(s Share) bool {
		at, isInside := filetree.Rel(outer.Dir, s.Dir)
		return hasParts && isInside && at != "." && s.Family == outer.Family
	})
	err = b.askShares(ctx, append(shares, outer), shareQuestion{ask: b.askForDeletions(maxMovedPaths)}, func(found fileapi.FoundFiles) error {
		if found.Partial {
			return nil
		}
		at, _ := filetree.Rel(shell.EscapePath(outer.Addresses[0]), found.Address)
		for _, e := range found.Entries {
			e.Path = path.Join(at, e.Path)
			all.Entries = append(all.Entries, e)
		}
		all.More = all.More || found.More
		all.Problem = cmp.Or(all.Problem, found.Problem)
		return nil
	})
	return all, err
}

// askForDeletions returns the question for at most limit deleted paths, and as many moved ones.
func (b *Browser) askForDeletions(limit int) func(context.Context, *history, *fileapi.FoundFiles) error {
	since := b.Now.AddDate(0, 0, -fileapi.RecentDays)
	return func(ctx context.Context, h *history, answer *fileapi.FoundFiles) error {
		entries, isCut, err := h.missingSince(ctx, since)
		entries = fileapi.WithoutCompanions(entries)
		if answer.ShareDeleted {
			entries = append(entries, h.describeDeletedShare(ctx, since)...)
		}
		slices.SortStableFunc(entries, fileapi.NewestDeletionFirst)
		deleted := seq.Filter(entries, func(e fileapi.FileEntry) bool { return e.MovedTo == "" })
		moved := seq.Filter(entries, func(e fileapi.FileEntry) bool { return e.MovedTo != "" })
		answer.Entries = append(answer.Entries, slices.Concat(deleted[:min(len(deleted), limit)], moved[:min(len(moved), limit)])...)
		slices.SortStableFunc(answer.Entries, fileapi.NewestDeletionFirst)
		answer.More = isCut || len(answer.Entries) < len(entries)
		answer.DeletedIn = map[string]int64{}
		for _, e := range deleted {
			answer.DeletedIn[path.Dir(e.Path)]++
		}
		return err
	}
}

// describeDeletedShare returns the entry for the top of a share that is gone, unless a share around it stands for it. Nothing
// records the time of that deletion, so it is recent while a task awaits the share, or while its last snapshot is.
func (h *history) describeDeletedShare(ctx context.Context, since time.Time) []fileapi.FileEntry {
	isPart := slices.ContainsFunc(h.browser.placesOf(h.share, ".", true)[1:], func(outer place) bool { return !outer.share.IsRedundant })
	whole := wholeSnapshots(h.finishedSnapshots())
	if isPart || len(whole) == 0 || (h.share.Recreate == nil && whole[0].taken.Before(since)) {
		return nil
	}
	roots := h.stat(ctx, StatQuery{Path: "."}, copiesOf(whole[0]))
	if len(roots) == 0 {
		return nil
	}
	return []fileapi.FileEntry{h.describeMissing(ctx, roots[0], whole[0])}
}

// missingSince returns the paths of one subvolume that went missing after a time, including nested subvolumes as a whole.
func (h *history) missingSince(ctx context.Context, since time.Time) (entries []fileapi.FileEntry, isCut bool, _ error) {
	isAccepted := func(s *snapshot) bool { return !s.isUnfinished() }
	snapshots := h.currentSince(since, seq.Filter(h.unrejected(), isAccepted))
	if len(snapshots) == 0 {
		return nil, false, nil
	}
	q := deletedQuery{Dir: ".", Recursive: true, limit: maxMovedPaths, findsMoves: true}
	found, err := h.deleted(ctx, snapshots, q)
	if err != nil {
		return nil, false, err
	}
	for _, s := range found {
		hasBecomeSubvolume := h.share.Dir != "" && h.isPresent(s.Entry.Path)
		if !hasBecomeSubvolume {
			entries = append(entries, h.describeMissing(ctx, s, s.snapshot))
		}
	}
	for _, p := range h.parts(snapshots, true, nesting.Options{AcceptDamage: true}) {
		isListed := slices.ContainsFunc(entries, func(e fileapi.FileEntry) bool { return e.Path == shell.EscapePath(p.Path) })
		if p.State != nesting.Found || p.history.share.Dir != "" || !h.isGone(p) || isListed {
			continue
		}
		for _, root := range p.history.stat(ctx, StatQuery{Path: "."}, copiesOf(p.own[0])) {
			entries = append(entries, h.describeMissing(ctx, root.withPrefix(p.Path), h.snapshots[p.ages[p.own[0]]]))
			break
		}
	}
	isOld := func(e fileapi.FileEntry) bool { return e.GoneAt.Before(since) }
	return slices.DeleteFunc(entries, isOld), len(found) >= q.limit, nil
}

// describeMissing describes a path that the present state lacks, and that last is the newest snapshot of h to have.
func (h *history) describeMissing(ctx context.Context, s sighting, last *snapshot) fileapi.FileEntry {
	e := s.describe()
	e.Since = fileapi.FileDeleted
	e.GoneAt = h.goneAt(ctx, s.Entry.Path, last).UTC()
	return e
}

// goneAt returns a time by which a path was gone: that of the next snapshot, or else of the last change to its directory.
func (h *history) goneAt(ctx context.Context, name string, last *snapshot) time.Time {
	if next := h.missedAt(ctx, name, last); !next.IsZero() {
		return next
	}
	for dir := name; dir != "." && h.share.Dir != ""; {
		dir = path.Dir(dir)
		info, err := os.Lstat(path.Join(h.share.Dir, dir))
		if err != nil {
			continue
		}
		if changed := info.ModTime(); changed.After(last.taken) && changed.Before(h.browser.Now) {
			return changed
		}
		break
	}
	return h.browser.Now
}
