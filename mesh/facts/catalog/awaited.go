package catalog

import (
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
)

// awaited is the newest snapshot of a replica whose pruning has to be repeated once its parts have arrived. A restart
// leaves that to the next run.
type awaited struct {
	outer    btrfs.UUID   // its origin
	parts    []btrfs.UUID // the origins that the pool lacks, once isListed
	early    []btrfs.UUID // the origins that arrived before that
	isListed bool
}

// awaitParts must precede the listing of the pool, so that no arrival is missed. The caller passes that listing to listed.
func (c *cache) awaitParts(newest model.Snapshot) (listed func(*nesting.Holdings)) {
	w := &awaited{outer: newest.Origin}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.awaited[newest.Share] = w
	return func(place *nesting.Holdings) {
		parts := place.Awaited(newest)
		c.mu.Lock()
		defer c.mu.Unlock()
		w.parts = slices.DeleteFunc(parts, func(origin btrfs.UUID) bool { return slices.Contains(w.early, origin) })
		w.isListed = true
		if c.awaited[newest.Share] == w && len(parts) == 0 {
			delete(c.awaited, newest.Share)
		}
	}
}

// PruneNext returns the origins of the snapshots whose replicas may now have a surplus: the parts of deleted snapshots,
// and the snapshots whose last missing part has arrived. arrived is the origin of a new snapshot, or zero.
func (p *Pool) PruneNext(deleted []Entry, arrived btrfs.UUID) map[btrfs.UUID]bool {
	origins := map[btrfs.UUID]bool{}
	for _, e := range deleted {
		for _, origin := range e.Provenance.PartOrigins() {
			origins[origin] = true
		}
	}
	p.cache.mu.Lock()
	defer p.cache.mu.Unlock()
	for share, w := range p.cache.awaited {
		w.parts = slices.DeleteFunc(w.parts, func(origin btrfs.UUID) bool { return origin == arrived })
		if !w.isListed {
			w.early = append(w.early, arrived)
		}
		if w.isListed && len(w.parts) == 0 {
			origins[w.outer] = true
			delete(p.cache.awaited, share)
		}
	}
	return origins
}
