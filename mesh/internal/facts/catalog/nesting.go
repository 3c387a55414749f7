package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/snapshot/model"
	"btrmesh/mesh/internal/facts/shares"
	"btrmesh/state"
)

// nesting relates the snapshots of nested subvolumes in one pool, by their local UUIDs.
type nesting struct {
	partOf   map[btrfs.UUID][]btrfs.UUID // the snapshots that list it as a part
	together map[btrfs.UUID][]btrfs.UUID // the snapshots that make up one state of a share, including itself
	received *arrivals                   // nil on a source, and if the replicas were not listed
	holdings *model.Holdings             // nil if the snapshots were not listed
}

// nested is a snapshot with the facts that relate it to others.
type nested struct {
	local, origin btrfs.UUID
	parts         []model.Part
	set           btrfs.UUID // relates snapshots of earlier releases, together with taken
	taken         time.Time
}

// sourceNesting relates source snapshots.
func (r reading) sourceNesting(all []btrfs.Snapshot) (nesting, error) {
	setOf := map[btrfs.UUID]btrfs.UUID{}
	lineageOf := map[btrfs.UUID]btrfs.UUID{}
	isOfReplacement := func(snap btrfs.Snapshot) bool {
		p := r.stored.of(snap.UUID).Provenance
		return p != nil && slices.ContainsFunc(p.Forks, model.Fork.IsByHand)
	}
	if len(r.pins) > 0 || slices.ContainsFunc(all, isOfReplacement) { // sets only extend pins, and other forks need no lineage
		tasks, err := state.Read(r.catalog.Store, (*state.Tx).Tasks)
		if err != nil {
			return nesting{}, fmt.Errorf("read tasks: %w", err)
		}
		for _, t := range tasks {
			setOf[t.ShareUUID] = cmp.Or(setOf[t.ShareUUID], t.Set)
			lineageOf[t.ShareUUID] = shares.Lineage(t)
		}
	}
	list := make([]nested, len(all))
	holdings := model.NewHoldings()
	for i, snap := range all {
		list[i] = nested{local: snap.UUID, origin: snap.Origin, set: setOf[snap.ShareUUID], taken: snap.Time}
		if stored := r.stored.of(snap.UUID); stored.Provenance != nil {
			list[i].parts = stored.Provenance.Parts
			lineage := lineageOf[snap.ShareUUID]
			holdings.Add(model.Snapshot{Origin: snap.Origin, Share: snap.ShareUUID, Lineage: lineage, Provenance: *stored.Provenance})
		}
	}
	n := relate(list)
	n.holdings = holdings
	return n, nil
}

// enclosing returns the identities of the source snapshots that list one of some others as a part.
func (r reading) enclosing(parts []btrfs.Snapshot) (found []btrfs.Snapshot, _ error) {
	origins := map[btrfs.UUID]bool{}
	for _, snap := range parts {
		origins[snap.Origin] = true
	}
	isGiven := func(part model.Part) bool { return origins[part.Snapshot] }
	for name, stored := range r.stored {
		if stored.Provenance == nil || !slices.ContainsFunc(stored.Provenance.Parts, isGiven) {
			continue
		}
		local, err := btrfs.ParseUUID(name)
		if err != nil {
			return nil, fmt.Errorf("read record %s: %w", name, err)
		}
		outer, err := r.disk.Subvolume(local)
		switch {
		case errors.Is(err, fs.ErrNotExist): // a record can outlast its snapshot
		case err != nil:
			return nil, err
		default:
			found = append(found, btrfs.Snapshot{UUID: local, Origin: outer.Origin()})
		}
	}
	return found, nil
}

// knownNesting is the nesting of the replicas of one source at one version of the pool. It is immutable.
type knownNesting struct {
	nesting
	version btrfs.Version
	source  string
}

