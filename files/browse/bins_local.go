package browse

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/receive"
)

// LocalBins are the Bins of a replica in a pool. The caller keeps them from being deleted meanwhile.
type LocalBins struct {
	Owner string // identifies the replica and its pool
	Bins  []receive.Bin
	Open  func(bin btrfs.UUID) (*os.File, error)

	places map[btrfs.UUID]batchPlace // by origin
}

type batchPlace struct {
	bin  btrfs.UUID
	name string
}

func (l *LocalBins) batches(context.Context) (list []Snapshot, _ error) {
	l.places = map[btrfs.UUID]batchPlace{}
	for _, bin := range l.Bins {
		dir, err := l.Open(bin.UUID)
		if errors.Is(err, fs.ErrNotExist) { // it has just expired
			continue
		}
		if err != nil {
			return nil, err
		}
		names, err := dir.Readdirnames(0)
		if err := errors.Join(err, dir.Close()); err != nil {
			return nil, err
		}
		for _, name := range names {
			if batch, isBatch := describeBatch(l.Owner, name); isBatch {
				l.places[batch.Origin] = batchPlace{bin.UUID, name}
				list = append(list, batch)
			}
		}
	}
	return list, nil
}

// each calls use with the trees of some batches. It opens each bin once.
func (l *LocalBins) each(ctx context.Context, origins []btrfs.UUID, use func(btrfs.UUID, *filetree.Tree) error) error {
	bins := map[btrfs.UUID]*os.File{}
	defer func() {
		for _, bin := range bins {
			_ = bin.Close() // opened for reading, or nil
		}
	}()
	for _, origin := range origins {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		at := l.places[origin]
		var err error
		if bins[at.bin] == nil {
			if bins[at.bin], err = l.Open(at.bin); err != nil {
				return fmt.Errorf("open the deleted files: %w", err)
			}
		}
		root, err := btrfs.OpenBeneath(bins[at.bin], at.name, syscall.O_DIRECTORY)
		if err != nil {
			return fmt.Errorf("open the deleted files: %w", err)
		}
		tree, err := filetree.New(root, 0)
		if err == nil {
			err = use(origin, tree)
		}
		if err := errors.Join(err, root.Close()); err != nil {
			return err
		}
	}
	return nil
}

func (l *LocalBins) walk(ctx context.Context, origins []btrfs.UUID, r filetree.Range, visit func(btrfs.UUID, batchItem) error) error {
	return l.each(ctx, origins, func(origin btrfs.UUID, tree *filetree.Tree) error {
		return tree.Walk(ctx, r, func(item filetree.Item) error { return visit(origin, batchItem{item.Path, item.Stat}) })
	})
}

// Stat implements Bins.
func (l *LocalBins) Stat(ctx context.Context, q StatQuery) (matches []Match, _ error) {
	err := l.each(ctx, q.Snapshots, func(origin btrfs.UUID, tree *filetree.Tree) error {
		m, err := statIn(ctx, tree, origin, q)
		switch {
		case err != nil:
			matches = append(matches, Match{Snapshot: origin, Problem: err.Error()})
		case m.Entry.Path != "":
			matches = append(matches, m)
		}
		return nil
	})
	return matches, err
}

// Read implements Bins.
func (l *LocalBins) Read(ctx context.Context, q ReadQuery, sink filetree.Sink) error {
	return l.each(ctx, []btrfs.UUID{q.Snapshot}, func(_ btrfs.UUID, tree *filetree.Tree) error {
		return q.answer(ctx, tree, sink)
	})
}
