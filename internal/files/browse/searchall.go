package browse

import (
	"context"
	"path"

	"btrmesh/internal/files/filetree"
	"btrmesh/internal/support/seq"
	"btrmesh/internal/text/fail"
	"btrmesh/mesh/control"
)

// Search finds words in all snapshots of all shares.
func (b *Browser) Search(ctx context.Context, req control.SearchFiles, send func(control.FoundFiles) error) error {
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
	ask := func(ctx context.Context, h *history) ([]control.FileEntry, bool, error) {
		q := SearchQuery{Range: filetree.Range{Dir: ".", Recursive: true}, Words: words.below(h.share.Path), Limit: limit + 1}
		found, err := h.search(ctx, h.snapshots, q)
		if err != nil {
			return nil, false, err
		}
		entries, err := h.describeFates(ctx, found[:min(len(found), limit)])
		return entries, len(found) > limit, err
	}
	return b.askShares(ctx, shares, shareQuestion{ask: ask}, send)
}

// sharesBelow returns the distinct shares whose live directories are in a user's directory, or all if that is empty.
func (b *Browser) sharesBelow(given string) ([]Share, error) {
	if given == "" {
		return b.distinctShares(), nil
	}
	if !path.IsAbs(given) {
		return nil, control.Usage("%q is not an absolute path.", given)
	}
	dir := b.realPath(control.UnescapePath(given), anyLink)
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
// An error concerns only the moves.
func (h *history) describeFates(ctx context.Context, found []sighting) ([]control.FileEntry, error) {
	var gone []filetree.Spot
	for _, s := range found {
		if !h.isPresent(s.Entry.Path) {
			gone = append(gone, filetree.Spot{Path: s.Entry.Path, Below: true})
		}
	}
	only := filetree.NewScope(gone)
	movedTo, err := h.movesIn(ctx, only)
	var entries []control.FileEntry
	for _, s := range found {
		if !only.Contains(s.Entry.Path) {
			entries = append(entries, s.describe())
			continue
		}
		for dir := s.Entry.Path; dir != "." && s.movedTo == ""; dir = path.Dir(dir) {
			if rel, _ := filetree.Rel(dir, s.Entry.Path); movedTo[dir] != "" {
				s.movedTo = path.Join(movedTo[dir], rel)
			}
		}
		entries = append(entries, h.describeMissing(s, s.snapshot))
	}
	return entries, err
}

// movesIn returns the destinations of the missing files and directories in a scope that have moved.
func (h *history) movesIn(ctx context.Context, only filetree.Scope) (map[string]string, error) {
	if len(only) == 0 {
		return nil, nil
	}
	q := deletedQuery{Range: filetree.Range{Dir: ".", Recursive: true}, only: only, limit: maxMovedPaths, findsMoves: true}
	missing, err := h.deleted(ctx, h.snapshots, q)
	movedTo := map[string]string{}
	for _, s := range missing {
		movedTo[s.Entry.Path] = s.movedTo
	}
	return movedTo, err
}
