package api

import (
	"cmp"
	"slices"

	"btrmesh/btrfs/receive"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/commands/space"
	"btrmesh/mesh/internal/facts/sharetree"
	"btrmesh/mesh/internal/replication/vaultpool"
	"btrmesh/mesh/internal/text/apiview"
)

// vaultSpaces describes what uses each available vault. With a share, it omits the other replicas.
func (a *API) vaultSpaces(share string) (list []control.PoolSpace) {
	for _, v := range a.svc.Vaults.All() {
		shown := a.vaultSpace(v)
		if share != "" {
			named := sharetree.OfNames([]string{share})
			shown.Uses = slices.DeleteFunc(shown.Uses, func(use control.SpaceUse) bool { return !named.At(use.Name).IsCovered() })
		}
		if v.View().Usable(false) && (share == "" || len(shown.Uses) > 0) {
			list = append(list, shown)
		}
	}
	return list
}

// vaultSpace divides the stored bytes among the replicas in proportion to the data that each has added, because
// they share blobs and packs.
func (a *API) vaultSpace(v *vaultpool.Vault) control.PoolSpace {
	status := v.Status()
	shown := control.PoolSpace{
		Appliance: a.Name(), Self: true, Pool: v.PoolName(), SizeBytes: status.Space.Total, FreeBytes: status.Space.Free,
		StoredBytes: &status.StoredBytes, Trend: string(space.TrendUnknown), Uses: []control.SpaceUse{},
	}
	replicas := v.Replicas()
	weight := func(r receive.Replica) float64 {
		var added int64
		for _, s := range r.Snapshots {
			added = max(added, s.TotalBytes)
		}
		return float64(max(min(r.Usage(), added), 1)) // the usage includes holes and duplicates
	}
	var total float64
	for _, r := range replicas {
		total += weight(r)
	}
	for _, r := range replicas {
		shown.Uses = append(shown.Uses, control.SpaceUse{
			Name: r.Share, Kind: control.UseReplica, Snapshots: int64(len(r.Snapshots)),
			UsedBytes: int64(float64(status.StoredBytes) * weight(r) / total), HeldBy: []control.SpaceHold{}, Options: []control.SpaceOption{},
		})
	}
	apiview.MarkUses(shown)
	slices.SortStableFunc(shown.Uses, func(a, b control.SpaceUse) int { return cmp.Compare(b.UsedBytes, a.UsedBytes) })
	return shown
}
