package places

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/files/browse"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/replication/vaultpool"
)

// Visit is a Holder for a vault or disk that this appliance only reads. It lists what a takeover would have found at the start of
// the visit. OfCopy and the inventory do not know its copies. Fetch keeps no checkpoint, and the next start deletes anything that a
// kill has left in a claimed pool.
type Visit struct {
	Name  string          // the name that the vault has here, or would get
	Owner string          // the name of the appliance that writes it; empty if that is unknown
	Setup vaultpool.Setup // the tasks and policies that a takeover would inherit

	Caveats vaultpool.Caveats

	svc      *Service
	pool     *pools.Pool
	vault    *vaultpool.Visit // nil for a disk
	gaps     []model.Gap
	replicas []inventory.Replica
}

var _ Holder = (*Visit)(nil)

// Visit opens a vault as [vaultpool.Set.Visit] does. The visit is valid until end is called.
func (svc *Service) Visit(ctx context.Context, req vaultpool.Request) (_ *Visit, end func(), err error) {
	v, err := svc.Vaults.Visit(ctx, req)
	if err != nil {
		return nil, nil, err
	}
	end = func() {
		if err := v.Close(); err != nil {
			svc.Log.Warn("cache of a visit not removed", "vault", v.Name(), "err", err)
		}
	}
	replicas, err := svc.Inventory.ListVisited(ctx, v.Pool(), v.View())
	if err != nil {
		end()
		return nil, nil, fmt.Errorf("list the replicas in %s: %w", req.Location, err)
	}
	return &Visit{
		Name: v.Name(), Owner: v.Owner, Caveats: v.Caveats(), Setup: v.WithInherited(vaultpool.Setup{}),
		svc: svc, pool: v.Pool(), vault: v, gaps: v.InheritedGaps(), replicas: replicas,
	}, end, nil
}

// Replicas implements Holder.
func (v *Visit) Replicas(context.Context) model.Listing[Replica] {
	listing := model.Listing[Replica]{Gaps: v.gaps}
	for _, r := range v.replicas {
		described := v.svc.describe(r, inventory.Report{Tasks: v.Setup.Tasks, Policies: v.Setup.Policies})
		described.Copy.Archived = described.Copy.Inherited && described.Task.IsGivenUp()
		listing.Items = append(listing.Items, described)
	}
	return listing
}

// Stored returns the replica of a copy that Replicas has listed.
func (v *Visit) Stored(c inventory.Copy) (inventory.Replica, bool) {
	i := slices.IndexFunc(v.replicas, func(r inventory.Replica) bool { return r.ID == c.ID })
	if i < 0 {
		return inventory.Replica{}, false
	}
	return v.replicas[i], true
}

// Snapshots implements Holder.
func (v *Visit) Snapshots(_ context.Context, r Replica) model.Listing[Snapshot] {
	stored, found := v.Stored(r.Copy)
	if !found {
		gap := model.Gap{Appliance: v.svc.Name(), Pool: v.pool.Name, Reason: browse.ErrNoReplica.Error()}
		return model.Listing[Snapshot]{Gaps: []model.Gap{gap}}
	}
	return model.Listing[Snapshot]{Items: SnapshotsOf(stored)}
}

// Size implements Holder.
func (v *Visit) Size(ctx context.Context, r Replica, origin btrfs.UUID) (int64, error) {
	stored, _ := v.Stored(r.Copy) // an unknown replica lacks the snapshot
	return sizeIn(ctx, v.pool, stored, origin)
}

// Fetch implements Holder.
func (v *Visit) Fetch(ctx context.Context, order Order, use func(receive.Received) error) error {
	stored, _ := v.Stored(order.Replica.Copy) // an unknown replica lacks the snapshot
	if v.vault == nil {
		return copyFromDisk(ctx, v.pool, stored, order, use)
	}
	return v.svc.download(ctx, v.vault.Vault, stored, order, use)
}

// Files returns the location from which single files of a copy can be read.
func (v *Visit) Files(c inventory.Copy) browse.Location {
	stored, found := v.Stored(c)
	if !found {
		return browse.Location{Appliance: v.svc.Name(), Pool: c.PoolName, Err: browse.ErrNoReplica}
	}
	if v.vault != nil {
		return browse.Location{Appliance: v.svc.Name(), Pool: c.PoolName, Store: v.vault.Files(stored.History())}
	}
	store := &browse.Local{Open: v.pool.OpenUUID, Acquire: v.svc.Catalog.InUse.Acquire}
	for _, s := range stored.History() {
		store.Add(browse.SnapshotOf(s), s.Local)
	}
	return browse.Location{Appliance: v.svc.Name(), Pool: c.PoolName, Store: store}
}
