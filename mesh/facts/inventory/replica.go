package inventory

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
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
	Label   model.Label
	Thinned model.Thinned

	Entries    []catalog.Entry // corresponds to Snapshots
	Alarms     []model.Alarm
	MassChange MassChange
	catalog.Answers
}

// Newest returns the snapshot that was committed last.
func (r Replica) Newest() receive.Received { return r.Snapshots[len(r.Snapshots)-1] }

// IsUnverified reports whether the newest snapshot has data from another tool's copy that no verification has read.
func (r Replica) IsUnverified() bool {
	foreign := r.Newest().Foreign
	return !foreign.IsZero() && foreign != r.Record.VerifiedForeign && r.Promoted == nil
}

// ShareName returns the present name of the share, as of the last run.
func (r Replica) ShareName() string { return cmp.Or(r.Label.Name, r.Newest().SetPath, r.Share) }

// History returns the snapshots, oldest first. It corresponds to Snapshots.
func (r Replica) History() []model.Snapshot { return catalog.Snapshots(r.Entries) }

// NewestEntry is like Newest, with all that is known about the snapshot.
func (r Replica) NewestEntry() catalog.Entry { return r.Entries[len(r.Entries)-1] }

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
		EverySeconds: int64(r.Record.EverySeconds), KeepTarget: r.Label.Keep, VerifyEverySeconds: int64(r.Record.VerifyEverySeconds),
	}
}

// List lists the replicas in the local pools and in the vaults.
func (svc *Service) List(ctx context.Context) (model.Listing[Replica], error) {
	stored, err := state.Read(svc.Store, (*state.Tx).Replicas)
	records := make(map[ReplicaID]state.Replica, len(stored))
	for _, r := range stored {
		records[ReplicaID{r.Source, svc.Me, r.Pool, ReplicaKey(r.Share)}] = r
	}
	var list []Replica
	gaps := svc.Pools.EachOf(ctx, svc.Pools.Places(), func(p *pools.Pool) error {
		view := svc.Pools.Of(p.UUID, p.Name)
		describe, pinsErr := svc.Catalog.In(p).Describer()
		found, unreadable := p.Replicas.Replicas(ctx) // the others are still listed
		before := len(list)
		for _, onDisk := range found {
			if IsFromVisit(onDisk) {
				continue
			}
			r := svc.replicaOf(svc.Catalog.In(p), p, view, onDisk, describe, func(id ReplicaID) state.Replica { return records[id] })
			list = append(list, r)
		}
		if err := p.Abandoned(); err != nil { // unread marks would pass for damage
			list = list[:before]
			return err
		}
		return errors.Join(unreadable, pinsErr)
	})
	for i := range gaps {
		gaps[i].Appliance = svc.Name()
	}
	assignAddresses(list)
	return model.Listing[Replica]{Items: list, Gaps: gaps}, err
}

func (svc *Service) replicaOf(
	records *catalog.Pool, p *pools.Pool, view pools.View, onDisk receive.Replica,
	describe func(receive.Replica, state.Replica) []catalog.Entry, recordOf func(ReplicaID) state.Replica,
) Replica {
	r := Replica{Replica: onDisk, From: onDisk.Source, Pool: view}
	r.ID = ReplicaID{Holder: svc.Me, Pool: p.UUID, Key: ReplicaKey(r.Share)}
	if id, err := certs.ParseID(r.Source); err == nil {
		r.ID.Source = id
		r.From = svc.Peers.NameOf(id)
	}
	r.Name = r.Share + "@" + r.From
	r.Record = recordOf(r.ID)
	r.Label, _ = records.Label(onDisk, r.Record) // Describer reports the error
	if r.Label.Keep == "" && view.IsVault() {
		r.Label = WriterAmong(svc.InheritedTasks(view.Name), r.Route()).Label()
	}
	r.Thinned, _ = records.Thinned(onDisk) // likewise
	r.Entries = describe(onDisk, r.Record)
	r.Alarms = alarmsOf(records, r)
	r.MassChange = firstMassChange(r.Alarms)
	r.Answers, _ = records.Answers(onDisk) // Describer reports the error
	return r
}

