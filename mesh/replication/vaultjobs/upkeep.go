package vaultjobs

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/state"
	"btrmesh/vault/repo"
)

const (
	upkeepInterval    = 30 * time.Second
	retryInterval     = 15 * time.Minute // after upkeep has failed
	readRetryInterval = 7 * 24 * time.Hour
	pruneInterval     = 24 * time.Hour
	// recoveryHeadStart is how long the first check of an inherited vault waits for its tasks, so that it slows no recovery.
	recoveryHeadStart = time.Hour
	// maxPruneDelay limits how long an unfinished run postpones a prune, which would delete the data that it has uploaded.
	maxPruneDelay = 30 * 24 * time.Hour

	// Each request to a bucket is billed, and each probe of a directory keeps an automount from expiring.
	sparingProbeInterval = time.Hour
	outageProbeInterval  = 5 * time.Minute
	// A probe wakes a disk whose file system caches little, such as NTFS. The daily check does so anyway.
	idleDiskProbeInterval = vaultpool.CheckInterval
)

// care is what this process knows about the upkeep of a vault.
type care struct {
	isActive bool
	failedAt time.Time
	isFull   bool // the last run found no room
	checkErr error
	pruneErr error

	reclaimedAt   time.Time // when a run last pruned leftovers
	hasTriedCheck bool      // the last check failed, and the owner has requested no run since

	probedDisk btrfs.FileSystem // that was at its location during the last scheduled probe; see localDiskUnder
}

func (svc *Service) careOf(v *vaultpool.Vault) care {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	return svc.cares[v.Name()]
}

func (svc *Service) changeCare(v *vaultpool.Vault, change func(*care)) {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	c := svc.cares[v.Name()]
	change(&c)
	svc.cares[v.Name()] = c
}

// Failures returns the errors of the last check and the last prune of a vault.
func (svc *Service) Failures(v *vaultpool.Vault) (check, prune error) {
	c := svc.careOf(v)
	return c.checkErr, c.pruneErr
}

// IsFull reports whether the last run found no room in a vault.
func (svc *Service) IsFull(v *vaultpool.Vault) bool { return svc.careOf(v).isFull }

