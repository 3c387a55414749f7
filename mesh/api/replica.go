package api

import (
	"context"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/fail"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/commands/snapshots"
	"btrmesh/mesh/commands/verify"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/replication/places"
	"btrmesh/mesh/text/apiview"
	"btrmesh/mesh/text/say"
)

// Replicas lists the replicas of this appliance, of another, or of all.
func (a *API) Replicas(ctx context.Context, req control.Where) ([]control.Replica, error) {
	return overMesh(ctx, a, req, places.Replicas, a.localReplicas, func(*control.Replica, string, time.Time) {})
}

// listReplicas lists the local replicas, and notes the pools that cannot be read.
func (a *API) listReplicas(ctx context.Context) ([]inventory.Replica, error) {
	listing, err := a.svc.Inventory.List(ctx)
	return noteGaps(ctx, listing), err
}

func (a *API) localReplicas(ctx context.Context) ([]control.Replica, error) {
	all, err := a.listReplicas(ctx)
	tree := sharetree.Of(a.svc.Inventory.Current())
	list := []control.Replica{}
	for _, r := range all {
		list = append(list, a.svc.View.Replica(r, tree))
	}
	sharetree.MarkParts(list, func(row *control.Replica) (string, string, *string) {
		return row.Source + ":" + row.Pool, row.Share, &row.PartOf
	})
	return list, err
}

// Refusals returns the warnings about the copies that this appliance refuses.
func (a *API) Refusals() []apiview.Refusal { return a.svc.View.Refusals(a.svc.Inventory.Current()) }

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
		}
		if !r.Pool.IsVault() {
			one.Path = r.DataPath(s)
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
	if err != nil {
		return nil, err
	}
	copies := map[string]control.SnapshotCopy{}
	for _, s := range a.svc.View.Snapshots(list.Items) {
		copies[s.Name] = s.Copies[0]
	}
	return copies, nil
}

func (a *API) testSnapshot(ctx context.Context, r inventory.Replica, req control.VerifyReplica, send func(control.Operation) error) error {
	if !req.Restored || req.NoNested {
		return problem.Usage("a snapshot can be chosen only for the test of a restore, with its nested subvolumes.")
	}
	which, err := a.selectorOf(req.Snapshot)
	if err != nil {
		return err
	}
	o, err := a.svc.Verify.StartSnapshotTest(ctx, r, which, req.AllowMissing)
	if err != nil {
		return err
	}
	return follow(ctx, o, describeVerification, send)
}

// VerifyReplica checks that the snapshots of a replica and its nested replicas are unmodified. With Deep it
// also compares the newest ones with the source.
func (a *API) VerifyReplica(ctx context.Context, req control.VerifyReplica, send func(control.Operation) error) error {
	r, err := a.findReplica(ctx, req.Replica)
	switch {
	case err != nil:
		return err
	case req.Cancel:
		o := a.svc.Verify.Running(r)
		if o == nil {
			return fail.NotRunning("the verification of " + r.Address)
		}
		o.Cancel()
		return follow(ctx, o, describeVerification, send)
	case req.Snapshot != "":
		return a.testSnapshot(ctx, r, req, send)
	case req.Deep:
		o, err := a.svc.Verify.Start(ctx, r, req.Restored, verify.Scope(req.VerifyScope))
		if err != nil {
			return err
		}
		return follow(ctx, o, describeVerification, send)
	}
	result := control.Operation{Kind: "verify", Subject: r.Address, StartedAt: a.Now(), EndedAt: a.Now()}
	if checked, err := a.svc.Verify.Check(ctx, r, verify.Scope(req.VerifyScope)); err != nil {
		result.Error = problem.AsError(err)
	} else {
		result.Verified = apiview.Verification(*checked)
	}
	return send(result)
}

// RepairReplica replaces the damaged data of a replica and its nested replicas with the source's.
func (a *API) RepairReplica(ctx context.Context, req control.RepairReplica, send func(control.Operation) error) error {
	r, err := a.findReplica(ctx, req.Replica)
	if err != nil {
		return err
	}
	o, err := a.svc.Verify.StartRepair(ctx, r, verify.Scope(req.VerifyScope))
	if err != nil {
		return err
	}
	return follow(ctx, o, describeVerification, send)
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
	account, err := a.svc.Snapshots.Deleting(ctx, snapshots.Doomed{Subject: snapshots.OfReplica(r)})
	if err != nil {
		return control.DeletedReplica{}, err
	}
	loss, err := a.svc.Recovery.Delete(ctx, r, req.DryRun)
	if err != nil {
		return control.DeletedReplica{}, err
	}
	done := control.DeletedReplica{
		Replica: r.Name, Source: r.From, Pool: r.Pool.Name, Snapshots: int64(len(r.Snapshots)), TakenAt: r.Newest().Taken,
		LastCopy: loss.IsLastCopy, LeftOutElsewhere: loss.LeftOutElsewhere.String(),
	}
	done.History = a.svc.View.History(account)
	done.Plan = req.Would("delete %s with %s", r.Address, quantity.Count(done.Snapshots, "snapshot"))
	if req.DryRun && loss.IsLastCopy {
		done.Plan.Facts = []control.Fact{{Name: "warning", Text: "this may be the last copy: neither the share nor another copy was found"}}
	}
	if warning := say.OnlyBackupOfIgnored(done); req.DryRun && warning != "" {
		done.Plan.Facts = append(done.Plan.Facts, control.Fact{Name: "warning", Text: warning})
	}
	if req.DryRun {
		done.Plan.Facts = append(done.Plan.Facts, a.style().DeletedHistory(done.History)...)
	}
	return done, nil
}

// AcknowledgeReplica ends one alarm of a replica, or all of its mass-change warnings.
func (a *API) AcknowledgeReplica(ctx context.Context, req control.AcknowledgeReplica) (control.SnapshotChange, error) {
	a.awaitGuard(ctx)
	r, err := a.findReplica(ctx, req.Replica)
	if err != nil {
		return control.SnapshotChange{}, err
	}
	subject := snapshots.OfReplica(r)
	if req.Snapshot != "" {
		return a.acknowledge(ctx, subject, req.Snapshot, req.Dry)
	}
	change, err := a.svc.Snapshots.AcknowledgeAll(ctx, subject, model.MassChange, req.DryRun)
	if err != nil {
		return control.SnapshotChange{}, err
	}
	shown := a.svc.View.SnapshotChange(subject.Name, change)
	shown.Plan = req.Would("acknowledge %s of %s", quantity.Count(int64(len(change.Snapshots)), "mass change"), subject.Name)
	return shown, nil
}
