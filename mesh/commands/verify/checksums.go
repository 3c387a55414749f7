package verify

import (
	"context"
	"fmt"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
)

// suspicionPause is the least time between two verifications of a replica that checksum errors start. Any program that
// keeps reading a damaged file raises the count.
const suspicionPause = 24 * time.Hour

// checksumErrors returns the kernel's count for the disks of a pool. It is zero if the pool cannot be read, which has its
// own warning.
func (svc *Service) checksumErrors(ctx context.Context, v pools.View) (count uint64) {
	if v.IsVault() {
		return 0
	}
	_, health, _ := svc.Pools.Inspect(ctx, v, func(*pools.Pool) error { return nil })
	for _, device := range health.Devices {
		count += device.Corruption
	}
	return count
}

// hasNewErrors reports whether the pool of a replica has had checksum errors since the replica was read. The owner can
// reset the count.
func hasNewErrors(r state.Replica, count uint64) bool { return count > 0 && count != r.ChecksumErrors }

// firstSuspect returns a replica whose pool has had checksum errors since it was read.
func (svc *Service) firstSuspect(ctx context.Context, all []inventory.Replica) (_ inventory.Replica, found bool) {
	counts := map[btrfs.UUID]uint64{}
	for _, r := range all {
		if _, isKnown := counts[r.ID.Pool]; !isKnown {
			counts[r.ID.Pool] = svc.checksumErrors(ctx, r.Pool)
		}
		isIndexed := r.Record.Share != "" // unlike the temporary replica of a restore
		if isIndexed && hasNewErrors(r.Record, counts[r.ID.Pool]) && svc.Now().Sub(svc.suspectedAt[r.ID]).Abs() >= suspicionPause {
			return r, true
		}
	}
	return inventory.Replica{}, false
}

// wantsScrub reports whether a scheduled verification reads the older snapshots too. One that only retries does not.
func (svc *Service) wantsScrub(r inventory.Replica, checksumErrors uint64) bool {
	every := time.Duration(r.Record.VerifyEverySeconds) * time.Second
	return hasNewErrors(r.Record, checksumErrors) || svc.Now().Sub(r.Record.ScrubbedAt).Abs() >= every/2
}

// recordScrub notes that all data of a replica has been read. before is the count of checksum errors at the start.
func (svc *Service) recordScrub(ctx context.Context, r inventory.Replica, before uint64, isDamaged bool) error {
	after := before
	// Reading damage raises the count. That must start one round over the pool, but a round must not start the next.
	isPartOfRound := hasNewErrors(r.Record, before)
	if isDamaged {
		after = svc.checksumErrors(ctx, r.Pool)
	}
	err := svc.Store.Update(func(tx *state.Tx) error {
		all, err := tx.Replicas()
		if err != nil {
			return err
		}
		for _, record := range all {
			isSame := record.Source == r.ID.Source && record.Share == r.Share
			wasRead := isPartOfRound && after != before && record.ChecksumErrors == before
			if record.Pool != r.ID.Pool || (!isSame && !wasRead) {
				continue
			}
			if isSame {
				record.ScrubbedAt = svc.Now()
			}
			record.ChecksumErrors = after
			if err := tx.PutReplica(record); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("record the verification: %w", err)
	}
	return nil
}
