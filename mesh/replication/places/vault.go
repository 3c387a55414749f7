package places

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"syscall"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/sendstream"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/state"
)

// vault is a vault of this appliance. Its replicas are listed with those in the local pools.
type vault struct{ local }

func (h vault) Fetch(ctx context.Context, order Order, use func(receive.Received) error) error {
	from := order.Replica.Copy
	v, err := h.Vaults.OfPool(from.PoolName)
	if err != nil {
		return err
	}
	stored, err := h.find(ctx, Selector{Pool: from.PoolName, Key: string(from.ID.Key), Source: h.Me})
	if err != nil {
		return h.Contact.Explainer(h.Me, state.Task{TargetPool: from.PoolName}).Explain(err)
	}
	return h.download(ctx, v, stored, order, use)
}

// download is Fetch for a replica in a vault. It continues at the checkpoint of an interrupted call.
func (svc *Service) download(
	ctx context.Context, v *vaultpool.Vault, stored inventory.Replica, order Order, use func(receive.Received) error,
) error {
	i := slices.IndexFunc(stored.Entries, func(e catalog.Entry) bool { return e.Origin == order.Origin })
	if i < 0 {
		return errors.Join(fail.SnapshotNotFound(order.Replica.Task.Name, order.Name, nil), ErrNoSnapshot)
	}
	wanted := stored.Entries[i]
	defer svc.Catalog.InUse.Acquire(wanted.Local)()
	download := vaultpool.Download{Snapshot: wanted.Local}
	if !operation.IsUnlimited(ctx) {
		download.Limits = append(v.RestoreLimits(wanted.Received), svc.Limits.Task(order.Replica.Task.Name))
	}
	spec := specFor(v, wanted.Received, order)
	begun, err := checkpointOf(ctx, order.Into, spec)
	if err != nil {
		return err
	}
	if base, own, found := svc.baseFor(ctx, stored, order, begun.Parent); found {
		defer svc.Catalog.InUse.Acquire(base.Local)()
		defer svc.Catalog.InUse.Acquire(own.UUID)()
		download.Base = base.Local
		spec.Parent = base.Origin
		spec.Own = []btrfs.Snapshot{own}
	}
	if begun.Parent == spec.Parent {
		spec.From = begun.At
	}
	got, err := v.Receive(ctx, download, order.Into, spec)
	if err != nil {
		return explainDownload(v, order, err)
	}
	temporary, _, err := order.Into.Find(ctx, spec.Source, spec.Share)
	if err != nil {
		return err
	}
	return useOnce(ctx, order.Into, temporary, got, use)
}

// specFor describes the temporary replica that receives a snapshot. Its source is no appliance, so it counts as no copy.
func specFor(v *vaultpool.Vault, wanted receive.Received, order Order) receive.Spec {
	spec := temporarySpec(wanted, order)
	spec.Snapshot = v.OriginInPool(wanted.UUID)
	spec.Source = "vault-" + v.View().UUID.String()
	if v.IsVisited() {
		spec.Source = inventory.VisitSource + v.View().UUID.String()
		spec.NoCheckpoints = true
	}
	spec.SourceName = "vault"
	if !v.State().Location.IsDirectory() { // downloads may be billed
		const maxRepeatedPart, minInterval = 10, 96 << 20
		spec.MaxUnsaved = max(order.Replica.Bytes/maxRepeatedPart, minInterval)
	}
	return spec
}

// temporarySpec describes the receipt of a whole snapshot, apart from its source.
func temporarySpec(wanted receive.Received, order Order) receive.Spec {
	spec := receive.Spec{Subject: wanted.Subject}
	spec.Parent = btrfs.UUID{}
	spec.Guarded = false
	if order.Progress != nil {
		var applied atomic.Int64
		spec.Progress = applied.Store
		order.Progress(applied.Load)
	}
	return spec
}

// checkpointOf returns the checkpoint that an interrupted download of a snapshot has left, or zero.
func checkpointOf(ctx context.Context, pool *pools.Pool, spec receive.Spec) (receive.Checkpoint, error) {
	all, err := pool.Checkpoints.Checkpoints(ctx, spec.Source, spec.Share)
	if err != nil {
		return receive.Checkpoint{}, err
	}
	for _, c := range all {
		if c.Snapshot == spec.Snapshot && c.CTransID == spec.CTransID {
			return c, nil
		}
	}
	return receive.Checkpoint{}, nil
}

// baseFor returns an intact, whole snapshot of a replica of which the destination pool has an unmodified original: the preferred
// one, or else the newest.
func (svc *Service) baseFor(
	ctx context.Context, r inventory.Replica, order Order, preferred btrfs.UUID,
) (base catalog.Entry, own btrfs.Snapshot, found bool) {
	if !order.Increment {
		return base, own, false
	}
	local, err := order.Into.Snapshots.Snapshots(ctx)
	if err != nil {
		svc.Log.Warn("local snapshots not listed; downloading the whole snapshot", "pool", order.Into.Name, "err", err)
	}
	isPreferred := func(e catalog.Entry) bool { return e.Origin == preferred }
	for _, e := range slices.Backward(slices.Concat(r.Entries, seq.Filter(r.Entries, isPreferred))) {
		i := slices.IndexFunc(local, func(snap btrfs.Snapshot) bool { return snap.Origin == e.Origin })
		if i < 0 || !e.IsIntact() || e.IsFiltered() || e.Origin == order.Origin {
			continue
		}
		if isUnmodified, err := order.Into.IsAsTaken(ctx, local[i]); err == nil && isUnmodified {
			return e, local[i], true
		}
	}
	return base, own, false
}

func explainDownload(v *vaultpool.Vault, order Order, err error) error {
	failed := problem.Errorf(problem.CodeRunFailed, "snapshot %s cannot be restored from vault %s: %s.",
		phrase.Snapshot(order.Name), v.Name(), err)
	switch {
	case errors.Is(err, vaultpool.ErrNoSnapshot):
		return errors.Join(failed, ErrNoSnapshot)
	case errors.Is(err, sendstream.ErrTooMuch), errors.Is(err, syscall.ENOSPC):
		return problem.Errorf(problem.CodeRunFailed, "pool %s has no room for snapshot %s of %s.",
			order.Into.Name, phrase.Snapshot(order.Name), order.Replica.ShareName()).Hint(hint.Space)
	case vaultpool.IsDamage(err):
		return errors.Join(failed, ErrUnreadable)
	case errors.As(err, new(*problem.Error)), errors.Is(err, context.Canceled):
		return fmt.Errorf("restore %s: %w", order.Name, err)
	}
	return failed
}

// reportFor returns the report that has the task of a replica. A vault knows the tasks of the appliance that it was
// taken over from.
func (svc *Service) reportFor(r inventory.Replica, sender certs.ID) inventory.Report {
	name, isVault := model.VaultOf(r.Pool.Name)
	v := svc.Vaults.Named(name)
	if !isVault || v == nil {
		return svc.Inventory.ReportOf(sender)
	}
	own := svc.Inventory.ReportOf(svc.Me)
	setup := v.WithInherited(vaultpool.Setup{Tasks: own.Tasks, Policies: own.Policies})
	return inventory.Report{Tasks: setup.Tasks, Policies: setup.Policies}
}
