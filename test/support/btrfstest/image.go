package btrfstest

import (
	"maps"
	"slices"

	"btrmesh/btrfs"
)

// Image records the shares, source snapshots and records of an idle pool without replicas. rewind returns the pool to that
// state, as if a block-level clone had taken its place. It may be called once.
func (f *Fake) Image() (rewind func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	volumes := map[btrfs.UUID]*volume{}
	for uuid, v := range f.volumes {
		volumes[uuid] = new(*v)
		volumes[uuid].files = maps.Clone(v.files)
	}
	shares := map[string]*volume{}
	for name, v := range f.shares {
		shares[name] = volumes[v.uuid]
	}
	sources := make([]*btrfs.Snapshot, len(f.sources))
	for i, s := range f.sources {
		sources[i] = new(*s)
		sources[i].Tasks = slices.Clone(s.Tasks)
	}
	meta := maps.Clone(f.meta)
	transaction := f.transaction
	lastID := f.lastID
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.volumes = volumes
		f.shares = shares
		f.sources = sources
		f.meta = meta
		f.transaction = transaction
		f.lastID = lastID
	}
}
