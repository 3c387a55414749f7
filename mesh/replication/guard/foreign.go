package guard

import (
	"context"
	"fmt"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/mesh/core/pools"
)

// withForeignParent makes a new replica that continues the copy of another tool begin with that copy. Its first run
// then has a previous snapshot like any other, which can be pinned and outlasts the other tool's. After an error, the
// result is replica.
func withForeignParent(ctx context.Context, pool *pools.Pool, replica receive.Replica) (receive.Replica, error) {
	oldest := replica.Snapshots[0]
	if oldest.Parent.IsZero() || !oldest.Guarded || oldest.Problem != "" {
		return replica, nil
	}
	reviewed, err := readTally(pool, replica, oldest)
	if err != nil || reviewed != nil { // a parent that retention has deleted must not return
		return replica, err
	}
	origins := []btrfs.UUID{oldest.Parent}
	if mayHave, err := pool.MayHaveReceived(origins); err != nil || !mayHave {
		return replica, err
	}
	parents, err := pool.ForeignReceived(ctx, origins)
	if len(parents) == 0 {
		return replica, err
	}
	if err := pool.AdoptParent(ctx, replica, parents[0]); err != nil {
		return replica, fmt.Errorf("keep the state of %s: %w", parents[0].Name, err)
	}
	extended, found, err := pool.Find(ctx, replica.Source, replica.Share)
	if err != nil || !found {
		return replica, err
	}
	return extended, nil
}
