package catalog

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
)

// Entry is a snapshot in a local pool, with the subvolume that stores it.
type Entry struct {
	model.Snapshot
	Source   btrfs.Snapshot   // zero in a replica
	Received receive.Received // zero for a source snapshot
	Review   *model.Review    // nil in a replica, and until the guard has examined it

	recordErr error // its pins are unknown
	isSent    bool  // a task with a target holds it, and it waits in no backlog
}

// SubvolumeID returns the ID by which mounts refer to e.
func (e Entry) SubvolumeID() uint64 { return cmp.Or(e.Source.ID, e.Received.ID) }

// isCopy reports whether e is a source snapshot of a received snapshot, as a relay or a restore holds.
func (e Entry) isCopy() bool { return e.Source.ID != 0 && e.Origin != e.Local }

// Position returns the position of e, with its transaction if this pool took it.
func (e Entry) Position() model.Position {
	position := e.Snapshot.Position()
	if !e.isCopy() {
		position.Transaction = e.Source.OTransID
	}
	return position
}

// Snapshots returns the snapshots of entries.
func Snapshots(entries []Entry) []model.Snapshot {
	snapshots := make([]model.Snapshot, len(entries))
	for i, e := range entries {
		snapshots[i] = e.Snapshot
	}
	return snapshots
}

// reading is the records and pins of a pool at one time.
type reading struct {
	*Pool
	stored records
	pins   pins
	clock  model.Clock
}

func (p *Pool) read() (reading, error) {
	stored, err := p.records()
	if err != nil {
		return reading{}, err
	}
	all, err := p.storedPins(stored)
	if err != nil {
		return reading{}, err
	}
	clock := p.catalog.Clock()
	return reading{Pool: p, stored: stored, pins: pinsInForce(all, clock), clock: clock}, nil
}

// readWithoutPins is for callers that delete nothing, and must work even if the pins are unreadable.
func (p *Pool) readWithoutPins() (reading, error) {
	stored, err := p.records()
	if err != nil {
		return reading{}, err
	}
	return reading{Pool: p, stored: stored}, nil
}

// SourceSnapshots lists the source snapshots of all shares, in the order in which they were taken. Only
// History knows their lineage and whether they are abandoned.
func (p *Pool) SourceSnapshots(ctx context.Context) ([]Entry, error) {
	r, err := p.read()
	if err != nil {
		return nil, err
	}
	all, err := p.disk.Snapshots.Snapshots(ctx)
	if err != nil {
		return nil, err
	}
	return r.sourceEntries(all), nil
}

// SourceSnapshotsOf is like SourceSnapshots for those that were taken of a subvolume, and those that some tasks hold or have
// in their backlogs.
func (p *Pool) SourceSnapshotsOf(ctx context.Context, share btrfs.UUID, tasks []state.Task) (entries []Entry, _ error) {
	r, err := p.read()
	if err != nil {
		return nil, err
	}
	all, err := p.disk.Snapshots.Snapshots(ctx)
	if err != nil {
		return nil, err
	}
	var holders []string
	for _, t := range tasks {
		holders = append(holders, t.Name, BacklogHolder(t.Name))
	}
	for i := range all {
		isHeld := slices.ContainsFunc(holders, all[i].HeldBy)
		isCopy := all[i].Origin != all[i].UUID // its record names the subvolume
		if !isHeld && !isCopy && all[i].ShareUUID != share {
			continue
		}
		if e := r.sourceEntry(all[i]); isHeld || e.Share == share {
			entries = append(entries, e)
		}
	}
	return entries, nil
}

// History lists the source snapshots that a task holds, oldest first.
func (p *Pool) History(ctx context.Context, t state.Task) ([]Entry, error) {
	histories, err := p.Histories(ctx, []state.Task{t})
	if err != nil {
		return nil, err
	}
	return histories[0], nil
}

// Histories is like History for several tasks. The result corresponds to tasks.
func (p *Pool) Histories(ctx context.Context, tasks []state.Task) ([][]Entry, error) {
	r, err := p.read()
	if err != nil {
		return nil, err
	}
	all, err := p.disk.Snapshots.Snapshots(ctx)
	if err != nil {
		return nil, err
	}
	held := byHolder(all)
	histories := make([][]Entry, len(tasks))
	for i, t := range tasks {
		histories[i] = r.history(t, held[t.Name])
	}
	return histories, nil
}

// byHolder returns the result of HeldBy for every task.
func byHolder(all []btrfs.Snapshot) map[string][]btrfs.Snapshot {
	held := map[string][]btrfs.Snapshot{}
	for _, snap := range all {
		for _, holder := range snap.Tasks {
			if name, isBacklog := strings.CutSuffix(holder, backlogSuffix); !isBacklog || !snap.HeldBy(name) {
				held[name] = append(held[name], snap)
			}
		}
	}
	return held
}

