package guard

import (
	"cmp"
	"context"
	"crypto/sha256"
	"math/rand/v2"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/ignore"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
)

// A file that moves to another subvolume is deleted from its own. Before the guard raises an alarm without evidence, it therefore
// looks for the deleted files among the new ones of the other copied shares. The source looks at its live shares, and a place at its
// own replicas. The pin stays, in case the match is forged.

const (
	maxMoveProofs = 128 // files of which two blocks are compared
	proofBytes    = 4096
)

// neighbour is a state of another copied share.
type neighbour struct {
	pool    *pools.Pool
	state   btrfs.UUID      // local UUID
	history []catalog.Entry // its snapshots in pool, oldest first
	ignored []ignore.Filter // see btrfs.LossRequest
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
		found, err := n.pool.NewFiles(ctx, btrfs.NewFilesRequest{In: n.state, Since: n.before(c.entry(earlier).Taken), Looks: looks, Ignored: n.ignored})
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

// proveMoves compares some files with their arrivals. An attacker can predict neither the files nor the blocks.
func (c comparison) proveMoves(
	ctx context.Context, earlier btrfs.UUID, moved []btrfs.FileRef, arrived map[btrfs.FileLook][]arrival,
) (bool, error) {
	rand.Shuffle(len(moved), func(i, j int) { moved[i], moved[j] = moved[j], moved[i] })
	proofs := map[btrfs.FileLook]*moveProof{}
	for _, file := range moved[:min(len(moved), maxMoveProofs)] {
		if proofs[file.FileLook] == nil {
			proofs[file.FileLook] = &moveProof{offset: rand.Int64N(file.Size/proofBytes+1) * proofBytes, unread: arrived[file.FileLook]}
		}
		proof := proofs[file.FileLook]
		want, err := proof.sumOf(c.pool, earlier, file)
		if err != nil {
			return false, err
		}
		if isFound, err := proof.find(ctx, want); !isFound {
			return false, err
		}
	}
	return true, nil
}

// moveProof compares the files with one look by their first block and one other.
type moveProof struct {
	offset int64
	unread []arrival
	sums   []proofSum // of the other arrivals
}

type proofSum [sha256.Size]byte

func (p *moveProof) sumOf(pool *pools.Pool, subvolume btrfs.UUID, file btrfs.FileRef) (proofSum, error) {
	head, err := pool.ReadBlock(subvolume, file, 0, proofBytes)
	if err != nil {
		return proofSum{}, err
	}
	other, err := pool.ReadBlock(subvolume, file, p.offset, proofBytes)
	return sha256.Sum256(append(head, other...)), err
}

func (p *moveProof) find(ctx context.Context, want proofSum) (bool, error) {
	isFound := slices.Contains(p.sums, want)
	for ; !isFound && len(p.unread) > 0; p.unread = p.unread[1:] {
		next := p.unread[0]
		sum, err := p.sumOf(next.in.pool, next.in.state, next.FileRef)
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return false, err
		}
		p.sums = append(p.sums, sum)
		isFound = sum == want
	}
	return isFound, nil
}
