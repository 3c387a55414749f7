package vaultpool

import (
	"cmp"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/facts/carried"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
)

// Setup is the configuration of an appliance, as far as a recovery from a vault restores it.
type Setup struct {
	Tasks    []inventory.Task `json:"tasks,omitempty"`
	Policies []state.Policy   `json:"policies,omitempty"`

	Settings carried.Settings `json:"settings,omitzero"` // it has secrets, so it is zero for a backup disk
}

// movedTo returns s for the successor of its appliance. renamed has the new names of that appliance's pools, by their old ones.
func (s Setup) movedTo(lost, successor certs.ID, renamed map[string]string) Setup {
	move := func(appliance *certs.ID, pool *string) {
		if *appliance == lost {
			*appliance = successor
			*pool = cmp.Or(renamed[*pool], *pool)
		}
	}
	moved := Setup{Tasks: slices.Clone(s.Tasks), Policies: slices.Clone(s.Policies), Settings: s.Settings}
	for i := range moved.Tasks {
		move(&moved.Tasks[i].Target, &moved.Tasks[i].TargetPool)
	}
	for i := range moved.Policies {
		targets := slices.Clone(moved.Policies[i].Targets)
		for n := range targets {
			move(&targets[n].Appliance, &targets[n].Pool)
		}
		moved.Policies[i].Targets = targets
	}
	return moved
}

// Inherited returns s for the successor of its appliance, which knows the pool oldPool as newPool.
func (s Setup) Inherited(lost, successor certs.ID, oldPool, newPool string) Setup {
	return s.movedTo(lost, successor, map[string]string{oldPool: newPool})
}

// WithInherited completes the setup of this appliance with what it has inherited with the vault and has not recovered yet.
func (v *Vault) WithInherited(own Setup) Setup {
	inherited := v.State().Inherited
	all := Setup{Tasks: slices.Clone(own.Tasks), Policies: slices.Clone(own.Policies), Settings: own.Settings.With(inherited.Settings)}
	writesHere := func(t inventory.Task) bool { return t.Target == v.set.Me && t.TargetPool == v.PoolName() }
	continued := map[inventory.ReplicaKey]bool{}
	for _, t := range own.Tasks {
		continued[t.Key] = continued[t.Key] || writesHere(t)
	}
	waiting := map[inventory.ShareID]bool{}
	for _, t := range inherited.Tasks {
		if writesHere(t) && !continued[t.Key] {
			_, hasReplica := v.Replica(string(t.Key))
			waiting[t.Share] = waiting[t.Share] || hasReplica
		}
	}
	for _, t := range inherited.Tasks {
		if waiting[t.Share] {
			all.Tasks = append(all.Tasks, t)
		}
	}
	for _, p := range inherited.Policies {
		i := slices.IndexFunc(all.Policies, func(other state.Policy) bool { return other.Name == p.Name })
		if i < 0 {
			all.Policies = append(all.Policies, p)
		}
	}
	return all
}

// InheritedTasks returns the tasks of the former writer of a vault, by the name of its pool.
func (s *Set) InheritedTasks(pool string) []inventory.Task {
	name, isVault := model.VaultOf(pool)
	if v := s.Named(name); isVault && v != nil {
		return v.State().Inherited.Tasks
	}
	return nil
}

// InheritedGaps reports the snapshots of the former writer that could not be read, and those of other programs if
// the vault has nothing else.
func (v *Vault) InheritedGaps() (gaps []model.Gap) {
	add := func(count int, why string) {
		if count > 0 {
			reason := quantity.Count(int64(count), "snapshot") + why
			gaps = append(gaps, model.Gap{Appliance: v.set.Name(), Pool: v.PoolName(), Reason: reason, Partial: true})
		}
	}
	inherited := v.State().Inherited
	add(inherited.Unreadable, " in it cannot be read because of damage")
	add(inherited.Unsupported, " in it cannot be read, perhaps because a later release wrote them")
	if len(v.Replicas()) == 0 {
		add(inherited.Foreign, " in it came from another program; use restic restore")
	}
	return gaps
}
