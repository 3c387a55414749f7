// Package services assembles the services that the API calls.
package services

import (
	"context"

	"btrmesh/btrfs"
	"btrmesh/mesh/internal/doctor"
	"btrmesh/mesh/internal/env"
	"btrmesh/mesh/internal/files"
	"btrmesh/mesh/internal/guard"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/monitor"
	"btrmesh/mesh/internal/operation"
	"btrmesh/mesh/internal/policy"
	"btrmesh/mesh/internal/recovery"
	"btrmesh/mesh/internal/roster"
	"btrmesh/mesh/internal/snapshots"
	"btrmesh/mesh/internal/storage"
	"btrmesh/mesh/internal/target"
	"btrmesh/mesh/internal/tasks"
	"btrmesh/mesh/internal/verify"
	"btrmesh/mesh/internal/view"
	"btrmesh/mesh/pools"
	"btrmesh/mesh/runs"
	"btrmesh/state"
)

// Set is the services behind the API of one appliance.
type Set struct {
	*env.Env
	Inventory  *inventory.Service
	Operations *operation.Set
	View       *view.Service
	Guard      *guard.Service
	Monitor    *monitor.Service
	Snapshots  *snapshots.Service
	Tasks      *tasks.Service
	Policies   *policy.Service
	Verify     *verify.Service
	Recovery   *recovery.Service
	Files      *files.Service
	Doctor     *doctor.Service
	Roster     *roster.Service
	Storage    *storage.Service
}

// Sender is what the services need of the sending side.
type Sender struct {
	Preview     func(context.Context, state.Task) (runs.Preview, error)
	MayTakeBack func(context.Context, state.Task) error
	Capture     func(context.Context, *pools.Pool, state.Task) (btrfs.Snapshot, error)
}

// New connects the services. It does no I/O.
func New(e *env.Env, sender Sender, c monitor.Config) *Set {
	s := &Set{Env: e, Inventory: inventory.New(e), Operations: operation.NewSet(e.Now)}
	s.View = &view.Service{Env: e, Inventory: s.Inventory}
	s.Guard = &guard.Service{Env: e, Inventory: s.Inventory}
	s.Monitor = monitor.New(s.View, s.Guard, c)
	s.Snapshots = &snapshots.Service{Env: e, Inventory: s.Inventory, Capture: sender.Capture}
	s.Tasks = &tasks.Service{
		Env: e, Inventory: s.Inventory, View: s.View, Snapshots: s.Snapshots, Preview: sender.Preview, MayTakeBack: sender.MayTakeBack,
	}
	s.Policies = &policy.Service{Env: e, Inventory: s.Inventory, Tasks: s.Tasks}
	s.Verify = &verify.Service{Env: e, Inventory: s.Inventory, Operations: s.Operations, Gate: new(target.Gate)}
	s.Recovery = &recovery.Service{Env: e, Inventory: s.Inventory, Operations: s.Operations, Tasks: s.Tasks, Expected: new(target.Expected)}
	s.Files = &files.Service{Env: e, Inventory: s.Inventory}
	s.Doctor = &doctor.Service{Env: e, View: s.View}
	s.Roster = &roster.Service{Env: e, View: s.View}
	s.Storage = &storage.Service{Env: e, Inventory: s.Inventory}
	return s
}
