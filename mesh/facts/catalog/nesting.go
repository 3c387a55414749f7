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
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/state"
)

// relations relates the snapshots of nested subvolumes in one pool, by their local UUIDs.
type relations struct {
	partOf   map[btrfs.UUID][]btrfs.UUID // the snapshots that list it as a part
	together map[btrfs.UUID][]btrfs.UUID // the snapshots that make up one state of a share, including itself
	holdings *nesting.Holdings           // nil if the snapshots were not listed
}

// nested is a snapshot with the facts that relate it to others.
type nested struct {
	local, origin btrfs.UUID
	record        model.Provenance
	set           btrfs.UUID // relates snapshots without a list of parts, together with taken
	taken         time.Time
}

// sourceNesting relates source snapshots.
func (r reading) sourceNesting(all []btrfs.Snapshot) (relations, error) {
	setOf := map[btrfs.UUID]btrfs.UUID{}
	if len(r.pins) > 0 { // sets only extend pins
		tasks, err := state.Read(r.catalog.Store, (*state.Tx).Tasks)
		if err != nil {
			return relations{}, fmt.Errorf("read tasks: %w", err)
		}
		for _, t := range tasks {
			setOf[t.ShareUUID] = cmp.Or(setOf[t.ShareUUID], t.Set)
		}
	}
	list := make([]nested, len(all))
	holdings := nesting.NewHoldings()
	for i, snap := range all {
		list[i] = nested{local: snap.UUID, origin: snap.Origin, set: setOf[snap.ShareUUID], taken: snap.Time}
		if stored := r.stored.of(snap.UUID); stored.Provenance != nil {
			list[i].record = *stored.Provenance
			holdings.Add(model.Snapshot{Origin: snap.Origin, Share: snap.ShareUUID, Provenance: *stored.Provenance})
		}
	}
	return relate(list, holdings), nil
}

// enclosing returns the identities of the source snapshots that list one of some others as a part.
func (r reading) enclosing(parts []btrfs.Snapshot) (found []btrfs.Snapshot, _ error) {
	origins := map[btrfs.UUID]bool{}
	given := nesting.NewHoldings()
	for _, snap := range parts {
		origins[snap.Origin] = true
		if recorded := r.stored.of(snap.UUID).Provenance; recorded != nil {
			given.Add(model.Snapshot{Origin: snap.Origin, Share: snap.ShareUUID, Provenance: *recorded})
		}
	}
	isGiven := func(origin btrfs.UUID) bool { return origins[origin] }
	for name, stored := range r.stored {
		if stored.Provenance == nil || !slices.ContainsFunc(given.PartOrigins(*stored.Provenance), isGiven) {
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
	relations
	version btrfs.Version
	source  string
}

// replicaNesting relates the snapshots that one source has sent. A source cannot refer to those of another.
//
// A source asks about its replicas one by one. The result depends only on their listing, so it is remembered
// for as long as the pool remembers that.
func (r reading) replicaNesting(ctx context.Context, source string) (relations, error) {
	version, isVersioned, err := r.disk.Version()
	if err != nil {
		return relations{}, err
	}
	if known := r.cache.nesting.Load(); known != nil && known.version == version && known.source == source {
		return known.relations, nil
	}
	replicas, unreadable := r.disk.Replicas.Replicas(ctx) // one unreadable replica must not stop the retention of all
	if ctx.Err() != nil {
		return relations{}, context.Cause(ctx)
	}
	isComplete := unreadable == nil
	var list []nested
	holdings := nesting.NewHoldings()
	for _, replica := range replicas {
		hasProblem := slices.ContainsFunc(replica.Snapshots, func(got receive.Received) bool { return got.Problem != "" })
		isComplete = isComplete && !hasProblem // it may be a failed read, which also hides the source
		if replica.Source != source {
			continue
		}
		for _, got := range replica.Snapshots {
			facts, _ := r.receivedFacts(replica, got) // the snapshot is then listed with a problem
			list = append(list, nested{got.UUID, got.Snapshot, facts.provenance, got.Set, got.Taken})
			if got.Problem == "" {
				holdings.Add(model.Snapshot{Origin: got.Snapshot, Share: got.ShareUUID, Provenance: facts.provenance})
			}
		}
	}
	n := relate(list, holdings)
	if isVersioned && isComplete {
		r.cache.nesting.Store(&knownNesting{n, version, source})
	}
	return n, nil
}

// relate finds the parts of each snapshot, and the groups that they form.
func relate(all []nested, holdings *nesting.Holdings) relations {
	type moment struct {
		set   btrfs.UUID
		taken int64 // Unix milliseconds
	}
	wanted := map[btrfs.UUID][]btrfs.UUID{} // by origin, the snapshots that list it
	for _, s := range all {
		for _, origin := range holdings.PartOrigins(s.record) {
			wanted[origin] = append(wanted[origin], s.local)
		}
	}
	n := relations{partOf: map[btrfs.UUID][]btrfs.UUID{}, together: map[btrfs.UUID][]btrfs.UUID{}, holdings: holdings}
	related := groups{}
	firstOf := map[moment]btrfs.UUID{}
	for _, s := range all {
		if enclosing := wanted[s.origin]; len(enclosing) > 0 {
			n.partOf[s.local] = enclosing
			related.join(enclosing[0], s.local) // an unchanged part must not spread a pin to all that list it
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
