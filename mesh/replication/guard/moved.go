package guard

import (
	"bytes"
	"context"
	"crypto/sha256"
	"math/rand/v2"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
)

// A file that moves to another subvolume is deleted from its own. Before the guard raises an alarm without evidence, it therefore
// looks for the deleted files among the new ones of the other copied shares. The source looks at its live shares, and a place at its
// own replicas. The pin stays, in case the match is forged.

const (
	maxMoveProofs = 128 // files of which a block is compared
	proofBytes    = 4096
)

// neighbour is a state of another copied share.
type neighbour struct {
	pool    *pools.Pool
	state   btrfs.UUID      // local UUID
	history []catalog.Entry // its snapshots in pool, oldest first
}

// before returns the snapshot after which n may have gained the files that a share had at some time. It is zero for a new share.
func (n neighbour) before(taken time.Time) btrfs.UUID {
	for _, e := range slices.Backward(n.history) {
		if !e.Taken.After(taken) {
			return e.Local
		}
	}
	const sameRound = time.Minute
	if len(n.history) == 0 || (n.history[0].Taken.Sub(taken) > sameRound && len(n.history) == 1) {
		return btrfs.UUID{}
	}
	return n.history[0].Local
}

// arrival is a new file of a neighbour.
type arrival struct {
	btrfs.FileRef
	in neighbour
}

// withoutMoved returns v without its alarm if the change is no mass change but for the files that are in neighbours now.
// A failure leaves the alarm, and must not keep it from being stored.
func (c comparison) withoutMoved(ctx context.Context, v verdict, neighbours func() ([]neighbour, error)) verdict {
	i := slices.IndexFunc(v.pins, newPin.isAlarm)
	if i < 0 || v.isAttack {
		return v
	}
	if c.hasMoved(ctx, v.pins[i], neighbours) {
		v.pins = []newPin{v.pins[i]}
		v.pins[0].Alarm = false
		v.pins[0].SeenAt = c.snap.Point() // it counts as acknowledged, for the disks and vaults that cannot tell
	}
	return v
}

func (c comparison) hasMoved(ctx context.Context, alarm newPin, neighbours func() ([]neighbour, error)) bool {
	others, err := neighbours()
	var remaining int64
	if err == nil && len(others) > 0 {
		remaining, err = c.countUnmoved(ctx, alarm.Snapshot, others)
	}
	if err != nil {
		c.Log.Warn("moved files not recognised", "snapshot", c.snap.Name, "err", err)
	}
	return err == nil && len(others) > 0 && !c.rules.isUnusual([]baseline{{files: alarm.Files, lost: remaining}})
}

// countUnmoved counts the files that were lost since an earlier snapshot, and that no neighbour has gained.
func (c comparison) countUnmoved(ctx context.Context, earlier btrfs.UUID, neighbours []neighbour) (int64, error) {
	request := c.request(earlier)
	request.ListsGone = true
	losses, err := c.pool.CountLosses(ctx, request)
	if err != nil || len(losses.Gone) == 0 {
		return losses.Lost, err
	}
	looks := map[btrfs.FileLook]bool{}
	for _, file := range losses.Gone {
		looks[file.FileLook] = true
	}
	arrived := map[btrfs.FileLook][]arrival{}
	for _, n := range neighbours {
		found, err := n.pool.NewFiles(ctx, btrfs.NewFilesRequest{In: n.state, Since: n.before(c.entry(earlier).Taken), Looks: looks})
		if err != nil {
			return 0, err
		}
		for _, file := range found {
			arrived[file.FileLook] = append(arrived[file.FileLook], arrival{file, n})
		}
	}
	matched := map[btrfs.FileLook]int{}
	moved := slices.DeleteFunc(losses.Gone, func(file btrfs.FileRef) bool {
		matched[file.FileLook]++
		return matched[file.FileLook] > len(arrived[file.FileLook])
	})
	isProven, err := c.proveMoves(ctx, earlier, moved, arrived)
	if !isProven {
		return losses.Lost, err
	}
	return losses.Lost - int64(len(moved)), nil
}

// proveMoves compares one block of some files with their arrivals. An attacker cannot predict either choice.
func (c comparison) proveMoves(
	ctx context.Context, earlier btrfs.UUID, moved []btrfs.FileRef, arrived map[btrfs.FileLook][]arrival,
) (bool, error) {
	rand.Shuffle(len(moved), func(i, j int) { moved[i], moved[j] = moved[j], moved[i] })
	position := rand.Float64()
	sums := map[btrfs.FileLook][][sha256.Size]byte{} // of the blocks of the first arrivals with each look
	for _, file := range moved[:min(len(moved), maxMoveProofs)] {
		offset := int64(position*float64(file.Size)) / proofBytes * proofBytes
		want, err := c.pool.ReadBlock(earlier, file, offset, proofBytes)
		if err != nil {
			return false, err
		}
		look := file.FileLook
		isFound := slices.Contains(sums[look], sha256.Sum256(want))
		for _, candidate := range arrived[look][len(sums[look]):] {
			if isFound || ctx.Err() != nil {
				break
			}
			block, err := candidate.in.pool.ReadBlock(candidate.in.state, candidate.FileRef, offset, proofBytes)
			if err != nil {
				return false, err
			}
			sums[look] = append(sums[look], sha256.Sum256(block))
			isFound = bytes.Equal(block, want)
		}
		if !isFound {
			return false, ctx.Err()
		}
	}
	return true, nil
}
