package inventory

import (
	"context"
	"errors"
	"slices"
	"time"

	"btrmesh/btrfs/receive"
	"btrmesh/certs"
	"btrmesh/internal/model"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/pinfile"
	"btrmesh/mesh/pools"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Replica is a replica in a local pool.
type Replica struct {
	receive.Replica
	ID      ReplicaID // Source is zero if no sidecar can be read
	From    string    // the current name of the source
	Name    string    // SHARE@SOURCE
	Address string    // the shortest of Addresses that selects only this replica
	Pool    pools.View
	Record  state.Replica // facts that are not in the pool; zero if the state has none

	MassChange control.MassChange // the earliest that is not acknowledged
}

// Newest returns the snapshot that was committed last.
func (r Replica) Newest() receive.Received { return r.Snapshots[len(r.Snapshots)-1] }

// Addresses lists the ways to name r in a command, shortest first.
func (r Replica) Addresses() []string {
	byID := r.Share + "@" + r.ID.Source.Short()
	return []string{r.Name, r.Name + ":" + r.Pool.Name, byID, byID + ":" + r.Pool.Name}
}

// Route returns the route by which tasks reach r.
func (r Replica) Route() Route { return Route{r.ID.Source, r.ID.Holder, r.Pool.Name, r.ID.Key} }

// Settings returns the settings of the replica's task, as far as runs convey them.
func (r Replica) Settings() task.Settings {
	return task.Settings{
		EverySeconds: int64(r.Record.EverySeconds), KeepTarget: r.Record.Keep, VerifyEverySeconds: int64(r.Record.VerifyEverySeconds),
	}
}

// Replicas is like List, but notes the gaps with control.NoteSilence.
func (svc *Service) Replicas(ctx context.Context) ([]Replica, error) {
	listing, err := svc.List(ctx)
	for _, gap := range listing.Gaps {
		control.NoteSilence(ctx, control.Silence{Appliance: gap.Appliance, Pool: gap.Pool, Reason: gap.Reason})
	}
	return listing.Items, err
}

// List lists the replicas in the local pools.
func (svc *Service) List(ctx context.Context) (model.Listing[Replica], error) {
	stored, err := state.Read(svc.Store, (*state.Tx).Replicas)
	records := make(map[ReplicaID]state.Replica, len(stored))
	for _, r := range stored {
		records[ReplicaID{r.Source, svc.Me, r.Pool, ReplicaKey(r.Share)}] = r
	}
	var list []Replica
	gaps := svc.Pools.Each(ctx, func(p *pools.Pool) error {
		view := svc.Pools.Of(p.UUID, p.Name)
		found, err := p.Replicas.Replicas(ctx)
		pins, pinsErr := pinfile.Read(p, svc.Now())
		for _, onDisk := range found {
			r := Replica{Replica: onDisk, From: onDisk.Source, Pool: view, MassChange: massChange(onDisk, pins)}
			r.ID = ReplicaID{Holder: svc.Me, Pool: p.UUID, Key: ReplicaKey(r.Share)}
			if id, err := certs.ParseID(r.Source); err == nil {
				r.ID.Source, r.From = id, svc.Peers.NameOf(id)
			}
			r.Name, r.Record = r.Share+"@"+r.From, records[r.ID]
			list = append(list, r)
		}
		return errors.Join(err, pinsErr)
	})
	for i := range gaps {
		gaps[i].Appliance = svc.Name()
	}
	assignAddresses(list)
	return model.Listing[Replica]{Items: list, Gaps: gaps}, err
}

func massChange(r receive.Replica, pins []pinfile.Pin) control.MassChange {
	for _, pin := range pins {
		if !pin.Alarm {
			continue
		}
		if i := slices.IndexFunc(r.Snapshots, func(s receive.Received) bool { return s.UUID == pin.Snapshot }); i >= 0 {
			return control.MassChange{Snapshot: r.Snapshots[i].Dir, Files: pin.Files, Lost: pin.Lost, PinnedUntil: pin.Until}
		}
	}
	return control.MassChange{}
}

func assignAddresses(list []Replica) {
	uses := map[string]int{}
	for _, r := range list {
		for _, address := range r.Addresses() {
			uses[address]++
		}
	}
	for i, r := range list {
		for _, address := range r.Addresses() {
			list[i].Address = address
			if uses[address] == 1 {
				break
			}
		}
	}
}

// Describe returns the entry for r in a report made at the given time.
func (svc *Service) Describe(r Replica, at time.Time) Copy {
	newest := r.Newest()
	taken := svc.Peers.ByOurClock(r.ID.Source, newest.Taken)
	c := Copy{
		ID: r.ID, Address: r.Address, PoolName: r.Pool.Name, Share: newest.ShareUUID, Snapshot: newest.Snapshot,
		TakenAt: taken, AsOf: taken, VerifiedAt: r.Record.VerifiedAt, ObservedAt: at,
		Inherited:     newest.Source != "" && newest.Source != r.Source,
		SourceDamaged: !newest.ShareUUID.IsZero() && r.Record.DamagedSource == newest.ShareUUID, Settings: r.Settings(),
		MassChange: r.MassChange, Repairable: r.Record.Repairable,
	}
	for i := range r.Snapshots {
		s := &r.Snapshots[i]
		damaged := r.Record.MayBeDamaged(s.Received)
		if damaged && !slices.Contains(c.DamagedShares, s.ShareUUID) {
			c.DamagedShares = append(c.DamagedShares, s.ShareUUID)
		}
		if s.ShareUUID != c.Share && s.Problem == "" && !damaged && !slices.Contains(c.EarlierShares, s.ShareUUID) {
			c.EarlierShares = append(c.EarlierShares, s.ShareUUID)
		}
	}
	if r.Record.Snapshot == newest.Snapshot {
		c.AsOf = svc.Fresh.Replica(r.Record)
	}
	switch {
	case r.Promoted != nil:
		c.State, c.Promotion = Promoted, Promotion{Subvolume: r.Promoted.UUID, Name: r.Promoted.Share}
	case newest.Modified:
		c.State = Modified
	case newest.Problem != "" || r.Record.MayBeDamaged(newest.Received):
		c.State = Damaged
	default:
		c.State = Intact
	}
	return c
}
