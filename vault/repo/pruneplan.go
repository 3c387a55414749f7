package repo

import (
	"cmp"
	"slices"

	"btrmesh/vault/format"
)

const (
	// Each small run adds two small packs. They are merged once there are enough of them to be worth it.
	smallPackSize = 1 << 20
	maxSmallPacks = 32
)

// packState says how the index and the storage agree about a pack.
type packState int

const (
	packIntact    packState = iota
	packUnindexed           // only the storage has it
	packBroken              // missing, of the wrong size, or with a bad blob
)

// packUsage describes a pack for planPrune.
type packUsage struct {
	id        format.ID
	state     packState
	size      int64 // in the storage
	usedBytes int64 // of the copies to keep, with their header entries
	usedBlobs int
}

func (p packUsage) unusedBytes() int64 { return max(p.size-p.usedBytes-format.EmptyPackSize, 0) }

func (p packUsage) usedShare() float64 { return float64(p.usedBytes) / float64(max(p.size, 1)) }

func (p packUsage) isSmall() bool { return p.size < smallPackSize && p.usedBlobs < maxPackBlobs/2 }

// prunePlan lists the changes of a prune.
type prunePlan struct {
	remove []packUsage // without a blob in use
	repack []packUsage // those that free the most for their cost come first
	result PruneResult // an estimate
}

// planPrune decides what happens to each pack. If blobs are lost, an unindexed pack may have their last copy.
func planPrune(packs []packUsage, blobsAreLost bool, maxUnusedPercent int) prunePlan {
	var plan prunePlan
	var candidates []packUsage
	var unused, small int64
	for _, pack := range packs {
		mayHoldLostBlobs := pack.state == packUnindexed && blobsAreLost
		if pack.usedBlobs == 0 && !mayHoldLostBlobs {
			plan.remove = append(plan.remove, pack)
			plan.result.FreedBytes += pack.size
			continue
		}
		plan.result.StoredBytes += pack.size
		plan.result.UnusedBytes += pack.unusedBytes()
		if pack.state != packIntact {
			continue // left to Repair
		}
		candidates = append(candidates, pack)
		unused += pack.unusedBytes()
		if pack.isSmall() {
			small++
		}
	}
	slices.SortFunc(candidates, func(a, b packUsage) int {
		return cmp.Or(cmp.Compare(a.usedShare(), b.usedShare()), a.id.Compare(b.id))
	})
	for _, pack := range candidates {
		freed := pack.unusedBytes()
		tooMuchUnused := freed > 0 && unused*100 > plan.result.StoredBytes*int64(maxUnusedPercent)
		tooManySmall := pack.isSmall() && small > maxSmallPacks
		if !tooMuchUnused && !tooManySmall {
			continue
		}
		plan.repack = append(plan.repack, pack)
		unused -= freed
		plan.result.RepackedBytes += pack.usedBytes
		plan.result.FreedBytes += freed
		plan.result.StoredBytes -= freed
		plan.result.UnusedBytes -= freed
	}
	return plan
}

func packIDs(packs []packUsage) []format.ID {
	ids := make([]format.ID, len(packs))
	for i, pack := range packs {
		ids[i] = pack.id
	}
	return ids
}
