package browse

import (
	"context"
	"math"
	"os"
	"strconv"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/internal/machine/mounts"
)

// maxItemsForFolder limits the tree items that are read to compare one folder. The changes in the rest of the share are
// read too, so walking the folder may cost less.
const maxItemsForFolder = 500_000

// Compare implements Store. It reads the tree leaves in which each snapshot differs from the previous one.
func (l *Local) Compare(ctx context.Context, q CompareQuery) ([]filetree.Spot, error) {
	if !q.isValid() {
		return nil, errBadQuery
	}
	c := localComparison{query: q, cache: l.Changes}
	var previous *searched
	defer func() { previous.close() }()
	if q.live != nil {
		previous = &searched{store: q.live}
		if err := c.addMounts(previous); err != nil {
			return nil, err
		}
	}
	for _, origin := range q.Snapshots {
		current := &searched{store: l, origin: origin}
		err := c.addPair(ctx, current, previous)
		previous.close()
		previous = current
		if err != nil {
			return nil, err
		}
	}
	return c.spots, nil
}

// localComparison is a comparison in progress.
type localComparison struct {
	differences
	query CompareQuery
	cache *ChangeCache
}

// addMounts adds the mount points in the live share, where it shows other files than its subvolume has.
func (c *localComparison) addMounts(live *searched) error {
	if err := live.open(); err != nil {
		return err
	}
	dir, err := os.Readlink("/proc/self/fd/" + strconv.Itoa(int(live.opened.root.Fd())))
	if err != nil {
		return err
	}
	table, err := mounts.Read()
	if err != nil {
		return err
	}
	var covered []filetree.Spot
	for _, m := range table {
		if rel, isInside := filetree.Rel(dir, m.Path); isInside && rel != "." {
			covered = append(covered, filetree.Spot{Path: rel, Below: true})
		}
	}
	return c.add(covered...)
}

// addPair adds the differences between two neighbours. previous is nil for the first snapshot.
func (c *localComparison) addPair(ctx context.Context, current, previous *searched) error {
	if previous == nil {
		return nil
	}
	if err := c.addSide(ctx, current, previous); err != nil || c.query.Aspect == Missing {
		return err
	}
	return c.addSide(ctx, previous, current)
}

// addSide adds the paths that only own has and, if the query wants them, those that own has modified.
func (c *localComparison) addSide(ctx context.Context, own, other *searched) error {
	below := filetree.Range{Dir: c.query.Dir, Recursive: true}
	q := btrfs.NameQuery{Wanted: affects(below), MaxItems: math.MaxInt, MaxPaths: MaxSpots}
	if below.Dir != "." {
		q.MaxItems = minComparedItems + maxItemsForFolder/len(c.query.Snapshots)
	}
	only, err := own.pathsNotIn(ctx, other, below, q, c.cache)
	if err != nil {
		return err
	}
	var spots []filetree.Spot
	for _, p := range only {
		spots = append(spots, filetree.Spot{Path: p.Path, Below: true})
	}
	if c.query.Aspect == Changed {
		modified, err := own.modifiedSince(ctx, other, q)
		if err != nil {
			return err
		}
		for _, name := range modified {
			spots = append(spots, filetree.Spot{Path: name})
		}
	}
	return c.add(spots...)
}
