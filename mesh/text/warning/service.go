// Package warning turns the state of an appliance and the assessment of its mesh
// into conditions. Status, exit codes, alerts, metrics and doctor all read those.
//
// One cause gives one alert. Each condition carries a typed control.Scope, by which Group combines it with others. Alerts
// are stored under the identity of the cause, which has the IDs of members instead of their names. Each source reports
// whether its first copies progress.
//
// Only a success ends a failure. Warnings come from Task.FailedRun, not from the state of the task or its count of retries.
package warning

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	membership "btrmesh/mesh/cluster/member"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/commands/convert"
	"btrmesh/mesh/commands/gateways"
	"btrmesh/mesh/commands/hosting"
	"btrmesh/mesh/commands/space"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/placement"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/replication/guard"
	"btrmesh/mesh/replication/vaultjobs"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Interval is the time between background checks. With the time allowed for
// answers, a lost replica is noticed within a minute.
const (
	Interval          = 30 * time.Second
	backgroundTimeout = 15 * time.Second
)

// changePause is the least time between two extra checks, which collects the changes of many members.
const changePause = 5 * time.Second

// Config describes the machine and its configuration.
type Config struct {
	StateDir    string
	Keys        shares.Keys
	Rockstor    bool                       // it manages the shares of this machine
	Wanted      []pools.Place              // the configured pools; empty: all that are found
	Limitations []control.Condition        // of the kernel and the process
	Noted       func() []control.Condition // about the configuration
}

// Deps are the dependencies of a Service.
type Deps struct {
	Me      certs.ID
	Name    func() string
	Store   *state.Store
	Pools   *pools.Set
	Runs    *runs.Set
	Members *membership.Registry
	Peers   *peers.Set
	Log     *slog.Logger
	WakeUp  func()           // makes the scheduler plan again
	Now     func() time.Time // the wall clock
	Zone    func() *time.Location

	Config
	View  *apiview.Service
	Guard *guard.Service
	Space *space.Service

	Gateways *gateways.Service
	Hosting  *hosting.Service

	Conversions *convert.Service
	// RequestRun requests a run of a task, unless one has committed since base.
	RequestRun func(task string, base btrfs.UUID) error
	VaultJobs  *vaultjobs.Service
	// Withheld returns the shares that policies leave out without being told to.
	Withheld func() []placement.Skipped
}

// Service watches one appliance. It is safe for concurrent use.
type Service struct {
	Deps

	watched   watched // all conditions
	published watched // those that are also events
	lags      lags
	polls     polls

	mu        sync.Mutex
	requested map[string]occasion // by task
}

// occasion is the state of a task for which an extra run was requested.
type occasion struct {
	committedAt int64 // Unix nanoseconds
	phase       task.Phase
}

// New returns a monitor that has not checked anything yet.
func New(d Deps) *Service {
	return &Service{Deps: d, lags: lags{of: map[string][]float64{}}, requested: map[string]occasion{}}
}

// Result is the outcome of one check. No share is in a worse state than the worst condition.
type Result struct {
	Appliances []control.Appliance
	Tasks      []control.Task
	Shares     []health.Protection
	Paused     []health.Protection
	Disks      []health.Disk
	Conditions []control.Condition // worst first

	RecoveryTests []control.LastRecoveryTest
}

// Poll is the background check. It asks only the members whose reports may have changed.
func (svc *Service) Poll(ctx context.Context) error {
	svc.polls.begin(time.Now(), svc.Now())
	err := svc.View.Inventory.Announce(ctx)
	if err == nil {
		_, err = svc.judge(ctx, svc.View.Inventory.Update(ctx, backgroundTimeout))
	}
	svc.polls.end(err)
	return err
}

// FollowChanges makes an extra check when a member announces a change, until ctx is done.
func (svc *Service) FollowChanges(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-svc.View.Inventory.Changed():
		}
		if svc.Peers.IsStarved() { // the next Poll fetches the change
			continue
		}
		_, err := svc.View.Inventory.Ask(ctx, svc.Me)
		if err == nil {
			_, err = svc.judge(ctx, svc.View.Inventory.Update(ctx, backgroundTimeout))
		}
		if err != nil && ctx.Err() == nil {
			svc.Log.Warn("change of a member not checked", "err", err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(changePause):
		}
	}
}

// Check refreshes the inventory, waiting at most timeout for other members, and judges it.
func (svc *Service) Check(ctx context.Context, timeout time.Duration) (Result, error) {
	inv, err := svc.View.Inventory.Refresh(ctx, timeout)
	if err != nil {
		return Result{}, err
	}
	svc.Space.RefreshReliefs(ctx)
	result, err := svc.judge(ctx, inv)
	if err == nil {
		svc.polls.noteCheck()
	}
	return result, err
}