// alarmsOf returns the alarms of a replica. A promoted one receives no snapshot that could show a rollback, so the
// record of its share tells whether a mass change was reversed.
func alarmsOf(records *catalog.Pool, r Replica) []model.Alarm {
	history := r.History()
	alarms := model.Alarms(history)
	if r.Promoted == nil || len(alarms) == 0 {
		return alarms
	}
	share := r.Promoted.UUID
	reversions, _ := records.Reversions() // Describer reports the error
	last, _ := reversions.Last(share)
	if _, isPending := reversions.Pending(share); isPending {
		return alarms
	}
	for i, a := range alarms {
		pinned := slices.IndexFunc(history, func(s model.Snapshot) bool { return s.Name == a.Snapshot })
		if a.Kind == model.MassChange && pinned+1 < len(history) {
			alarms[i].Reversed = a.Reversed || last.Rollback.ReversesChange(share, history[pinned], history[pinned+1], history)
		}
	}
	return alarms
}

// ListInPools is like List without the vaults, which hold no replica of another appliance.
func (svc *Service) ListInPools(ctx context.Context) (model.Listing[Replica], error) {
	all, err := svc.List(ctx) // the addresses depend on all replicas
	all.Items = slices.DeleteFunc(all.Items, func(r Replica) bool { return r.Pool.IsVault() })
	all.Gaps = slices.DeleteFunc(all.Gaps, func(gap model.Gap) bool { return model.IsVault(gap.Pool) })
	return all, err
}

// Find is like List for the replica at the end of a route. The result may have other replicas too.
func (svc *Service) Find(ctx context.Context, route Route) (model.Listing[Replica], error) {
	var list []Replica
	var recordErr error
	recordOf := func(id ReplicaID) (record state.Replica) {
		recordErr = svc.Store.View(func(tx *state.Tx) (err error) {
			record, _, err = tx.Replica(id.Source, id.Pool, string(id.Key))
			return err
		})
		return record
	}
	gaps := svc.Pools.EachOf(ctx, svc.Pools.Places(), func(p *pools.Pool) error {
		if p.Name != route.Pool {
			return nil
		}
		describe, pinsErr := svc.Catalog.In(p).Describer()
		onDisk, found, err := p.Replicas.Find(ctx, route.Source.String(), string(route.Key))
		if found {
			list = append(list, svc.replicaOf(svc.Catalog.In(p), p, svc.Pools.Of(p.UUID, p.Name), onDisk, describe, recordOf))
		}
		if err := p.Abandoned(); err != nil {
			list = nil
			return err
		}
		return errors.Join(err, pinsErr)
	})
	if len(list) > 0 {
		address, isReported := svc.reportedAddress(ctx, list[0])
		if !isReported {
			return svc.List(ctx)
		}
		list[0].Address = address
	}
	return model.Listing[Replica]{Items: list, Gaps: gaps}, recordErr
}

// reportedAddress returns the address of r, which depends on all other replicas, from the local report. It
// renews a report that is older than r, so that many new replicas cost one listing.
func (svc *Service) reportedAddress(ctx context.Context, r Replica) (address string, isReported bool) {
	reported, _ := svc.CopyAt(r.Route())
	if !slices.Contains(r.Addresses(), reported.Address) {
		if _, err := svc.Ask(ctx, svc.Me); err != nil {
			svc.Log.Debug("local report not renewed", "err", err)
		}
		reported, _ = svc.CopyAt(r.Route())
	}
	return reported.Address, slices.Contains(r.Addresses(), reported.Address)
}