// Run looks after the vaults until ctx is done. One that is slow does not delay the others.
func (svc *Service) Run(ctx context.Context) error {
	var all sync.WaitGroup
	defer all.Wait()
	tick := time.NewTicker(upkeepInterval)
	defer tick.Stop()
	for {
		for _, v := range svc.Vaults.All() {
			if svc.beginCare(v) {
				all.Go(func() { svc.lookAfter(ctx, v) })
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		case <-svc.Vaults.Attention():
		}
	}
}

// beginCare reports whether the caller may do the upkeep of v. If so, it must call endCare.
func (svc *Service) beginCare(v *vaultpool.Vault) (isFree bool) {
	svc.changeCare(v, func(c *care) {
		isFree = !c.isActive
		c.isActive = true
	})
	return isFree
}

func (svc *Service) endCare(v *vaultpool.Vault) {
	svc.changeCare(v, func(c *care) { c.isActive = false })
}

// Settle does the upkeep of v that is due, so that none starts soon. It fails if the vault has not passed its check.
func (svc *Service) Settle(ctx context.Context, v *vaultpool.Vault) error {
	err := operation.Poll(ctx, func() <-chan struct{} { return nil }, func() (bool, error) {
		return !svc.Operations.Latest(v.PoolName()).Running() && svc.beginCare(v), nil
	})
	if err != nil {
		return err
	}
	defer svc.endCare(v)
	svc.tend(ctx, v)
	checkErr, _ := svc.Failures(v)
	return cmp.Or(context.Cause(ctx), v.Outage(), checkErr, checkTrusted(v))
}

func (svc *Service) lookAfter(ctx context.Context, v *vaultpool.Vault) {
	defer svc.endCare(v)
	wasOpen := v.View().IsOpen()
	svc.probeIfDue(ctx, v)
	if moved := svc.follow(ctx, v); moved != nil {
		v = moved
		v.Probe(ctx)
	}
	isResting := wasOpen && time.Since(svc.careOf(v).failedAt) < retryInterval
	if !v.View().IsOpen() || isResting || svc.Operations.Latest(v.PoolName()).Running() {
		return
	}
	svc.tend(ctx, v)
}

// tend calls upkeep, and notes its failure.
func (svc *Service) tend(ctx context.Context, v *vaultpool.Vault) {
	if err := svc.upkeep(ctx, v); err != nil && ctx.Err() == nil {
		svc.Log.Warn("upkeep of a vault failed", "vault", v.Name(), "err", err)
		svc.changeCare(v, func(c *care) { c.failedAt = time.Now() })
	}
}

// probeIfDue asks the storage of v if its last answer may be out of date.
func (svc *Service) probeIfDue(ctx context.Context, v *vaultpool.Vault) {
	disk, isIdle := svc.diskOf(v)
	if isProbeDue(v.State().Location, v.Status(), isIdle) {
		svc.changeCare(v, func(c *care) { c.probedDisk = disk })
		v.Probe(ctx)
	}
	if disk.Path != "" && v.View().IsOpen() { // or else LeftBehind would wake the disk, at the first status after a mount or a sync
		svc.InspectOnce(ctx, disk)
	}
}

// diskOf returns the local disk that has v, or zero. isIdle means that the last probe got a clear answer from that disk,
// which has stayed mounted and unused since. The first probe after a use reads and writes the disk, so it must
// come while that still spins.
func (svc *Service) diskOf(v *vaultpool.Vault) (disk btrfs.FileSystem, isIdle bool) {
	disk = localDiskUnder(svc.mounted(), v.State().Location)
	status := v.Status()
	isSameDisk := disk.Path != "" && disk == svc.careOf(v).probedDisk && !status.IsAutomounted
	isSettled := status.Problem == nil || v.IsDisplaced()
	wasUsed := status.UsedAt.After(status.ProbedAt) || status.IsQuestioned()
	return disk, isSameDisk && isSettled && !wasUsed
}

// isProbeDue decides whether to probe a vault. See diskOf for isOnIdleDisk.
func isProbeDue(at vaultpool.Location, status vaultpool.Status, isOnIdleDisk bool) bool {
	since := time.Since(status.ProbedAt)
	switch {
	case isOnIdleDisk:
		return since >= idleDiskProbeInterval
	case at.IsDirectory() && !status.IsAutomounted:
		return true
	case status.Problem != nil:
		return since >= outageProbeInterval
	case at.Kind() == vaultpool.AtFriend:
		return since >= upkeepInterval/2 // at every tick, but not at every signal
	default:
		return since >= sparingProbeInterval
	}
}

// upkeep does the work that is due. A step that fails does not stop the others, because a prune may be its remedy.
func (svc *Service) upkeep(ctx context.Context, v *vaultpool.Vault) error {
	tasks, err := svc.runningTasks(v)
	if err != nil {
		return err
	}
	failures := []error{v.FinishDeletions(ctx)}
	if req, isDue := dueCheck(v.State(), tasks, svc.Now()); isDue || v.IsSuspect() {
		failures = append(failures, svc.awaitCheck(ctx, v, req))
	}
	if isPruneDue(v.State(), v.Status(), svc.careOf(v).isFull, tasks, svc.Now()) {
		pruning, err := svc.StartPrune(operation.Automatically(ctx), v, false)
		if err == nil {
			err = pruning.Wait(ctx)
		}
		failures = append(failures, err)
	}
	if !svc.careOf(v).isFull {
		failures = append(failures, svc.saveManifest(ctx, v))
	}
	if !mayBeRecovering(v.State(), tasks, svc.Now()) {
		failures = append(failures, v.TendBucket(ctx))
	}
	return errors.Join(failures...)
}

func (svc *Service) saveManifest(ctx context.Context, v *vaultpool.Vault) error {
	setup, err := svc.setupFor(v)
	if err != nil {
		return err
	}
	return v.SaveManifest(ctx, setup)
}

func mayBeRecovering(s vaultpool.State, tasks []state.Task, now time.Time) bool {
	return len(tasks) == 0 && now.Sub(s.CreatedAt).Abs() < recoveryHeadStart
}

// dueCheck decides whether to check a vault. Each check reads a part of the data, so that all of it is read in the shortest
// verification interval of its tasks. Absolute values keep a time from a wrong clock from postponing anything for years.
func dueCheck(s vaultpool.State, tasks []state.Task, now time.Time) (req CheckRequest, isDue bool) {
	if !s.NeedsCheck && mayBeRecovering(s, tasks, now) {
		return CheckRequest{}, false
	}
	isDue = s.NeedsCheck || now.Sub(s.CheckedAt).Abs() >= vaultpool.CheckInterval
	var every time.Duration
	for _, t := range tasks {
		if wanted := time.Duration(t.VerifyEverySeconds) * time.Second; wanted > 0 {
			every = min(cmp.Or(every, wanted), wanted)
		}
	}
	// A read that failed or was cancelled is not repeated at once, because it takes long and may be billed.
	isResting := now.Sub(s.ReadBegunAt).Abs() < min(every, readRetryInterval)
	// A short check comes first if the copies do not count without one.
	isUrgent := s.NeedsCheck || now.Sub(s.CheckedAt).Abs() > vaultpool.MaxCheckAge
	if every == 0 || !s.ReadsData() || isResting || isUrgent {
		return req, isDue
	}
	elapsed := min(float64(now.Sub(s.ReadAt).Abs())/float64(every), 1)
	if until := int(elapsed * repo.PartEnd); until > s.ReadUntil {
		req.Part = repo.Part{From: s.ReadUntil, To: until}
	}
	return req, isDue || req.Part.To == repo.PartEnd
}

// isPruneDue decides whether to prune a vault.
func isPruneDue(s vaultpool.State, status vaultpool.Status, isFull bool, tasks []state.Task, now time.Time) bool {
	since := now.Sub(s.PrunedAt).Abs()
	hasUnfinishedRun := slices.ContainsFunc(tasks, func(t state.Task) bool { return !t.Begun.IsZero() && t.Begun != t.Base })
	switch {
	case s.NeedsCheck, now.Sub(s.PruneRefusedAt).Abs() < pruneInterval:
		return false
	case isFull && s.HasDeleted:
		return true
	case !s.NeedsPrune || status.Sessions > 0: // runs would queue behind a prune that waits for a long one
		return false
	case hasUnfinishedRun:
		return s.HasDeleted && since >= maxPruneDelay
	default:
		return since >= pruneInterval
	}
}
