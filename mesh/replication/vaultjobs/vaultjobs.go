// Package vaultjobs operates the vaults of an appliance. It is the target's side of a run into a vault, and it
// decides when a vault is checked, repaired and pruned.
//
// A scheduled run of an unchanged share trusts the appliance's record of the vault. The runs that the owner requests share one probe,
// which compares that record with the storage's listings. The sessions of one job form a round; see [vaultpool.Vault.Hold].
package vaultjobs

import (
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/files/ondisk"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/carried"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/replication/guard"
	"btrmesh/mesh/replication/thinning"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Deps are the dependencies of a Service.
type Deps struct {
	Me      certs.ID
	Name    func() string
	Store   *state.Store
	Pools   *pools.Set
	Catalog *catalog.Catalog
	Fresh   *runs.Fresh
	Limits  *runs.Limits
	Log     *slog.Logger
	Now     func() time.Time // the wall clock
	WakeUp  func()           // makes the scheduler plan again

	Settings   carried.Host
	Vaults     *vaultpool.Set
	Guard      *guard.Service
	Inventory  *inventory.Service
	Operations *operation.Set
	// Retry ends the backoff of a task.
	Retry func(task string) error
	// IsAppliance reports whether a member of the mesh has a name.
	IsAppliance func(name string) bool
}

// Service operates the vaults of an appliance. It is safe for concurrent use.
type Service struct {
	Deps

	shortages thinning.Shortages
	thinTurns operation.Turns // by vault

	mu         sync.Mutex
	cares      map[string]care   // by vault
	filledWith map[string]uint64 // by task: the transaction of the snapshot for which a run last tried to make room

	contents map[btrfs.FileSystem]ondisk.Contents // see InspectOnce
}

// New returns a Service.
func New(d Deps) *Service {
	return &Service{Deps: d, contents: map[btrfs.FileSystem]ondisk.Contents{}, cares: map[string]care{}, filledWith: map[string]uint64{}}
}

// writesTo reports whether t has a vault as its target, whatever its phase.
func (svc *Service) writesTo(t state.Task, v *vaultpool.Vault) bool {
	return t.Target == svc.Me && t.TargetPool == v.PoolName()
}

// runningTasks returns the tasks that are meant to write to a vault.
func (svc *Service) runningTasks(v *vaultpool.Vault) ([]state.Task, error) {
	all, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return nil, fmt.Errorf("read tasks: %w", err)
	}
	return seq.Filter(all, func(t state.Task) bool { return svc.writesTo(t, v) && lifecycle.PhaseOf(t).Runs() }), nil
}

// setupFor returns the setup for the manifest of a vault.
func (svc *Service) setupFor(v *vaultpool.Vault) (vaultpool.Setup, error) {
	own, err := svc.Setup(v.PoolName())
	if err != nil {
		return vaultpool.Setup{}, err
	}
	if own.Settings, err = svc.Settings.Read(); err != nil {
		return vaultpool.Setup{}, err
	}
	return v.WithInherited(own), nil
}

// Setup returns what a recovery from a vault or a local pool needs to know. It omits all that changes with a run, so
// that it is rewritten only after a change of settings.
func (svc *Service) Setup(pool string) (vaultpool.Setup, error) {
	table, err := state.Read(svc.Store, shares.Read)
	if err != nil {
		return vaultpool.Setup{}, err
	}
	policies, err := state.Read(svc.Store, (*state.Tx).Policies)
	if err != nil {
		return vaultpool.Setup{}, fmt.Errorf("read policies: %w", err)
	}
	shareExists := map[string]bool{} // by archived task
	for _, t := range svc.Inventory.ReportOf(svc.Me).Tasks {
		shareExists[t.Name] = t.ShareExists && svc.Pools.Of(t.Pool, t.PoolName).There.Used // a purge gives the pool up
	}
	own := vaultpool.Setup{Policies: policies}
	for _, t := range table.Tasks {
		isIrrelevant := t.Phase == task.Archived && (t.Target != svc.Me || t.TargetPool != pool)
		if t.Recovering || isIrrelevant || !lifecycle.KindOf(t).OfShare() {
			continue
		}
		entry := svc.Inventory.Task(t).Of(table.Of(t))
		entry.Base = btrfs.UUID{}
		entry.CommittedAt = time.Time{}
		entry.AsOf = time.Time{}
		entry.Failing = false
		entry.ShareExists = shareExists[t.Name]
		own.Tasks = append(own.Tasks, entry)
	}
	return own, nil
}

// InheritedPolicies returns the policies that came with a vault and that no recovery has restored yet.
func (svc *Service) InheritedPolicies() []state.Policy {
	var all []state.Policy
	for _, v := range svc.Vaults.All() {
		for _, p := range v.State().Inherited.Policies {
			if !slices.ContainsFunc(all, func(other state.Policy) bool { return other.Name == p.Name }) {
				all = append(all, p)
			}
		}
	}
	return all
}

// InheritedGaps names the vaults that had unreadable snapshots when they were taken over, until NoteRecovery is called.
func (svc *Service) InheritedGaps() []model.Gap {
	var gaps []model.Gap
	for _, v := range svc.Vaults.All() {
		gaps = append(gaps, v.InheritedGaps()...)
	}
	return gaps
}

// NoteRecovery keeps later recoveries from restoring the inherited policies, and from reporting the gaps, again.
func (svc *Service) NoteRecovery() error {
	defer svc.Vaults.RequestAttention()
	for _, v := range svc.Vaults.All() {
		err := v.Update(func(s *vaultpool.State) {
			s.Inherited.Policies = nil
			s.Inherited.Unreadable = 0
			s.Inherited.Unsupported = 0
			s.Inherited.Foreign = 0
			s.Inherited.Absent = nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// InheritedSettings returns the channels and files that came with the vaults and that no recovery has restored yet.
func (svc *Service) InheritedSettings() (all carried.Settings) {
	for _, v := range svc.Vaults.All() {
		all = all.With(v.State().Inherited.Settings)
	}
	return all
}

// NoteRestoredSettings keeps later recoveries from restoring the inherited channels again, and with files the files too.
func (svc *Service) NoteRestoredSettings(files bool) error {
	defer svc.Vaults.RequestAttention()
	for _, v := range svc.Vaults.All() {
		err := v.Update(func(s *vaultpool.State) {
			s.Inherited.Settings.Channels = nil
			if files {
				s.Inherited.Settings = carried.Settings{}
			}
		})
		if err != nil {
			return err
		}
	}
	return nil
}
