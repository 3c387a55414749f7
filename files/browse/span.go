package browse

import (
	"context"
	"path"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
)

// A path can belong to different subvolumes over time, as when a directory becomes a subvolume. Its
// history therefore spans all shares that contain it now, and all parts that contained it in their snapshots.

// place is a path within a share.
type place struct {
	share Share
	path  string
}

// span fills h from the shares that contain its path. The first of places is that of h itself.
func (h *history) span(ctx context.Context, places []place) {
	var histories [][]model.Snapshot
	for _, at := range places {
		histories = append(histories, h.include(h.library.shelfOf(at.share), at.path))
	}
	h.order(histories...)

	// In each history, a part that contains the path stands in for the snapshot around it.
	covered := map[btrfs.UUID]bool{}
	for i, at := range places {
		histories[i] = h.substituteParts(histories[i], at.path, covered)
		if at.share.Path != h.share.Path {
			histories[i] = h.withoutPlaceholders(ctx, histories[i], at)
		}
	}
	for _, s := range h.included[len(places):] {
		histories = append(histories, h.substituteParts(s.shelf.merged, s.path, covered))
	}
	for i := range histories {
		histories[i] = slices.DeleteFunc(histories[i], func(s model.Snapshot) bool { return covered[s.Origin] })
	}
	h.order(histories...)
}

// substituteParts returns a copy of a history in which each snapshot that has the path in a part is
// replaced with that part. It adds the replaced snapshots to covered.
func (h *history) substituteParts(history []model.Snapshot, within string, covered map[btrfs.UUID]bool) []model.Snapshot {
	containsPath := func(part string) bool { return nesting.Contains(part, within) }
	var result []model.Snapshot
	for _, s := range history {
		parts := nesting.Resolve(s, h.library, nesting.Options{Wanted: containsPath}).Parts
		parts = slices.DeleteFunc(parts, func(p nesting.Part) bool { return p.Tentative })
		if len(parts) == 0 {
			result = append(result, s)
			continue
		}
		covered[s.Origin] = true
		innermost := parts[len(parts)-1]
		h.standIns[s.Name] = innermost
		if innermost.State == nesting.Found {
			rel, _ := filetree.Rel(innermost.Path, within)
			h.include(h.library.owners[innermost.Snapshot.Origin], rel)
			result = append(result, innermost.Snapshot)
		}
	}
	return result
}

// withoutPlaceholders removes the snapshots of an enclosing share that have no ordinary directory in the
// place of the share of h.
func (h *history) withoutPlaceholders(ctx context.Context, history []model.Snapshot, outer place) []model.Snapshot {
	own := h.library.shelfOf(outer.share)
	candidates := map[btrfs.UUID]bool{}
	for _, s := range history {
		if h.library.owners[s.Origin] == own {
			candidates[s.Origin] = true
		}
	}
	wanted := func(at *holder, s *snapshot) bool { return candidates[s.origin] && at.has(s) }
	for _, found := range h.stat(ctx, StatQuery{Path: "."}, wanted) {
		delete(candidates, found.Snapshot)
	}
	return slices.DeleteFunc(history, func(s model.Snapshot) bool { return candidates[s.Origin] })
}

// inclusion is a share of a history, with the requested path within it.
type inclusion struct {
	shelf *shelf
	path  string
}

// include adds the locations of a share in which the requested path is at within, and returns its snapshots.
func (h *history) include(s *shelf, within string) []model.Snapshot {
	if slices.Contains(h.included, inclusion{s, within}) {
		return s.merged
	}
	h.included = append(h.included, inclusion{s, within})
	for _, l := range s.listings {
		at := &holder{
			Location: l.Location, rank: len(h.holders), copies: map[btrfs.UUID]model.Snapshot{}, skipped: slices.Clone(l.skipped),
			shift: shiftBetween(h.path, within),
		}
		if at.Err == nil && within != h.path {
			at.Store = shiftedStore{at.Store, at.shift}
		}
		for _, snap := range slices.Concat(l.snapshots, l.batches) {
			at.copies[snap.Origin] = snap
		}
		h.holders = append(h.holders, at)
	}
	return s.merged
}