func (r reading) history(t state.Task, all []btrfs.Snapshot) []Entry {
	entries := r.sourceEntries(HeldBy(all, t.Name))
	for i, e := range entries {
		if !e.isCopy() {
			entries[i].Lineage = shares.Lineage(t)
			entries[i].isSent = !t.LocalOnly && !e.IsUnsent()
		}
	}
	r.markAbandonedOnSource(t, entries)
	return entries
}

func (r reading) sourceEntries(snapshots []btrfs.Snapshot) []Entry {
	entries := make([]Entry, len(snapshots))
	for i, snap := range snapshots {
		entries[i] = r.sourceEntry(snap)
	}
	return entries
}

func (r reading) sourceEntry(snap btrfs.Snapshot) Entry {
	stored := r.stored.of(snap.UUID)
	e := Entry{
		Source: snap, Review: stored.Review, recordErr: stored.err,
		Origin: snap.Origin, Local: snap.UUID, Share: snap.ShareUUID, Lineage: snap.ShareUUID,
		Name: snap.Name, Taken: snap.Time, Pins: r.pins[snap.UUID],
	}
	if stored.Provenance != nil {
		e.Provenance = *stored.Provenance
	} else if !e.isCopy() {
		e.Provenance.Sequence = snap.Sequence()
	}
	if of := stored.Original; of != nil {
		e.Share = of.Share
		e.Lineage = of.Lineage
		e.Damage = of.damage(e.IsFiltered())
	}
	e.Condition = e.Damage.Condition()
	if !snap.ReadOnly {
		e.Condition = model.Modified
		e.Problem = "it is writable"
	}
	return e
}

// Describer returns a function that lists the snapshots of a replica as ReplicaEntries does. It reads the
// pins only once, and takes the replica's entry in the database, or zero. If the pins cannot be read, it
// returns a function that omits them beside the error, so that the data can still be restored.
func (p *Pool) Describer() (func(receive.Replica, state.Replica) []Entry, error) {
	r, err := p.read()
	if err != nil {
		return reading{Pool: p}.replicaEntries, err
	}
	return r.replicaEntries, nil
}

// ReplicaEntries lists the snapshots of a replica. The result corresponds to replica.Snapshots.
func (p *Pool) ReplicaEntries(replica receive.Replica) ([]Entry, error) {
	known, err := p.knownAbout(replica)
	if err != nil {
		return nil, err
	}
	r, err := p.read()
	if err != nil {
		return nil, err
	}
	return r.replicaEntries(replica, known), nil
}

// knownAbout returns the entry of a replica in the database, which tells of damage that the pool has no
// mark for, as when it was failing.
func (p *Pool) knownAbout(replica receive.Replica) (state.Replica, error) {
	source, noSidecar := certs.ParseID(replica.Source)
	if noSidecar != nil {
		return state.Replica{}, nil //nolint:nilerr // no entry can refer to such a replica
	}
	return state.Read(p.catalog.Store, func(tx *state.Tx) (state.Replica, error) {
		known, _, err := tx.Replica(source, p.disk.UUID, replica.Share)
		return known, err
	})
}

func (r reading) replicaEntries(replica receive.Replica, known state.Replica) []Entry {
	entries := make([]Entry, len(replica.Snapshots))
	byOrigin := map[btrfs.UUID]model.Snapshot{} // a repaired copy replaces its original
	for i, got := range replica.Snapshots {
		facts, err := r.receivedFacts(replica, got)
		s := model.Snapshot{
			Origin: got.Snapshot, Local: got.UUID, Share: got.ShareUUID, Lineage: cmp.Or(got.Lineage, got.ShareUUID),
			Name: got.Dir, Taken: got.Taken, Provenance: facts.provenance, Damage: facts.mark, Pins: r.pins[got.UUID],
		}
		if !facts.isMarked {
			s.Damage = inheritedDamage(byOrigin[got.Parent], s)
			s.Damage.Suspected = s.Damage.Suspected || known.MayBeDamaged(got.Received)
		}
		s.Condition, s.Problem = conditionOf(got, s.Damage, err)
		if !s.Origin.IsZero() {
			byOrigin[s.Origin] = s
		}
		entries[i] = Entry{Snapshot: s, Received: got, recordErr: r.stored.of(got.UUID).err}
	}
	model.MarkPrecedesFilter(len(entries), func(i int) *model.Snapshot { return &entries[i].Snapshot })
	r.markAbandoned(entries)
	return entries
}

// conditionOf judges a received snapshot. factsErr says why its provenance or damage mark is unreadable.
func conditionOf(got receive.Received, damage model.Damage, factsErr error) (_ model.Condition, problem string) {
	switch {
	case got.Modified:
		return model.Modified, got.Problem
	case got.Problem != "":
		return model.Unknown, got.Problem
	case factsErr != nil:
		return model.Unknown, factsErr.Error()
	default:
		return damage.Condition(), ""
	}
}
