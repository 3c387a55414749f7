package browse

import (
	"context"
	"crypto/sha256"
	"io/fs"
	"slices"
	"sync"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/model"
)

// Bins reads the deleted files that a place keeps of one replica; see receive.Bin. Each batch appears as a snapshot that has
// only those files.
type Bins interface {
	// batches lists them in any order. It precedes the other methods.
	batches(context.Context) ([]Snapshot, error)
	// walk calls visit for the paths of r in each batch. fs.SkipAll ends the walk of one batch.
	walk(ctx context.Context, origins []btrfs.UUID, r filetree.Range, visit func(origin btrfs.UUID, item batchItem) error) error

	Stat(context.Context, StatQuery) ([]Match, error)
	Read(context.Context, ReadQuery, filetree.Sink) error
}

// batchItem is a path that a walk has reached. It is valid only during the visit.
type batchItem struct {
	path string
	stat func() (filetree.Entry, error)
}

// describeBatch returns the snapshot that stands for a directory of a bin. owner makes its origin differ from that of every batch
// in another replica, which may have other files.
func describeBatch(owner, name string) (_ Snapshot, isBatch bool) {
	made, isBatch := model.ParseBatchName(name)
	sum := sha256.Sum256([]byte(owner + "\x00" + name))
	return Snapshot{
		Origin: btrfs.UUID(sum[:]), Name: made.Name, Taken: made.Taken, Share: made.Share, Batch: true, Sequence: made.Provenance.Sequence,
	}, isBatch
}

// WithBins returns a store that has the batches of bins beside the snapshots of whole. It lists them at most once.
func WithBins(whole Store, bins Bins) Store { return &binnedStore{whole: whole, bins: bins} }

type binnedStore struct {
	whole Store
	bins  Bins

	once    sync.Once
	listed  []Snapshot
	isBatch map[btrfs.UUID]bool
	err     error
}

func (s *binnedStore) list(ctx context.Context) error {
	s.once.Do(func() {
		var batches []Snapshot
		batches, s.err = s.bins.batches(ctx)
		s.isBatch = make(map[btrfs.UUID]bool, len(batches))
		for _, batch := range batches {
			if !s.isBatch[batch.Origin] { // a crash may have left it in two bins
				s.isBatch[batch.Origin] = true
				s.listed = append(s.listed, batch)
			}
		}
	})
	return s.err
}

// split separates the origins of a query, keeping their order.
func (s *binnedStore) split(ctx context.Context, origins []btrfs.UUID) (whole, batches []btrfs.UUID, _ error) {
	if err := s.list(ctx); err != nil {
		return nil, nil, err
	}
	for _, origin := range origins {
		if s.isBatch[origin] {
			batches = append(batches, origin)
		} else {
			whole = append(whole, origin)
		}
	}
	return whole, batches, nil
}

func (s *binnedStore) Snapshots(ctx context.Context) ([]Snapshot, error) {
	whole, err := s.whole.Snapshots(ctx)
	if err != nil {
		return nil, err
	}
	if err := s.list(ctx); err != nil {
		return nil, err
	}
	return slices.Concat(whole, s.listed), nil
}

func (s *binnedStore) Stat(ctx context.Context, q StatQuery) ([]Match, error) {
	if !q.isValid() {
		return nil, errBadQuery
	}
	whole, batches, err := s.split(ctx, q.Snapshots)
	if err != nil {
		return nil, err
	}
	q.Snapshots = whole
	found, err := s.whole.Stat(ctx, q)
	if err != nil || len(batches) == 0 {
		return found, err
	}
	q.Snapshots = batches
	deleted, err := s.bins.Stat(ctx, q)
	return append(found, deleted...), err
}

func (s *binnedStore) Search(ctx context.Context, q SearchQuery) ([]Match, error) {
	if !q.isValid() {
		return nil, errBadQuery
	}
	whole, batches, err := s.split(ctx, q.Snapshots)
	if err != nil {
		return nil, err
	}
	ranks := make(map[btrfs.UUID]int, len(q.Snapshots))
	for i, origin := range q.Snapshots {
		ranks[origin] = i
	}
	q.Snapshots = whole
	found, err := s.whole.Search(ctx, q)
	if err != nil || len(batches) == 0 {
		return found, err
	}
	matches := q.matcher()
	err = s.bins.walk(ctx, batches, q.Range, func(origin btrfs.UUID, item batchItem) error {
		i, isKnown := findMatch(found, item.path)
		if i >= q.Limit {
			return fs.SkipAll
		}
		if (isKnown && ranks[found[i].Snapshot] < ranks[origin]) || !matches(item.path) {
			return nil
		}
		e, err := item.stat()
		if err != nil {
			return err
		}
		e.Xattrs = nil
		if !isKnown {
			found = slices.Insert(found[:min(len(found), q.Limit-1)], i, Match{})
		}
		found[i] = Match{Snapshot: origin, Entry: e}
		return nil
	})
	return found, err
}

// Compare takes every path of a batch for a difference.
func (s *binnedStore) Compare(ctx context.Context, q CompareQuery) ([]filetree.Spot, error) {
	if !q.isValid() {
		return nil, errBadQuery
	}
	whole, batches, err := s.split(ctx, q.Snapshots)
	if err != nil {
		return nil, err
	}
	if len(batches) == 0 {
		return s.whole.Compare(ctx, q)
	}
	if q.Aspect != Missing || (q.live == nil && s.isBatch[q.Snapshots[0]]) {
		return nil, btrfs.ErrIncomparable
	}
	q.Snapshots = whole
	spots, err := s.whole.Compare(ctx, q)
	if err != nil {
		return nil, err
	}
	var found differences
	if err := found.add(spots...); err != nil {
		return nil, err
	}
	err = s.bins.walk(ctx, batches, filetree.Range{Dir: q.Dir, Recursive: true}, func(_ btrfs.UUID, item batchItem) error {
		return found.add(filetree.Spot{Path: item.path})
	})
	return found.spots, err
}

func (s *binnedStore) Read(ctx context.Context, q ReadQuery, sink filetree.Sink) error {
	if err := s.list(ctx); err != nil {
		return err
	}
	if s.isBatch[q.Snapshot] {
		return s.bins.Read(ctx, q, sink)
	}
	return s.whole.Read(ctx, q, sink)
}
