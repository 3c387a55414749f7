package api

import (
	"context"
	"slices"
	"sync/atomic"

	"btrmesh/btrfs/receive"
	"btrmesh/internal/hint"
	"btrmesh/mesh/commands/space"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/mesh/text/apiview"
)

// vaultSpaces describes what uses each available vault. With a share, it omits the other replicas.
func (a *API) vaultSpaces(share string) (list []control.PoolSpace) {
	for _, v := range a.svc.Vaults.All() {
		shown := onlyShare(a.vaultSpace(v), share)
		if v.View().Usable(false) && (share == "" || len(shown.Uses) > 0) {
			list = append(list, shown)
		}
	}
	return list
}

// onlyShare omits the replicas of other shares from a vault, unless share is empty.
func onlyShare(vault control.PoolSpace, share string) control.PoolSpace {
	if share != "" {
		named := sharetree.OfNames([]string{share})
		vault.Uses = slices.DeleteFunc(vault.Uses, func(use control.SpaceUse) bool { return !named.At(use.Name).IsCovered() })
	}
	return vault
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
	apiview.ArrangeUses(shown)
	return shown
}

// MeasureVault sends the progress of measuring a vault, and then its use.
func (a *API) MeasureVault(ctx context.Context, req control.MeasureVault, send func(control.VaultSpace) error) error {
	v, err := a.findVault(req.Vault)
	if err != nil {
		return err
	}
	share, notFound := a.spaceSubject(ctx, req.Share)
	estimate := onlyShare(a.vaultSpace(v), share)
	if len(estimate.Uses) == 0 && notFound != nil {
		return notFound
	}
	var progress atomic.Int64
	measure := func(ctx context.Context) ([]space.Holding, error) { return a.svc.Space.MeasureVault(ctx, v, &progress) }
	holdings, err := operation.Watch(ctx, measure, func() error {
		return send(control.VaultSpace{PoolSpace: estimate, MeasuredBytes: progress.Load()})
	})
	if err != nil {
		return err
	}
	return send(a.measuredVault(v, holdings, share))
}

// KnownVault returns the measured use of a vault if its snapshots have not changed since, and otherwise the estimate.
func (a *API) KnownVault(ctx context.Context, req control.MeasureVault) (control.VaultSpace, error) {
	v, err := a.findVault(req.Vault)
	if err != nil {
		return control.VaultSpace{}, err
	}
	share, _ := a.spaceSubject(ctx, req.Share) // an unknown share has no uses
	holdings, err := a.svc.Space.KnownVault(ctx, v)
	if len(holdings) == 0 {
		return control.VaultSpace{PoolSpace: onlyShare(a.vaultSpace(v), share)}, err
	}
	return a.measuredVault(v, holdings, share), nil
}

func (a *API) measuredVault(v *vaultpool.Vault, holdings []space.Holding, share string) control.VaultSpace {
	shown := a.vaultSpace(v)
	shown.OtherBytes = *shown.StoredBytes
	shown.Uses = []control.SpaceUse{}
	for _, h := range holdings {
		use := a.svc.View.SpaceUse(h)
		use.Name = h.Share
		for i := range use.Options {
			use.Options[i].Command = use.Options[i].Command.Then(hint.VaultPrune.For(v.Name()))
		}
		shown.OtherBytes -= min(use.UsedBytes, shown.OtherBytes)
		shown.Uses = append(shown.Uses, use)
	}
	apiview.ArrangeUses(shown)
	return control.VaultSpace{PoolSpace: onlyShare(shown, share), Measured: true}
}
