package vaultpool

import (
	"cmp"
	"errors"

	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/files/browse"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
)

// Backup presents the visit to a program that has no database, apart from InheritedGaps. Closing the result ends the visit.
func (v *Visit) Backup() *browse.Backup {
	clock := model.Clock{Now: v.set.Now()}
	records := catalog.New(catalog.Deps{Log: v.set.Log, Clock: func() model.Clock { return clock }})
	describe, pinsErr := records.In(v.Pool()).Describer()
	history := func(r receive.Replica) []model.Snapshot { return catalog.Snapshots(describe(r, state.Replica{})) }

	b := &browse.Backup{Kind: browse.InVault, Location: string(v.State().Location), Replicas: v.Replicas(), Close: v.Close}
	tasks := v.State().Inherited.Tasks
	for _, r := range b.Replicas {
		writer := inventory.WriterAmong(tasks, inventory.Route{Target: v.set.Me, Pool: v.PoolName(), Key: inventory.ReplicaKey(r.Share)})
		name := cmp.Or(writer.ShareName, r.Snapshots[len(r.Snapshots)-1].SetPath, r.Share)
		b.Claims = append(b.Claims, browse.NameClaim{Source: r.Source, Key: r.Share, Name: name, Ended: writer.IsGivenUp()})
	}
	b.Store = func(r receive.Replica) browse.Store { return v.WithBins(r.Share, v.Files(history(r))) }
	b.Alarms = func(r receive.Replica) ([]model.Alarm, error) {
		if v.Owner == "" {
			return nil, errors.New("the vault's list of pins is missing")
		}
		return model.Alarms(history(r)), pinsErr
	}
	return b
}
