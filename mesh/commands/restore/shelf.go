package restore

import (
	"context"
	"sync"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/replication/places"
	"btrmesh/state"
)

// SnapshotLayout parses the name of a snapshot, with or without milliseconds.
const SnapshotLayout = "20060102T150405Z"

// Shelf is one replica.
type Shelf struct {
	places.Replica
	Holder      places.Holder
	Stored      *inventory.Replica // nil unless it is in the destination pool
	continuedBy btrfs.UUID         // the local subvolume that a failover made from it, or zero

	loaded    bool
	Snapshots []places.Snapshot // oldest first
	gaps      []model.Gap
	// unreadable holds the snapshots in which this command found damage, by origin.
	unreadable map[btrfs.UUID]bool
}

// Ask adds the replicas that some appliances let this one read.
func (svc *Service) Ask(ctx context.Context, f *Finder, appliances []certs.ID) {
	listings := make([]model.Listing[places.Replica], len(appliances))
	var asking sync.WaitGroup
	for i, id := range appliances {
		asking.Go(func() { listings[i] = svc.Holders.Of(id).Replicas(ctx) })
	}
	asking.Wait()
	for i, listing := range listings {
		f.Gaps[appliances[i]] = listing.Gaps
		for _, r := range listing.Items {
			f.Add(r, svc.Holders.OfCopy(r.Copy))
		}
	}
}

// Add adds a replica whose snapshots have yet to be listed.
func (f *Finder) Add(r places.Replica, holder places.Holder) *Shelf {
	s := &Shelf{Replica: r, Holder: holder, unreadable: map[btrfs.UUID]bool{}}
	f.Shelves = append(f.Shelves, s)
	return s
}

// load returns the snapshots of a replica.
func (f *Finder) load(s *Shelf) []places.Snapshot {
	if s.loaded {
		return s.Snapshots
	}
	s.loaded = true
	listing := f.list(s)
	s.Snapshots = listing.Items
	s.gaps = listing.Gaps
	return s.Snapshots
}

// IsWrittenBy reports whether t sends to s.
func (s *Shelf) IsWrittenBy(t state.Task) bool {
	id := s.Copy.ID
	samePool := t.TargetPool == s.Copy.PoolName || (!id.Pool.IsZero() && t.TargetDisk == id.Pool)
	return !t.LocalOnly && t.Target == id.Holder && samePool && t.Replica() == string(id.Key)
}

// isHistoryOf reports whether s has the history of the share of t.
func (s *Shelf) isHistoryOf(t state.Task) bool {
	return s.IsWrittenBy(t) || s.continuedBy == t.ShareUUID
}

// Records returns the snapshots of a replica with the damage that this command has found.
func (f *Finder) Records(s *Shelf) []model.Snapshot {
	var records []model.Snapshot
	for _, snap := range f.load(s) {
		record := snap.Snapshot
		if s.hasUnreadable(record) && record.IsIntact() {
			record.Condition = model.Suspect
		}
		records = append(records, record)
	}
	return records
}

// hasUnreadable reports whether a snapshot is likely to share damage that this command has found. Trying
// each snapshot of a remote replica in turn would take a transfer each.
func (s *Shelf) hasUnreadable(snap model.Snapshot) bool {
	return s.unreadable[snap.Origin] || (s.Stored == nil && len(s.unreadable) > 0)
}
