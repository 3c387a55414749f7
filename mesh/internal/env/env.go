// Package env gives the services of an appliance access to its identity, state, pools and peers.
package env

import (
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	membership "btrmesh/mesh/member"
	"btrmesh/mesh/peers"
	"btrmesh/mesh/pools"
	"btrmesh/mesh/runs"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/stream"
)

// Env is safe for concurrent use once its fields are set.
type Env struct {
	Me            certs.ID
	Name          func() string
	SetName       func(string)
	Build         string // version of the program
	Started       time.Time
	StreamVersion uint32 // newest send stream of this kernel

	Store   *state.Store
	Pools   *pools.Set
	Runs    *runs.Set
	Steps   *runs.Steps
	Fresh   *runs.Fresh
	Limits  *runs.Limits
	Members *membership.Registry
	Peers   *peers.Set
	Net     *stream.Endpoint
	Log     *slog.Logger

	WakeUp func()                // makes the scheduler plan again
	Now    func() time.Time      // the wall clock, for times that users read
	Zone   func() *time.Location // the time zone of task windows

	InUse InUse

	// Placing is set while policies add tasks. Their first runs wait for it to be cleared, so that all
	// targets and nested subvolumes of a share start from one snapshot.
	Placing atomic.Bool

	readers atomic.Uint64 // numbers the holds of HoldForReading
}

// Usage is the stored state that refers to appliances and pools.
type Usage struct {
	Peers    []state.Peer
	Tasks    []state.Task
	Replicas []state.Replica
	Grants   []state.Grant
}

// ReadUsage reads a Usage. It returns the readable records beside any error.
func ReadUsage(tx *state.Tx) (u Usage, err error) {
	var errs [4]error
	u.Peers, errs[0] = tx.Peers()
	u.Tasks, errs[1] = tx.Tasks()
	u.Tasks = slices.DeleteFunc(u.Tasks, func(t state.Task) bool { return t.Phase == task.Archived })
	u.Replicas, errs[2] = tx.Replicas()
	u.Grants, errs[3] = tx.Grants()
	return u, errors.Join(errs[:]...)
}

// UsesPool reports whether a grant or an enabled task refers to a pool.
func (u Usage) UsesPool(id btrfs.UUID) bool {
	return slices.ContainsFunc(u.Grants, func(g state.Grant) bool { return g.Pool == id }) ||
		slices.ContainsFunc(u.Tasks, func(t state.Task) bool { return t.Enabled && t.Pool == id })
}

// Change runs fn in a write transaction, which is rolled back if dry is set.
func (e *Env) Change(dry bool, fn func(*state.Tx) error) error {
	rollBack := errors.New("dry run")
	err := e.Store.Update(func(tx *state.Tx) error {
		if err := fn(tx); err != nil || !dry {
			return err
		}
		return rollBack
	})
	if errors.Is(err, rollBack) {
		return nil
	}
	return err
}

// ServiceOn reports whether the replication service is switched on.
func (e *Env) ServiceOn() (bool, error) {
	me, err := state.Read(e.Store, (*state.Tx).Appliance)
	return !me.ServiceOff, err
}

// OpenRuns lists the runs that are neither running nor recorded as finished. An empty task
// selects all tasks.
func (e *Env) OpenRuns(side state.Side, task string) ([]state.Run, error) {
	var open []state.Run
	err := e.Store.View(func(tx *state.Tx) error {
		all, err := tx.OpenRuns()
		for _, r := range all {
			if _, running := e.Runs.Live(r); !running && r.Side == side && (task == "" || r.Task == task) {
				open = append(open, r)
			}
		}
		return err
	})
	return open, err
}
