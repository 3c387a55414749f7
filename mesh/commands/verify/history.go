package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/digest"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
)

// verifyWhole compares the newest snapshot of a replica with its source, and then reads all other data that the replica
// keeps. Without the source, it reads that of the newest too.
func (svc *Service) verifyWhole(ctx context.Context, r inventory.Replica, o *operation.Operation, m mode) (*Result, error) {
	if r.Pool.IsVault() || m == testRestore {
		return svc.verifyAndRepair(ctx, r, o, m)
	}
	isScheduled := m == repairUnreadable
	errorsBefore := svc.checksumErrors(ctx, r.Pool)
	result, compareErr := checkUnmodified(r, svc.writerOf(r))
	if compareErr == nil && (svc.hasSource(r) || !isScheduled) {
		result, compareErr = svc.verifyAndRepair(ctx, r, o, m)
	}
	if ctx.Err() != nil || (isScheduled && !svc.wantsScrub(r, errorsBefore)) {
		return result, compareErr
	}
	var verified btrfs.UUID
	if compareErr == nil && result.Compared != "" {
		verified = r.Newest().Snapshot
	}
	found, err := svc.readHistory(ctx, r, o, verified, m == repairContent)
	isUnsupported := errors.Is(err, errors.ErrUnsupported)
	if err != nil && !isUnsupported {
		return result, cmp.Or(compareErr, svc.explain(r, err))
	}
	if err := svc.recordScrub(ctx, r, errorsBefore, found.isDamaged); err != nil {
		return result, errors.Join(compareErr, err)
	}
	switch {
	case isUnsupported, isDamage(compareErr):
		return result, compareErr
	case found.failure != nil:
		return result, found.failure
	case compareErr != nil && (result == nil || svc.hasSource(r)):
		return result, compareErr
	}
	result.ReadBytes += found.readBytes
	result.Damaged = found.accepted
	return result, nil
}

func (svc *Service) hasSource(r inventory.Replica) bool {
	return r.ID.Source == svc.Me || svc.Peers.Connected(r.ID.Source)
}

// historyFindings is the result of readHistory.
type historyFindings struct {
	readBytes int64
	isDamaged bool     // some data was unreadable, even if that was known
	accepted  []string // the snapshots whose damage has stopped counting against the copy
	failure   error    // describes the damage that does count
}

// readHistory reads the bins and snapshots of a replica, except the one with the origin verified, and marks the damaged ones.
// With accept, the damage that was known in older snapshots stops counting against the copy.
func (svc *Service) readHistory(
	ctx context.Context, r inventory.Replica, o *operation.Operation, verified btrfs.UUID, accept bool,
) (found historyFindings, _ error) {
	pool, leave, err := svc.Pools.Look(ctx, r.Pool)
	if err != nil {
		return found, err
	}
	defer leave()
	if r, err = svc.current(ctx, r); err != nil { // a repair has replaced the newest snapshot
		return found, err
	}
	var read atomic.Int64
	before := o.Status().DoneBytes
	req := btrfs.ScrubRequest{Hold: svc.Catalog.InUse.Acquire, Progress: func(bytes int64) {
		read.Add(bytes)
		if len(svc.Runs.All()) > 0 {
			select {
			case <-time.After(time.Duration(bytes) * time.Second / throttledRate):
			case <-ctx.Done():
			}
		}
	}}
	for i, e := range slices.Backward(r.Entries) {
		if i == len(r.Entries)-1 && e.Origin == verified {
			req.Verified = e.Local
		} else {
			req.Subvolumes = append(req.Subvolumes, e.Local)
		}
	}
	bins, err := pool.Bins(ctx, r.Replica)
	if err != nil {
		return found, err
	}
	for _, bin := range bins {
		req.Subvolumes = append(req.Subvolumes, bin.UUID)
	}
	o.CountWith(func() int64 { return before + read.Load() })
	damaged, err := pool.Scrub(ctx, req)
	found.readBytes = read.Load()
	found.isDamaged = len(damaged) > 0
	if found.isDamaged || (accept && err == nil) {
		defer svc.Inventory.Expire()
		var markErr error
		found.accepted, markErr = svc.markHistory(context.WithoutCancel(ctx), pool, r, damaged, accept)
		err = errors.Join(err, markErr)
	}
	if err != nil {
		return found, err
	}
	if r, err = svc.current(ctx, r); err != nil {
		return found, err
	}
	found.failure = checkUndamaged(r)
	if found.failure == nil && !accept {
		found.failure = checkBins(r, bins, damaged)
	}
	return found, nil
}

