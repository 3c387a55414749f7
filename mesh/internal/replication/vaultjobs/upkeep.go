package vaultjobs

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"btrmesh/mesh/internal/replication/vaultpool"
	"btrmesh/state"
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
			if !svc.careOf(v).isActive {
				svc.changeCare(v, func(c *care) { c.isActive = true })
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

func (svc *Service) lookAfter(ctx context.Context, v *vaultpool.Vault) {
	defer svc.changeCare(v, func(c *care) { c.isActive = false })
	wasOpen := v.View().IsOpen()
	if isProbeDue(v.State().Location, v.Status()) {
		v.Probe(ctx)
	}
	isResting := wasOpen && time.Since(svc.careOf(v).failedAt) < retryInterval
	if !v.View().IsOpen() || isResting || svc.Operations.Latest(v.PoolName()).Running() {
		return
	}
	if err := svc.upkeep(ctx, v); err != nil && ctx.Err() == nil {
		svc.Log.Warn("upkeep of a vault failed", "vault", v.Name(), "err", err)
		svc.changeCare(v, func(c *care) { c.failedAt = time.Now() })
	}
}

// ProbeDirectories finds out which of the vaults in directories are there now.
func (svc *Service) ProbeDirectories(ctx context.Context) {
	for _, v := range svc.Vaults.All() {
		switch {
		case !v.State().Location.IsDirectory():
		case v.View().IsOpen():
			v.ProbeBriefly(ctx)
		default: // its disk may just have been mounted
			v.Probe(ctx)
		}
	}
}

func isProbeDue(at vaultpool.Location, status vaultpool.Status) bool {
	since := time.Since(status.ProbedAt)
	switch {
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
		pruning, err := svc.StartPrune(ctx, v, false)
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

// dueCheck decides whether to check a vault. A full read follows the shortest verification interval of its tasks.
// Absolute values keep a time from a wrong clock from postponing anything for years.
func dueCheck(s vaultpool.State, tasks []state.Task, now time.Time) (req CheckRequest, isDue bool) {
	if !s.NeedsCheck && mayBeRecovering(s, tasks, now) {
		return CheckRequest{}, false
	}
	isDue = s.NeedsCheck || now.Sub(s.CheckedAt).Abs() >= vaultpool.CheckInterval
	wantsRead := slices.ContainsFunc(tasks, func(t state.Task) bool {
		every := time.Duration(t.VerifyEverySeconds) * time.Second
		// A read that failed or was cancelled is not repeated at once, because it takes long and may be billed.
		return every > 0 && now.Sub(s.ReadAt).Abs() >= every && now.Sub(s.ReadBegunAt).Abs() >= min(every, readRetryInterval)
	})
	// A short check comes first if the copies do not count without one.
	isUrgent := s.NeedsCheck || now.Sub(s.CheckedAt).Abs() > vaultpool.MaxCheckAge
	req.ReadAll = wantsRead && (s.Location.IsDirectory() || s.ReadData) && !isUrgent
	return req, isDue || req.ReadAll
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
