package browse

import (
	"cmp"
	"context"
	"maps"
	"os"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/files/fileapi"
	"btrmesh/internal/fail"
	"btrmesh/internal/problem"
)

// search runs q on the readers of each snapshot, and repeats it on other copies if a holder fails.
// It fails if none of the snapshots can be read.
func (h *history) search(ctx context.Context, snapshots []*snapshot, q SearchQuery) ([]sighting, error) {
	query := func(store Store, origins []btrfs.UUID) ([]Match, error) {
		own := q
		own.Snapshots = origins
		return store.Search(ctx, own)
	}
	for {
		readers := map[*snapshot][]*holder{}
		for _, s := range snapshots {
			if at := s.readers(); at != nil {
				readers[s] = at
			}
		}
		if len(readers) == 0 {
			return nil, fail.NoReadableCopy(h.subject(), nil)
		}
		found := h.gather(func(at *holder, s *snapshot) bool { return slices.Contains(readers[s], at) }, query)
		hasFailed := func(at *holder) bool { return at.Err != nil }
		if slices.ContainsFunc(snapshots, func(s *snapshot) bool { return slices.ContainsFunc(readers[s], hasFailed) }) {
			continue
		}
		slices.SortStableFunc(found, func(a, b sighting) int { return filetree.Compare(a.Entry.Path, b.Entry.Path) })
		found = slices.CompactFunc(found, func(a, b sighting) bool { return a.Entry.Path == b.Entry.Path })
		return found[:min(len(found), q.Limit)], nil
	}
}

// cursor reads the results of a search, fetching q.Limit of them at a time.
type cursor struct {
	history   *history
	snapshots []*snapshot
	query     SearchQuery
	pending   []sighting
	exhausted bool
}

func (h *history) cursor(q SearchQuery, snapshots ...*snapshot) *cursor {
	return &cursor{history: h, snapshots: snapshots, query: q}
}

// cursorIn returns a cursor for the paths of r that are in a scope.
func (h *history) cursorIn(scope filetree.Scope, r filetree.Range, snapshots ...*snapshot) *cursor {
	c := h.cursor(SearchQuery{Range: r, Limit: maxMatches}, snapshots...)
	if !scope.Covers(r.Dir) {
		c.query.Only = scope
		c.exhausted = len(scope) == 0
	}
	return c
}

// peek returns the next result, or nil after the last.
func (c *cursor) peek(ctx context.Context) (next *sighting, err error) {
	for len(c.pending) == 0 && !c.exhausted {
		c.pending, err = c.history.search(ctx, c.snapshots, c.query)
		c.exhausted = len(c.pending) < c.query.Limit
		if !c.exhausted {
			c.query.Range.After = c.pending[len(c.pending)-1].Entry.Path
		}
	}
	if len(c.pending) == 0 {
		return nil, err
	}
	return &c.pending[0], nil
}

func (c *cursor) advance() { c.pending = c.pending[1:] }

// nextPair returns the next path of either cursor. A side that does not have it is nil.
func nextPair(ctx context.Context, left, right *cursor) (l, r *sighting, err error) {
	if l, err = left.peek(ctx); err != nil {
		return nil, nil, err
	}
	if r, err = right.peek(ctx); err != nil {
		return nil, nil, err
	}
	if l != nil && r != nil {
		switch order := filetree.Compare(l.Entry.Path, r.Entry.Path); {
		case order < 0:
			r = nil
		case order > 0:
			l = nil
		}
	}
	if l != nil {
		left.advance()
	}
	if r != nil {
		right.advance()
	}
	return l, r, nil
}

// withPresent returns a copy of h to which present has been applied, and its result.
func (h *history) withPresent() (*history, *snapshot) {
	other := *h
	other.holders = slices.Clone(h.holders)
	other.byOrigin = maps.Clone(h.byOrigin)
	return &other, other.present()
}

// present returns the current state of the share. That is the live share, which it adds to h as a
// snapshot without a name, or else the newest snapshot. h must have a snapshot.
func (h *history) present() *snapshot {
	if h.share.Dir == "" {
		return h.snapshots[0]
	}
	at := &holder{
		Appliance: "live share", Pool: h.share.Dir, Store: h.liveStore(),
		rank: len(h.holders), copies: map[btrfs.UUID]model.Snapshot{{}: {}}, shift: shift{".", "."},
	}
	live := &snapshot{taken: h.browser.Now, age: -1, holders: []*holder{at}}
	h.holders, h.snapshots = append(h.holders, at), append([]*snapshot{live}, h.snapshots...)
	h.byOrigin[live.origin] = live
	return live
}

// liveStore returns a store that has the live share under the zero origin.
func (h *history) liveStore() *Local {
	store := &Local{Open: func(btrfs.UUID) (*os.File, error) { return h.browser.openBase(h.share.Dir) }}
	store.Add(Snapshot{}, btrfs.UUID{})
	return store
}

func pageSize(limit int) (int, error) {
	if limit < 0 || limit > fileapi.MaxFilePage {
		return 0, problem.Usage("limit must be between 1 and %d.", fileapi.MaxFilePage)
	}
	return cmp.Or(limit, fileapi.DefaultFilePage), nil
}