// checkBins fails if deleted files cannot be read. The copy still counts, because no restore point has them.
func checkBins(r inventory.Replica, bins []receive.Bin, damaged map[btrfs.UUID]btrfs.Unreadable) error {
	var paths []string
	for _, bin := range bins {
		for _, path := range damaged[bin.UUID].Paths {
			_, inShare, _ := strings.Cut(path, "/") // after the name of its batch
			paths = append(paths, inShare)
		}
	}
	if len(paths) == 0 {
		return nil
	}
	return problem.Errorf(problem.CodeReplicaDamaged, "some deleted files of %s cannot be read. Its snapshots are intact.",
		phrase.Replica(r.Address)).
		Fact("%s", strings.Join(paths[:min(len(paths), maxDifferences)], ", "))
}

// markHistory marks the snapshots of a replica that have unreadable data.
func (svc *Service) markHistory(
	ctx context.Context, pool *pools.Pool, r inventory.Replica, damaged map[btrfs.UUID]btrfs.Unreadable, accept bool,
) (accepted []string, _ error) {
	snapshots := svc.Catalog.In(pool)
	current, _, err := pool.Find(ctx, r.Source, r.Share)
	if err != nil {
		return nil, err
	}
	if err := snapshots.MarkInherited(current); err != nil { // a mark of its own would hide that damage
		return nil, err
	}
	if unreadable, isDamaged := damaged[r.Newest().UUID]; isDamaged && r.NewestEntry().IsIntact() {
		if err := svc.noteDamagedNewest(ctx, pool, r, unreadable); err != nil {
			return nil, err
		}
	}
	// Newest first: a snapshot that was read needs a mark of its own before its parent gets one, or it inherits the damage.
	for _, e := range slices.Backward(r.Entries) {
		mark := snapshots.OwnMark(current, e.Received)
		isAccepted := accept && mark.Unaccepted
		isKept := slices.ContainsFunc(current.Snapshots, func(got receive.Received) bool { return got.UUID == e.Local })
		if !isKept || (len(damaged) == 0 && !isAccepted) {
			continue
		}
		if isAccepted {
			mark.Unaccepted = false
			accepted = append(accepted, e.Name)
		}
		if unreadable, isDamaged := damaged[e.Local]; isDamaged {
			mark = withUnreadable(mark, unreadable)
		}
		if err := snapshots.Mark(current, e.Received, mark); err != nil {
			return nil, fmt.Errorf("mark snapshot %s: %w", e.Name, err)
		}
	}
	return accepted, nil
}

// noteDamagedNewest records unreadable files of the newest snapshot as a comparison does, so that a repair follows.
func (svc *Service) noteDamagedNewest(ctx context.Context, pool *pools.Pool, r inventory.Replica, unreadable btrfs.Unreadable) error {
	var found []digest.Difference
	for _, path := range unreadable.Paths {
		found = append(found, digest.Difference{Path: path, What: digest.DamagedHere})
	}
	if len(found) == 0 { // its metadata is unreadable
		found = []digest.Difference{{Path: ".", What: digest.DamagedHere}}
	}
	return errors.Join(svc.record(r, found, false), svc.mark(ctx, pool, r, found))
}

// withUnreadable adds files to the mark of a snapshot. Only damage that the mark lacked needs the owner's attention. The
// rest is that of the newest snapshot, which a repair replaces, or has been accepted.
func withUnreadable(mark model.Damage, unreadable btrfs.Unreadable) model.Damage {
	wasComplete, known := !mark.More, len(mark.Files)
	for _, path := range unreadable.Paths {
		mark.Files = withFile(mark.Files, path)
	}
	isNews := mark.Condition() == model.Intact || (wasComplete && len(mark.Files) > known)
	mark.Unaccepted = mark.Unaccepted || isNews
	mark.Confirmed = true
	mark.More = mark.More || unreadable.More
	return mark
}

// checkUndamaged fails if the newest snapshot of a replica is known to be damaged, or an older one has damage that the
// owner has not accepted.
func checkUndamaged(r inventory.Replica) error {
	if newest := r.NewestEntry(); !newest.IsIntact() {
		return knownDamage(r, newest.Snapshot)
	}
	damaged := r.DamagedHistory()
	if len(damaged) == 0 {
		return nil
	}
	e := problem.Errorf(problem.CodeReplicaDamaged, "%s is damaged: files cannot be read in %s. The newest is intact.",
		phrase.Replica(r.Address), quantity.Count(int64(len(damaged)), "older snapshot"))
	for _, s := range damaged[:min(len(damaged), maxDifferences)] {
		e = e.Fact("%s: %s", s.Name, cmp.Or(strings.Join(s.Damage.Files, ", "), "its metadata"))
	}
	return e.Hint(hint.ReplicaRepair.For(r.Address).Intro("once you have checked the disk, accept that loss"))
}