func firstMassChange(alarms []model.Alarm) MassChange {
	for _, a := range alarms {
		if a.Kind == model.MassChange {
			return MassChange{Snapshot: a.Snapshot, Files: a.Files, Lost: a.Lost, PinnedUntil: a.Until}
		}
	}
	return MassChange{}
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
	newest := r.NewestEntry()
	taken := svc.takenAt(r.ID.Source, newest, at)
	sender := newest.Received.Source
	c := Copy{
		ID: r.ID, Address: r.Address, PoolName: r.Pool.Name, ShareID: newest.ShareID(), SentBy: r.SourceName,
		TakenAt: taken, AsOf: taken, VerifiedAt: r.Record.VerifiedAt, ObservedAt: at,
		Inherited: sender != "" && sender != r.Source, SourceDamaged: r.IsSourceDamaged(), Settings: r.Settings(),
		Alarms: r.Alarms, MassChange: r.MassChange, Repairable: r.Record.Repairable, StoredOn: r.Pool.StoredOn,
		Unverified: r.IsUnverified(), Thinned: r.Thinned, DamagedHistory: len(r.DamagedHistory()),
	}
	c.Archived = c.Inherited && svc.wasArchived(c, sender)
	c.setNewest(newest.Snapshot)
	svc.describeGuard(&c, r)
	for _, s := range r.Entries {
		if s.IsIntact() && (c.OldestAt.IsZero() || s.Taken.Before(c.OldestAt)) {
			c.OldestAt = s.Taken
		}
		switch {
		case s.Damage.Condition() != model.Intact && !slices.Contains(c.DamagedShares, s.Share):
			c.DamagedShares = append(c.DamagedShares, s.Share)
		case s.IsIntact() && s.Share != c.Share && !slices.Contains(c.EarlierShares, s.Share):
			c.EarlierShares = append(c.EarlierShares, s.Share)
		}
	}
	if r.Record.Snapshot == newest.Origin {
		if confirmed := svc.Fresh.Replica(r.Record); confirmed.Sub(svc.Now()) <= maxAhead {
			c.AsOf = confirmed
		}
	}
	switch {
	case r.Promoted != nil:
		c.State = Promoted
		c.Promotion = Promotion{Subvolume: r.Promoted.UUID, Name: r.Promoted.Share, Snapshot: r.Promoted.Snapshot}
	case newest.Condition == model.Modified:
		c.State = Modified
	case newest.IsIntact() && !r.isEditedSinceLastRun():
		c.State = Intact
	default:
		c.State = Damaged
	}
	c.discount(r.Pool.Evidence)
	return c
}

// DamagedHistory returns the snapshots with damage that no repair can replace, until the owner accepts that loss.
func (r Replica) DamagedHistory() []catalog.Entry {
	return seq.Filter(r.Entries, func(e catalog.Entry) bool { return e.Damage.Unaccepted })
}

// isEditedSinceLastRun reports whether restic has changed the snapshot that the last run stored or confirmed.
func (r Replica) isEditedSinceLastRun() bool {
	newest := r.NewestEntry()
	hasRun := !r.Record.Snapshot.IsZero()
	return r.Pool.IsVault() && newest.Provenance.Edited && hasRun && r.Record.Snapshot != newest.Origin
}

// discount keeps a copy in a vault from counting while evidence is lacking.
func (c *Copy) discount(lacking pools.VaultEvidence) {
	c.Offline = c.Offline || lacking.Unchecked || lacking.InMemory
	c.InMemory = lacking.InMemory
	if !lacking.Unconfirmed {
		return
	}
	c.EarlierShares = nil
	if c.State == Intact {
		c.State = Unconfirmed
	}
}

// wasArchived reports whether the last report of the appliance that sent c has given it up.
func (svc *Service) wasArchived(c Copy, sender string) bool {
	id, err := certs.ParseID(sender)
	if err != nil {
		return false
	}
	writers := seq.Filter(slices.Concat(svc.ReportOf(id).Tasks, svc.InheritedTasks(c.PoolName)), func(t Task) bool {
		return t.Target == c.ID.Holder && t.TargetPool == c.PoolName && t.Key == c.ID.Key
	})
	return len(writers) > 0 && !slices.ContainsFunc(writers, func(t Task) bool { return !t.IsGivenUp() })
}

// takenAt returns when a snapshot was taken, by the local clock. Whatever the source's clock said, that was
// before it arrived.
func (svc *Service) takenAt(source certs.ID, e catalog.Entry, now time.Time) time.Time {
	taken := e.Taken.Add(-svc.Peers.Get(source).Offset)
	arrived := e.Received.Received
	if arrived.After(now) { // commit times stay ahead after the local clock is corrected
		arrived = cmp.Or(e.Received.Arrived, arrived)
	}
	if taken.After(arrived) {
		return arrived
	}
	return taken
}

// IsSourceDamaged reports whether the last verification could not read files of the share on its source.
func (r Replica) IsSourceDamaged() bool {
	newest := r.NewestEntry()
	onlyInDatabase := !newest.Share.IsZero() && r.Record.DamagedSource == newest.Share // the pool could not be marked
	return newest.Damage.OnSource || onlyInDatabase
}

func (c *Copy) setParts(p model.Provenance) {
	c.ListsParts = p.ListsParts
	c.Parts = nil
	for _, part := range p.RequiredParts() {
		c.Parts = append(c.Parts, Part{Path: part.Path, Share: part.Share})
	}
}
