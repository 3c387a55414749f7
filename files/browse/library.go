package browse

import (
	"cmp"
	"context"
	"path"
	"slices"
	"sync"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
)

// library lists the snapshots of each share once per request. It implements nesting.Library.
type library struct {
	browser *Browser
	list    func(Share) []listing
	shelves map[string]*shelf     // by the first address of the share
	owners  map[btrfs.UUID]*shelf // by origin
	hiding  map[string]bool       // the locations that were not searched and may change the answer
	excused map[string]Location   // like hiding, for those that stop no command

	late      map[*holder]bool // of all histories of the request
	needsLate bool             // a location that was not waited for may change the answer
}

// shelf holds the snapshots of one share.
type shelf struct {
	share    Share
	listings []listing           // cheapest first
	merged   []model.Snapshot    // oldest first
	batches  []model.Snapshot    // of deleted files, in no order
	rejected map[btrfs.UUID]bool // see model.Rejected
}

// withLiveState returns the snapshots, followed by a record of the live share if it has been rolled back.
func (s *shelf) withLiveState() []model.Snapshot {
	history := withBatches(s.merged, s.batches)
	if s.share.Rollback.To.IsZero() {
		return history
	}
	live := model.Snapshot{Share: s.share.Subvolumes[0], Provenance: model.Provenance{Rollback: s.share.Rollback}}
	return append(slices.Clone(history), live)
}

// listing is the answer of one location.
type listing struct {
	Location
	snapshots []model.Snapshot // the readable ones, in commit order
	batches   []model.Snapshot
	skipped   []string // reasons for leaving out the others
}

func newLibrary(ctx context.Context, b *Browser) *library {
	return &library{
		browser: b, shelves: map[string]*shelf{}, owners: map[btrfs.UUID]*shelf{}, hiding: map[string]bool{},
		excused: map[string]Location{}, late: map[*holder]bool{},
		list: func(s Share) []listing { return listAll(ctx, s.Locations(ctx)) },
	}
}

func listAll(ctx context.Context, locations []Location) []listing {
	listings := make([]listing, len(locations))
	var all sync.WaitGroup
	for i, at := range locations {
		listings[i].Location = at
		if at.Err == nil {
			all.Go(func() { listings[i].read(ctx) })
		}
	}
	all.Wait()
	return listings
}

func (l *listing) read(ctx context.Context) {
	list, err := l.Store.Snapshots(ctx)
	if err != nil {
		l.Err = err
		return
	}
	for _, s := range list {
		record, err := s.record()
		switch {
		case err != nil:
			l.skipped = append(l.skipped, skipReason(s.Name, err.Error()).String())
		case s.Batch:
			l.batches = append(l.batches, record)
		default:
			l.snapshots = append(l.snapshots, record)
		}
	}
	model.MarkPrecedesFilter(len(l.snapshots), func(i int) *model.Snapshot { return &l.snapshots[i] })
}

func (l *library) shelfOf(share Share) *shelf {
	if known := l.shelves[share.Addresses[0]]; known != nil {
		return known
	}
	s := &shelf{share: share, listings: l.list(share)}
	var histories [][]model.Snapshot
	for _, at := range s.listings {
		l.needsLate = l.needsLate || (at.Takes && at.isLate()) // the live share is unknown too
		histories = append(histories, at.snapshots)
		s.batches = append(s.batches, at.batches...)
	}
	s.merged = model.MergeFor(cmp.Or(share.Subvolumes...), histories...)
	s.rejected = model.Rejected(s.withLiveState())
	for _, snap := range s.merged {
		if l.owners[snap.Origin] == nil {
			l.owners[snap.Origin] = s
		}
	}
	l.shelves[share.Addresses[0]] = s
	return s
}

// History implements nesting.Library.
func (l *library) History(outer model.Snapshot, part model.Part) []model.Snapshot {
	around := l.owners[outer.Origin].share
	var histories [][]model.Snapshot
	for _, s := range l.browser.Shares {
		mayHaveIt := slices.Contains(s.Subvolumes, part.Share) || s.Path == path.Join(around.Path, part.Path)
		if s.Family == around.Family && mayHaveIt {
			histories = append(histories, l.shelfOf(s).merged)
		}
	}
	if len(histories) == 1 {
		return histories[0]
	}
	return model.Merge(histories...)
}
