package inventory

import (
	"errors"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Usage is the stored state that refers to appliances and pools.
type Usage struct {
	Site     string // of this appliance
	Peers    []state.Peer
	Tasks    []state.Task // without the archived ones
	Replicas []state.Replica
	Grants   []state.Grant
}

// ReadUsage reads a Usage. One corrupt record must not hide the status of the others, so it returns the
// readable records beside any error.
func ReadUsage(tx *state.Tx) (Usage, error) {
	me, meErr := tx.Appliance()
	peers, peersErr := tx.Peers()
	tasks, tasksErr := tx.Tasks()
	replicas, replicasErr := tx.Replicas()
	grants, grantsErr := tx.Grants()
	tasks = slices.DeleteFunc(tasks, func(t state.Task) bool { return t.Phase == task.Archived })
	u := Usage{Site: me.Site, Peers: peers, Tasks: tasks, Replicas: replicas, Grants: grants}
	return u, errors.Join(meErr, peersErr, tasksErr, replicasErr, grantsErr)
}

// SharesIn returns the names of the shares that tasks send from a pool. A relayed replica is none.
func (u Usage) SharesIn(pool string) (names []string) {
	for _, t := range u.Tasks {
		if t.PoolName == pool && lifecycle.KindOf(t) != lifecycle.Relay {
			names = append(names, t.Share)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// SendsFrom reports whether a task sends a share or a replica from a pool.
func (u Usage) SendsFrom(pool string) bool {
	return slices.ContainsFunc(u.Tasks, func(t state.Task) bool { return t.PoolName == pool })
}

// SendsTo reports whether a task or a grant has a pool of this appliance, me, as its target.
func (u Usage) SendsTo(me certs.ID, pool string) bool {
	return slices.ContainsFunc(u.Tasks, func(t state.Task) bool { return t.Target == me && t.TargetPool == pool }) ||
		slices.ContainsFunc(u.Grants, func(g state.Grant) bool { return g.PoolName == pool })
}

// UsesPool reports whether a grant or an enabled task refers to a pool.
func (u Usage) UsesPool(id btrfs.UUID) bool {
	return slices.ContainsFunc(u.Grants, func(g state.Grant) bool { return g.Pool == id }) ||
		slices.ContainsFunc(u.Tasks, func(t state.Task) bool { return t.Enabled && t.Pool == id })
}
