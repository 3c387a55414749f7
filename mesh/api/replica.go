package api

import (
	"context"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs/receive"
	"btrmesh/internal/fail"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/holder"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/snapshots"
	"btrmesh/mesh/internal/verify"
)

// Replicas lists the replicas of this appliance, of another, or of all.
func (a *API) Replicas(ctx context.Context, req control.Where) ([]control.Replica, error) {
	return overMesh(ctx, a, req, holder.Replicas, a.localReplicas, func(*control.Replica, string, time.Time) {})
}

func (a *API) localReplicas(ctx context.Context) ([]control.Replica, error) {
	all, err := a.svc.Inventory.Replicas(ctx)
	inv := a.svc.Inventory.Current()
	list := []control.Replica{}
	for _, r := range all {
		list = append(list, a.svc.View.Replica(r, inv))
	}
	return list, err
}

// ReplicaSnapshots lists the snapshots of a replica, newest first. If req names a snapshot, it
// returns only that one.
func (a *API) ReplicaSnapshots(ctx context.Context, req control.SnapshotsRequest) ([]control.ReplicaSnapshot, error) {
	r, err := a.findReplica(ctx, req.Replica)
	if err != nil {
		return nil, err
	}
	held, err := a.copiesOf(ctx, r)
	if err != nil {
		return nil, err
	}
	if req.Snapshot != "" {
		one, err := a.findSnapshot(r, req.Snapshot)
		if err != nil {
			return nil, err
		}
		r.Snapshots = []receive.Received{one}
	}
	pool, leave, err := a.Engine.Pools.Writable(ctx, r.Pool.UUID, r.Pool.Name)
	if err != nil {
		return nil, err
	}
	defer leave()
	sizes, err := pool.Referenced()
	list := []control.ReplicaSnapshot{}
	for _, s := range slices.Backward(r.Snapshots) {
		one := control.ReplicaSnapshot{
			Name: s.Dir, TakenAt: s.Taken, CommittedAt: s.Received, Run: s.Run, KeptBy: held[s.Dir].KeptBy, Problem: held[s.Dir].Problem,
			Path: r.Path + "/" + s.Dir + "/data",
		}
		if bytes, known := sizes[s.ID]; known {
			one.ReferencedBytes = &bytes
		}
		list = append(list, one)
	}
	return list, err
}

// copiesOf returns the state of each snapshot, by name.
func (a *API) copiesOf(ctx context.Context, r inventory.Replica) (map[string]control.SnapshotCopy, error) {
	list, err := a.svc.Snapshots.List(ctx, snapshots.OfReplica(r))
	copies := map[string]control.SnapshotCopy{}
	for _, s := range list {
		copies[s.Name] = s.Copies[0]
	}
	return copies, err
}

// VerifyReplica checks that the snapshots of a replica are unmodified. With Deep it
// also compares the newest one with the source.
func (a *API) VerifyReplica(ctx context.Context, req control.VerifyReplica, send func(control.Operation) error) error {
	r, err := a.findReplica(ctx, req.Replica)
	switch {
	case err != nil:
		return err
	case req.Cancel:
		o := a.svc.Operations.Latest(r.Address)
		if !o.Running() {
			return fail.NotRunning("the verification of " + r.Address)
		}
		o.Cancel()
		return follow(ctx, o, send)
	case req.Deep:
		o, err := a.svc.Verify.Start(ctx, r, req.Restored)
		if err != nil {
			return err
		}
		return follow(ctx, o, send)
	}
	result := control.Operation{Kind: "verify", Subject: r.Address, StartedAt: a.Now(), EndedAt: a.Now()}
	if result.Verified, err = verify.Quick(r); err != nil {
		result.Error = control.AsError(err)
	}
	return send(result)
}

// RepairReplica replaces the damaged data of a replica with the source's.
func (a *API) RepairReplica(ctx context.Context, req control.RepairReplica, send func(control.Operation) error) error {
	r, err := a.findReplica(ctx, req.Replica)
	if err != nil {
		return err
	}
	o, err := a.svc.Verify.StartRepair(ctx, r)
	if err != nil {
		return err
	}
	return follow(ctx, o, send)
}

// DeleteReplica deletes a replica. It does not accept a prefix of the name.
func (a *API) DeleteReplica(ctx context.Context, req control.DeleteReplica) (control.DeletedReplica, error) {
	if req.Pool != "" {
		req.Replica = strings.TrimSuffix(req.Replica, ":"+req.Pool) + ":" + req.Pool
	}
	r, err := a.findReplica(ctx, req.Replica)
	if err != nil {
		return control.DeletedReplica{}, err
	}
	if !hasAddress(r, req.Replica) {
		return control.DeletedReplica{}, fail.ReplicaNotFound(req.Replica, r.Address)
	}
	return a.svc.Recovery.Delete(ctx, r, req.Dry)
}

// AcknowledgeReplica ends one alarm of a replica, or all of its mass-change warnings.
func (a *API) AcknowledgeReplica(ctx context.Context, req control.AcknowledgeReplica) (control.SnapshotChange, error) {
	r, err := a.findReplica(ctx, req.Replica)
	if err != nil {
		return control.SnapshotChange{}, err
	}
	if req.Snapshot != "" {
		return a.svc.Snapshots.Acknowledge(ctx, snapshots.OfReplica(r), req.Snapshot, req.Dry)
	}
	return a.svc.Snapshots.AcknowledgeMassChanges(ctx, snapshots.OfReplica(r), req.Dry)
}
