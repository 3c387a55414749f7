package browse

import (
	"context"
	"path"
	"slices"

	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/files/fileapi"
	"btrmesh/internal/fail"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/shell"
)

// Search finds words in all snapshots of all shares.
func (b *Browser) Search(ctx context.Context, req fileapi.SearchFiles, send func(fileapi.FoundFiles) error) error {
	limit, err := pageSize(req.Limit)
	if err != nil {
		return err
	}
	words, err := parseWords(req.Words)
	if err != nil {
		return err
	}
	shares, err := b.sharesBelow(req.Below)
	if err != nil {
		return err
	}
	ask := func(ctx context.Context, h *history, answer *fileapi.FoundFiles) error {
		q := SearchQuery{Range: filetree.Range{Dir: ".", Recursive: true}, Words: words.below(h.share.Path), Limit: limit + 1}
		found, err := h.search(ctx, h.snapshots, q)
		if err != nil {
			return err
		}
		answer.More = len(found) > limit
		found = found[:min(len(found), limit)]
		if answer.ShareDeleted {
			for _, s := range found {
				answer.Entries = append(answer.Entries, h.describeMissing(ctx, s, s.snapshot))
			}
			return nil
		}
		entries, err := h.describeFates(ctx, found)
		answer.Entries = append(answer.Entries, entries...)
		return err
	}
	return b.askShares(ctx, shares, shareQuestion{ask: ask}, send)
}

// sharesBelow returns the distinct shares whose live directories are in a user's directory, or all if that is empty.
func (b *Browser) sharesBelow(given string) ([]Share, error) {
	if given == "" {
		return b.distinctShares(), nil
	}
	if !path.IsAbs(given) {
		return nil, problem.Usage("%q is not an absolute path.", given)
	}
	dir := b.realPath(shell.UnescapePath(given), anyLink)
	var known []string
	shares := seq.Filter(b.distinctShares(), func(s Share) bool {
		known = append(known, s.Name)
		_, isBelow := filetree.Rel(dir, s.Dir)
		return isBelow
	})
	if len(shares) == 0 {
		return nil, fail.PathOutsideShares(given, known)
	}
	return shares, nil
}

// describeFates describes sightings, and says of those that the live share lacks when they went and whether they have moved.
// A directory that was partly moved is replaced by its entries. An error concerns only the moves.
func (h *history) describeFates(ctx context.Context, found []sighting) ([]fileapi.FileEntry, error) {
	var gone []filetree.Spot
	for _, s := range found {
		if !h.isPresent(s.Entry.Path) {
			gone = append(gone, filetree.Spot{Path: s.Entry.Path, Below: true})
		}
	}
	only := filetree.NewScope(gone)
	known, err := h.fatesIn(ctx, only)
	var entries []fileapi.FileEntry
	isListed := map[string]bool{}
	for _, s := range found {
		if !only.Contains(s.Entry.Path) {
			entries = append(entries, s.describe())
			continue
		}
		for _, one := range known.of(s) {
			if !isListed[one.Entry.Path] {
				isListed[one.Entry.Path] = true
				entries = append(entries, h.describeMissing(ctx, one, one.snapshot))
			}
		}
	}
	return entries, err
}

// fates is a result of summarize, in walk order.
type fates []sighting

// fatesIn returns the missing files and directories in a scope.
func (h *history) fatesIn(ctx context.Context, only filetree.Scope) (fates, error) {
	if len(only) == 0 {
		return nil, nil
	}
	q := deletedQuery{Dir: ".", Recursive: true, only: only, limit: maxMovedPaths, findsMoves: true}
	return h.deleted(ctx, h.snapshots, q)
}

// of returns a missing entry with its destination, or its contents if they differ in theirs.
func (f fates) of(s sighting) []sighting {
	name := s.Entry.Path
	byPath := func(one sighting, name string) int { return filetree.Compare(one.Entry.Path, name) }
	position, isListed := slices.BinarySearchFunc(f, name, byPath)
	if isListed {
		s.movedTo = f[position].movedTo
		return []sighting{s}
	}
	end := position
	for end < len(f) && nesting.Contains(name, f[end].Entry.Path) {
		end++
	}
	if end > position {
		return f[position:end]
	}
	if position > 0 && f[position-1].movedTo != "" {
		above := f[position-1]
		if rel, isInside := filetree.Rel(above.Entry.Path, name); isInside {
			s.movedTo = path.Join(above.movedTo, rel)
		}
	}
	return []sighting{s}
}
