package api

import (
	"context"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/shell"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/placement"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
)

// withheldNotes returns notes about the system subvolumes and Rockstor replicas that policies leave out.
func (a *API) withheldNotes() (notes []control.Condition) {
	var system []placement.Skipped
	var names []string
	for _, s := range a.svc.Policies.Withheld() {
		if s.Reason == placement.RockstorReplica {
			notes = append(notes, rockstorReplicaNote(s.Share))
		}
		if s.Reason == placement.System {
			system = append(system, s)
			names = append(names, s.Share.Name)
		}
	}
	if len(system) > 0 {
		hint := shell.Command("btrmesh policy show %s  # lists them; protect takes one by its name", system[0].Policy)
		notes = append(notes, apiview.Condition("share.system", system[0].Share.PoolName, control.Note, []string{hint},
			"the subvolumes of the operating system are left out: %s.", btrfs.Some(names)))
	}
	return notes
}

func rockstorReplicaNote(s placement.Share) control.Condition {
	subject := s.PoolName + ":" + s.Name
	hint := shell.Command("sudo btrmesh protect %s  # if that replication has ended and you use the share", subject)
	return apiview.Condition("share.rockstor_replica", subject, control.Note, []string{hint},
		"%s is left out: %s.", s.Name, apiview.SkipReason(placement.RockstorReplica))
}

// keysWarnings warns if a task would put the keys into a readable copy.
func (a *API) keysWarnings(ctx context.Context, ends tasks.Ends, targetPool string, localOnly bool) []string {
	if localOnly || model.IsVault(targetPool) || ends.Pool == nil {
		return nil
	}
	pool, leave, err := a.Engine.Pools.Look(ctx, a.Engine.Pools.Of(ends.Pool.UUID, ends.Pool.Name))
	if err != nil { // the task cannot run either, and status warns once it can
		return nil
	}
	defer leave()
	if !a.svc.Warnings.Keys.AreIn(pool, ends.Share) {
		return nil
	}
	return []string{apiview.KeysWarning(ends.Share.Name)}
}

// namedKeysWarnings is like keysWarnings for the shares that a policy names.
func (a *API) namedKeysWarnings(ctx context.Context, p state.Policy) (warnings []string) {
	if a.svc.Warnings.Keys.IsEmpty() {
		return nil
	}
	for name, pool := range a.Engine.Pools.All(ctx) {
		listed, _ := pool.Shares.Shares(ctx) // a policy takes nothing from a pool that cannot be listed
		for _, s := range listed {
			share := placement.Share{Name: s.Name, PoolName: name, HasKeys: a.svc.Warnings.Keys.AreIn(pool, s)}
			if placement.Names(p, share) && placement.Selects(p, share) && placement.ExposesKeys(p, share) {
				warnings = append(warnings, apiview.KeysWarning(s.Name))
			}
		}
	}
	return warnings
}