// order sets the snapshots of h.
func (h *history) order(histories ...[]model.Snapshot) {
	h.snapshots = nil
	clear(h.byOrigin)
	whole := model.Merge(histories...)
	isWhole := map[btrfs.UUID]bool{}
	for _, record := range whole {
		isWhole[record.Origin] = true
	}
	for _, record := range slices.Backward(withBatches(whole, h.batches())) {
		s := &snapshot{origin: record.Origin, name: record.Name, taken: record.Taken, record: record, age: len(h.snapshots)}
		s.hasTag = map[string]bool{}
		s.isBatch = !isWhole[s.origin]
		for _, at := range h.holders {
			// A subvolume that was moved may be included twice, but its snapshot has only one place.
			_, hasCopy := at.copies[s.origin]
			if hasCopy && (len(s.holders) == 0 || at.shift == s.holders[0].shift) {
				s.holders = append(s.holders, at)
			}
		}
		h.snapshots = append(h.snapshots, s)
		h.byOrigin[s.origin] = s
	}
	h.markBackdated()
}

// shift converts between the paths of a history and those of a share that encloses its share or is nested in it.
type shift struct{ here, there string }

// shiftBetween returns the shift under which the path here corresponds to the path there.
func shiftBetween(here, there string) shift {
	for here != "." && there != "." && path.Base(here) == path.Base(there) {
		here = path.Dir(here)
		there = path.Dir(there)
	}
	return shift{here, there}
}

func (s shift) toStore(name string) (string, bool)   { return move(name, s.here, s.there) }
func (s shift) fromStore(name string) (string, bool) { return move(name, s.there, s.here) }

// move replaces the directory from at the start of a path. It reports false for any other path.
func move(name, from, to string) (string, bool) {
	rel, inside := filetree.Rel(from, name)
	if name == "" || !inside {
		return "", false
	}
	return path.Join(to, rel), true
}

// shiftedStore presents a Store under the paths of another share.
type shiftedStore struct {
	Store
	shift
}

func (s shiftedStore) Stat(ctx context.Context, q StatQuery) ([]Match, error) {
	asked := q.Path
	there, inside := s.toStore(asked)
	if !inside {
		return nil, nil
	}
	q.Path = there
	matches, err := s.Store.Stat(ctx, q)
	for i := range matches {
		matches[i].Entry.Path = asked
	}
	return matches, err
}

func (s shiftedStore) Search(ctx context.Context, q SearchQuery) ([]Match, error) {
	wanted := SearchQuery{Pattern: q.Pattern, Words: q.Words}.matcher()
	if strings.Contains(q.Pattern, "/") { // it applies to the whole path
		q.Pattern = ""
	}
	q.Words = Words{}
	q.Only = s.scopeInStore(q.Only)
	q.Range.Dir, _ = s.toStore(q.Range.Dir)
	q.Range.After, _ = s.toStore(q.Range.After)
	var found []Match
	for {
		page, err := s.Store.Search(ctx, q)
		if err != nil {
			return nil, err
		}
		for _, m := range page {
			q.Range.After = m.Entry.Path
			m.Entry.Path, _ = s.fromStore(m.Entry.Path)
			if wanted(m.Entry.Path) {
				found = append(found, m)
			}
		}
		if len(page) < q.Limit || len(found) >= q.Limit {
			return found[:min(len(found), q.Limit)], nil
		}
	}
}

// scopeInStore converts a scope. If that is not possible for every spot, the result admits all paths.
func (s shift) scopeInStore(scope filetree.Scope) (converted filetree.Scope) {
	for _, spot := range scope {
		there, isInside := s.toStore(spot.Path)
		if !isInside || there == s.there {
			return nil
		}
		converted = append(converted, filetree.Spot{Path: there, Below: spot.Below})
	}
	return converted
}

// Compare leaves the history of a path that has moved between subvolumes to a walk.
func (shiftedStore) Compare(context.Context, CompareQuery) ([]filetree.Spot, error) {
	return nil, btrfs.ErrIncomparable
}

func (s shiftedStore) Read(ctx context.Context, q ReadQuery, sink filetree.Sink) error {
	q.Path, _ = s.toStore(q.Path)
	q.From.Path, _ = s.toStore(q.From.Path)
	q.Each = slices.Clone(q.Each)
	for i, name := range q.Each {
		q.Each[i], _ = s.toStore(name)
	}
	return s.Store.Read(ctx, q, shiftedSink{sink, s.shift})
}

// shiftedSink converts the paths of a store. One that it cannot convert becomes empty, which is invalid.
type shiftedSink struct {
	filetree.Sink
	shift
}

func (s shiftedSink) Entry(e filetree.Entry) error {
	e.Path, _ = s.fromStore(e.Path)
	e.HardLink, _ = s.fromStore(e.HardLink)
	return s.Sink.Entry(e)
}

func (s shiftedSink) Stub(name string) error {
	name, _ = s.fromStore(name)
	return filetree.ReportStub(s.Sink, name)
}
