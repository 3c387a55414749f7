package api

import (
	"context"
	"strings"
	"time"

	"btrmesh/internal/fail"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/commands/snapshots"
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

// LocateSnapshot returns the directory of a snapshot of a replica.
func (a *API) LocateSnapshot(ctx context.Context, req control.LocateSnapshot) (control.SnapshotPath, error) {
	r, err := a.findReplica(ctx, req.Replica)
	if err != nil {
		return control.SnapshotPath{}, err
	}
	if err := requireBtrfs(r.Pool.Name); err != nil {
		return control.SnapshotPath{}, err
	}
	s, err := a.findSnapshot(r, req.Snapshot)
	if err != nil {
		return control.SnapshotPath{}, err
	}
	return control.SnapshotPath{Snapshot: s.Dir, Path: r.DataPath(s)}, nil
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
		LastCopy: loss.IsLastCopy, LeftOutElsewhere: loss.LeftOutElsewhere.String(), HasDeletedFiles: loss.HasDeletedFiles,
	}
	done.History = a.svc.View.History(account)
	done.Plan = req.Would("delete %s with %s", phrase.Replica(r.Address), say.ReplicaContents(done, "snapshot"))
	if req.DryRun && loss.IsLastCopy {
		done.Plan.Facts = []control.Fact{{Name: "warning", Text: "this may be the last copy: neither the share nor another copy was found"}}
	}
	if warning := say.OnlyBackupOfIgnored(done); req.DryRun && warning != "" {
		done.Plan.Facts = append(done.Plan.Facts, control.Fact{Name: "warning", Text: phrase.Of(warning)})
	}
	if req.DryRun {
		done.Plan.Facts = append(done.Plan.Facts, a.style().DeletedHistory(done.History)...)
	}
	return done, nil
}
