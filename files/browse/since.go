package browse

import (
	"context"
	"slices"

	"btrmesh/btrfs/filetree"
	"btrmesh/files/fileapi"
	"btrmesh/internal/shell"
)

// markSince sets Since in the entries of a directory, which correspond to the first sightings, and says of the missing ones
// whether they have moved. If the present state cannot be read, it leaves them unset, and that location counts as not searched.
func (h *history) markSince(ctx context.Context, entries []fileapi.FileEntry, found []sighting, children filetree.Range) error {
	past := *h
	newest := h.present()
	present := h.cursor(SearchQuery{Range: children, Limit: maxMatches}, newest)
	var gone []sighting
	for i := range entries {
		then := found[i]
		now, err := present.seek(ctx, then.Entry.Path)
		if err != nil {
			break
		}
		isPart := h.byOrigin[then.snapshot.origin] != then.snapshot
		switch {
		case now == nil && isPart && h.isPresent(then.Entry.Path):
		case now == nil && !h.provesAbsence(ctx, newest, then.snapshot, then.Entry.Path):
		case now == nil:
			entries[i].Since = fileapi.FileDeleted
			if !isPart {
				gone = append(gone, then)
			}
		case now.Entry.IsDir() && then.Entry.IsDir():
		case now.Entry.Metadata != then.Entry.Metadata:
			entries[i].Since = fileapi.FileModified
		default:
			entries[i].Since = fileapi.FileUnchanged
		}
	}
	return past.markMoves(ctx, entries, gone)
}

// markMoves sets MovedTo and PartlyMoved in the entries for some missing paths of one snapshot.
func (h *history) markMoves(ctx context.Context, entries []fileapi.FileEntry, gone []sighting) error {
	if len(gone) == 0 {
		return nil
	}
	var spots []filetree.Spot
	for _, s := range gone {
		spots = append(spots, filetree.Spot{Path: s.Entry.Path, Below: true})
	}
	q := deletedQuery{Dir: h.path, Recursive: true, only: filetree.NewScope(spots), limit: maxMovedPaths, findsMoves: true}
	known, err := h.deleted(ctx, []*snapshot{gone[0].snapshot}, q)
	if err != nil {
		return err
	}
	for _, s := range gone {
		name := shell.EscapePath(s.Entry.Path)
		entries = entries[slices.IndexFunc(entries, func(e fileapi.FileEntry) bool { return e.Path == name }):]
		e := &entries[0]
		fate := fates(known).of(s)[0]
		if fate.Entry.Path == s.Entry.Path {
			e.MovedTo = shell.EscapePath(fate.movedTo)
		} else {
			e.PartlyMoved = true
		}
	}
	return nil
}

// seek skips the results that precede a path, and returns the one that has it, or nil.
func (c *cursor) seek(ctx context.Context, name string) (*sighting, error) {
	for {
		next, err := c.peek(ctx)
		if next == nil {
			return nil, err
		}
		switch order := filetree.Compare(next.Entry.Path, name); {
		case order == 0:
			return next, nil
		case order > 0:
			return nil, nil
		}
		c.advance()
	}
}