// replicaNesting relates the snapshots that one source has sent. A source cannot refer to those of another.
//
// A source asks about its replicas one by one. The result depends only on their listing, so it is remembered
// for as long as the pool remembers that.
func (r reading) replicaNesting(ctx context.Context, source string) (nesting, error) {
	version, isVersioned, err := r.disk.Version()
	if err != nil {
		return nesting{}, err
	}
	if known := r.cache.nesting.Load(); known != nil && known.version == version && known.source == source {
		return known.nesting, nil
	}
	replicas, unreadable := r.disk.Replicas.Replicas(ctx) // one unreadable replica must not stop the retention of all
	if ctx.Err() != nil {
		return nesting{}, context.Cause(ctx)
	}
	isComplete := unreadable == nil
	var list []nested
	received := newArrivals()
	holdings := model.NewHoldings()
	for _, replica := range replicas {
		hasProblem := slices.ContainsFunc(replica.Snapshots, func(got receive.Received) bool { return got.Problem != "" })
		isComplete = isComplete && !hasProblem // it may be a failed read, which also hides the source
		if replica.Source != source {
			continue
		}
		for _, got := range replica.Snapshots {
			facts, _ := r.receivedFacts(replica, got) // the snapshot is then listed with a problem
			list = append(list, nested{got.UUID, got.Snapshot, facts.provenance.Parts, got.Set, got.Taken})
			if got.Problem == "" {
				received.add(got, facts.provenance)
				holdings.Add(model.Snapshot{Origin: got.Snapshot, Share: got.ShareUUID, Lineage: got.Lineage, Provenance: facts.provenance})
			}
		}
	}
	n := relate(list)
	n.received = received
	n.holdings = holdings
	if isVersioned && isComplete {
		r.cache.nesting.Store(&knownNesting{n, version, source})
	}
	return n, nil
}

// relate finds the parts of each snapshot, and the groups that they form.
func relate(all []nested) nesting {
	type moment struct {
		set   btrfs.UUID
		taken int64 // Unix milliseconds
	}
	wanted := map[btrfs.UUID][]btrfs.UUID{} // by origin, the snapshots that list it
	for _, s := range all {
		for _, part := range s.parts {
			if !part.Snapshot.IsZero() {
				wanted[part.Snapshot] = append(wanted[part.Snapshot], s.local)
			}
		}
	}
	n := nesting{partOf: map[btrfs.UUID][]btrfs.UUID{}, together: map[btrfs.UUID][]btrfs.UUID{}}
	related := groups{}
	firstOf := map[moment]btrfs.UUID{}
	for _, s := range all {
		for _, enclosing := range wanted[s.origin] {
			n.partOf[s.local] = append(n.partOf[s.local], enclosing)
			related.join(enclosing, s.local)
		}
		if s.set.IsZero() {
			continue
		}
		at := moment{s.set, s.taken.UnixMilli()}
		firstOf[at] = cmp.Or(firstOf[at], s.local)
		related.join(firstOf[at], s.local)
	}
	for snapshot, group := range related {
		n.together[snapshot] = *group
	}
	return n
}

// groups maps each snapshot that is related to another to the members of its group.
type groups map[btrfs.UUID]*[]btrfs.UUID

// join moves the group of b into that of a.
func (g groups) join(a, b btrfs.UUID) {
	if a == b {
		return
	}
	into := g.of(a)
	from := g.of(b)
	if into == from {
		return
	}
	*into = append(*into, *from...)
	for _, snapshot := range *from {
		g[snapshot] = into
	}
}

func (g groups) of(snapshot btrfs.UUID) *[]btrfs.UUID {
	if g[snapshot] == nil {
		g[snapshot] = &[]btrfs.UUID{snapshot}
	}
	return g[snapshot]
}

// isKnownPart reports whether an existing snapshot listed a received one as a part when the replicas were last read.
func (p *Pool) isKnownPart(local btrfs.UUID) bool {
	known := p.cache.nesting.Load()
	return known != nil && slices.ContainsFunc(known.partOf[local], p.exists)
}
