package catalog

import (
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/snapshot/model"
)

// awaited is the newest snapshot of a replica whose pruning has to be repeated once its parts have arrived. A restart
// leaves that to the next run.
type awaited struct {
	outer    btrfs.UUID // its origin
	parts    []model.Part
	isListed bool // parts has only those that the pool lacks
}

// awaitParts must precede the listing of the pool, so that no arrival is missed. The caller passes that listing to listed.
func (c *cache) awaitParts(newest model.Snapshot) (listed func(*arrivals)) {
	w := &awaited{outer: newest.Origin, parts: newest.Provenance.RequiredParts()}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.awaited[newest.Share] = w
	return func(received *arrivals) {
		isDue := func(part model.Part) bool { return !part.Snapshot.IsZero() && !received.hasPart(part) }
		c.mu.Lock()
		defer c.mu.Unlock()
		w.parts = slices.DeleteFunc(w.parts, func(part model.Part) bool { return !isDue(part) })
		w.isListed = true
		if c.awaited[newest.Share] == w && !slices.ContainsFunc(newest.Provenance.RequiredParts(), isDue) {
			delete(c.awaited, newest.Share)
		}
	}
}

// PruneNext returns the origins of the snapshots whose replicas may now have a surplus: the parts of deleted snapshots,
// and the snapshots whose last missing part has arrived. arrived is the origin of a new snapshot, or zero.
func (p *Pool) PruneNext(deleted []Entry, arrived btrfs.UUID) map[btrfs.UUID]bool {
	origins := map[btrfs.UUID]bool{}
	for _, e := range deleted {
		for _, part := range e.Provenance.RequiredParts() {
			origins[part.Snapshot] = true
		}
	}
	p.cache.mu.Lock()
	defer p.cache.mu.Unlock()
	for share, w := range p.cache.awaited {
		w.parts = slices.DeleteFunc(w.parts, func(part model.Part) bool { return part.Snapshot == arrived })
		if w.isListed && len(w.parts) == 0 {
			origins[w.outer] = true
			delete(p.cache.awaited, share)
		}
	}
	return origins
}