// judge updates the conditions. It requests a run of each task whose replica needs one.
func (svc *Service) judge(ctx context.Context, inv *inventory.Inventory) (_ Result, err error) {
	tree := sharetree.Of(inv)
	r := Result{Shares: health.AssessTree(tree, svc.Now()), Disks: health.Disks(inv, svc.Now())}
	r.Paused = health.PausedShares(tree, r.Shares, svc.Now())
	if r.Appliances, err = svc.View.Appliances(); err != nil {
		return r, err
	}
	markAway(r.Appliances, inv, r.Disks)
	if r.Tasks, err = svc.View.Tasks(); err != nil {
		return r, err
	}
	list, err := svc.conditions(ctx, r.Appliances)
	if err != nil {
		return r, err
	}
	canWait := map[btrfs.UUID]bool{} // the alerts about the tasks of these shares
	for _, p := range r.Shares {
		mayCatchUp := p.Status == health.Late && p.Severity == health.Degraded && p.BestCopy().LacksChange() // with the next retry
		canWait[p.Share.Subvolume] = p.Severity == health.OK || mayCatchUp
	}
	me, err := state.Read(svc.Store, (*state.Tx).Appliance)
	if err != nil {
		return r, fmt.Errorf("read appliance: %w", err)
	}
	var unknownOwners []control.Condition
	r.Shares, unknownOwners = svc.withoutDiskSharers(me, r.Shares)
	var forgotten []control.Condition
	r.Shares, forgotten = svc.withoutForgotten(me, r.Shares)
	svc.addSilentSources(list, r.Shares)
	svc.addStoppedShares(list, r.Shares)
	svc.offerRemovals(list, r.Appliances, svc.Now())
	tasks := withStandingFailures(r.Tasks)
	moves := svc.moveConditions(tree)
	list = withTasks(slices.Concat(list, svc.unreachable(), svc.copyConditions(me, inv), moves), tasks, canWait)
	scopeAppliances(list)
	svc.scopeTasks(list, inv, tasks)
	list = append(list, svc.guardConditions(tree)...) // after withTasks, because their alerts cannot wait
	list = slices.Concat(list, svc.uniqueWorkNotes(tree), svc.workLeftNotes(tree))
	overdue := svc.overdueDisks(inv, r.Disks, svc.Now())
	list = slices.Concat(list, overdue, svc.allDisksAway(inv, r, overdue), svc.unsentParts(inv, r.Shares))
	r.RecoveryTests = svc.recoveryTests(me, inv)
	list = slices.Concat(list, svc.formerPlaces(me, inv), svc.exposedKeys(me, inv), svc.strandedParts(me, inv), svc.isolatedVolumes(me),
		svc.withheldForKeys(me), svc.uncoveredFiles(me, inv), svc.placesOnSameDisk(me, inv, r.Shares),
		failedRecoveryTests(r.RecoveryTests), unknownOwners, forgotten, failedHooks(me, r.Tasks), svc.unverifiedCopies(r.Shares),
		svc.ThinnedPlaces(r.Shares, time.Time{}))
	unreadable, err := svc.unreadableFiles()
	if err != nil {
		return r, err
	}
	list = append(list, unreadable...)
	r.Conditions = WorstFirst(svc.withRefusals(svc.withShares(list, inv, r.Shares), me, inv))
	svc.identify(r.Conditions)
	scopeParts(r.Conditions, tree)
	svc.publish(r.Conditions, tasks)
	r.Conditions = svc.polls.withFailure(r.Conditions, time.Now())

	for _, t := range inv.Tasks() {
		switch {
		case t.Share.Appliance != svc.Me:
		case health.NeedsRun(inv, t):
			svc.requestRun(t)
		case t.Failing || !t.Phase.Runs():
			svc.forgetRequest(t)
		}
	}
	return r, nil
}

// forgetRequest allows another request after one that did not lead to a commit.
func (svc *Service) forgetRequest(t inventory.Task) {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	delete(svc.requested, t.Name)
}

// requestRun requests a run once per commit and phase, so that the operator can cancel it.
func (svc *Service) requestRun(t inventory.Task) {
	if _, running := svc.Runs.Get(runs.Key{Side: state.Send, Task: t.Name}); running {
		return
	}
	svc.mu.Lock()
	now := occasion{t.CommittedAt.UnixNano(), t.Phase}
	repeated := svc.requested[t.Name] == now
	svc.requested[t.Name] = now
	svc.mu.Unlock()
	if repeated {
		return
	}
	if err := svc.RequestRun(t.Name, t.Base); err != nil {
		svc.Log.Warn("run not requested", "task", t.Name, "err", err)
	}
}
