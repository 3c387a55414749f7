package tasks

import (
	"context"
	"errors"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/health"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/lifecycle"
	"btrmesh/mesh/internal/retention"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/peers"
	"btrmesh/mesh/pools"
	"btrmesh/mesh/runs"
	"btrmesh/state"
)

// release disables a task and deletes its local snapshots, unless they may be
// the last copy of a share. It deletes all of them or none.
func (svc *Service) release(ctx context.Context, t state.Task, dry control.Dry) (control.TaskChange, error) {
	pool, leave, err := svc.Pools.Writable(ctx, t.Pool, t.PoolName)
	if err != nil {
		return control.TaskChange{}, err
	}
	defer leave()
	all, err := pool.Snapshots.Snapshots(ctx)
	if err != nil {
		return control.TaskChange{}, err
	}
	held := seq.Filter(all, func(s btrfs.Snapshot) bool { return s.HeldBy(t.Name) })
	if err := svc.checkRelease(ctx, pool, t, held); err != nil {
		return control.TaskChange{}, err
	}
	change, err := svc.setEnabled(t.Name, dry, "disable", lifecycle.Disable)
	if err != nil {
		return change, err
	}
	if dry.DryRun {
		for _, snap := range seq.Filter(held, func(s btrfs.Snapshot) bool { return retention.HeldOnlyBy(s, t.Name) }) {
			change.Plan.Actions = append(change.Plan.Actions,
				control.Action{Do: control.ActionDelete, Kind: "snapshot", Subject: snap.Name})
		}
		return change, nil
	}
	for _, snap := range held {
		err = errors.Join(err, retention.Release(ctx, svc.Catalog, pool, health.Release, snap, t.Name))
	}
	change.Released = new(int64(len(held)))
	return change, errors.Join(err, svc.Store.Update(func(tx *state.Tx) error {
		return tx.ChangeTask(t.Name, func(t *state.Task) { t.Base = btrfs.UUID{} })
	}))
}

func (svc *Service) checkRelease(ctx context.Context, pool *pools.Pool, t state.Task, held []btrfs.Snapshot) error {
	asked := time.Now()
	svc.Inventory.Expire()
	inv, err := svc.Inventory.Refresh(ctx, peers.AskTimeout)
	if err != nil {
		return err
	}
	if _, running := svc.Runs.Get(runs.Key{Side: state.Send, Task: t.Name}); running {
		return control.Usage("%s is running and needs its snapshots.", t.Name).Hint(shell.Command("sudo btrmesh task cancel %s", t.Name))
	}
	shares, err := pool.Shares.Shares(ctx)
	if err != nil {
		return err
	}
	protections, err := retention.ReadProtections(ctx, svc.Catalog, pool)
	if err != nil {
		return err
	}
	replica, _ := inv.Copy(svc.Inventory.Task(t).Route())
	facts := make([]health.Snapshot, len(held))
	for i, snap := range held {
		share := snap.ShareUUID
		copyOfReceived := snap.Origin != snap.UUID
		if copyOfReceived || share == t.Lineage {
			share = t.ShareUUID
		}
		live := slices.ContainsFunc(shares, func(s btrfs.Share) bool { return s.UUID == share || s.MadeFrom == snap.UUID })
		// The snapshots of an earlier subvolume stay in the replica when the task moves on.
		archived := slices.Contains(replica.EarlierShares, share) && !replica.ObservedAt.Before(asked)
		copied := archived || health.ConfirmedElsewhere(inv, share, inventory.ReplicaID{}, asked)
		facts[i] = health.Snapshot{
			Share: share, Selected: true, Unusable: !snap.ReadOnly, Protected: protections.Of(snap.UUID, snap.ID),
			Redundant: live || (copied && !retention.InBacklog(snap, t.Name)),
		}
	}
	for i, ruling := range slices.Backward(health.CheckDelete(health.Release, facts)) {
		if ruling.Delete {
			continue
		}
		if ruling.Objection != health.LastCopy {
			return retention.Refusal(t.Name, held[i].Name, ruling.Objection)
		}
		as := t.Share
		if slices.ContainsFunc(shares, func(s btrfs.Share) bool { return s.Name == as }) {
			as += "-restored"
		}
		return control.Usage("%s is gone, and the snapshots of %s may be its only copy.", t.Share, t.Name).
			Fact("no appliance confirmed an intact copy just now").
			Hint(shell.Command("sudo btrmesh task restore %s --snapshot %s --as %s", t.Name, held[i].Name, as))
	}
	return nil
}
