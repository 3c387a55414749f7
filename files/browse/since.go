package browse

import (
	"context"

	"btrmesh/btrfs/filetree"
	"btrmesh/files/fileapi"
)

// markSince sets Since in the entries of a directory, which correspond to the first sightings. If the present state
// cannot be read, it leaves them unset, and that location counts as not searched.
func (h *history) markSince(ctx context.Context, entries []fileapi.FileEntry, found []sighting, children filetree.Range) {
	newest := h.present()
	present := h.cursor(SearchQuery{Range: children, Limit: maxMatches}, newest)
	for i := range entries {
		then := found[i]
		now, err := present.seek(ctx, then.Entry.Path)
		if err != nil {
			return
		}
		isPart := h.byOrigin[then.snapshot.origin] != then.snapshot
		switch {
		case now == nil && isPart && h.isPresent(then.Entry.Path):
		case now == nil && !h.provesAbsence(ctx, newest, then.snapshot, then.Entry.Path):
		case now == nil:
			entries[i].Since = fileapi.FileDeleted
		case now.Entry.IsDir() && then.Entry.IsDir():
		case now.Entry.Metadata != then.Entry.Metadata:
			entries[i].Since = fileapi.FileModified
		default:
			entries[i].Since = fileapi.FileUnchanged
		}
	}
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
