package btrfs

import (
	"context"
	"sync"
	"sync/atomic"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/memo"
)

// Index remembers the listings of one pool for as long as its [Version] stays
// the same. It holds no open file, so it can outlive a [Pool] without keeping the
// file system busy. The zero Index is empty. It is safe for concurrent use.
type Index struct {
	idle      atomic.Pointer[Version] // the last version that was seen committed
	forest    memo.Value[Version, forest]
	snapshots memo.Value[Version, []Snapshot]
	holds     atomic.Pointer[map[string]*taskHolds] // by task
	parentage atomic.Pointer[parentage]
	shares    memo.Value[sharesKey, []Share]
	unlisted  memo.Value[sharesKey, []Unlisted]

	described   idleCache[uint64, Share] // by subvolume ID
	generations idleCache[UUID, uint64]  // by share
	compared    comparisons
	deleted     deletedSubvolumes

	// regrouping keeps a source snapshot from cancelling the rescan that regroupSnapshots is about to start.
	regrouping sync.RWMutex
}

// sharesKey covers everything that the list of shares depends on.
type sharesKey struct {
	version Version
	mounts  string
}

// UseIndex replaces the pool's own index with one that earlier handles of the same
// file system and path have filled. Call it before any other method.
func (p *Pool) UseIndex(index *Index) { p.index = index }

// forestAt returns all subvolumes. Unless v is committed, only those in .btrmesh
// are certain to be current.
func (p *Pool) forestAt(ctx context.Context, v Version) (forest, error) {
	return p.index.forest.Get(v, func() (forest, error) { return readForest(ctx, p.dir) })
}

// Stamp changes when a read-only subvolume is moved, modified or marked as
// received. The zero Stamp stands for one that is writable or deleted.
type Stamp struct {
	uuid               UUID
	dir                fstree.InodeID
	name               string
	ctransID, rtransID uint64
}

// Stamps returns a function that gives the stamp of a subvolume in .btrmesh by
// its ID, as of version v or later. That function makes no system call.
func (p *Pool) Stamps(ctx context.Context, v Version) (func(id uint64) Stamp, error) {
	f, err := p.forestAt(ctx, v)
	if err != nil {
		return nil, err
	}
	return f.stampOf, nil
}

// StampsOf is like Stamps, but reads only some subvolumes, as they are now. All others get the zero Stamp.
func (p *Pool) StampsOf(ids []uint64) (func(id uint64) Stamp, error) {
	f := forest{}
	for _, id := range ids {
		if err := f.read(p.dir, id); err != nil {
			return nil, err
		}
	}
	return f.stampOf, nil
}

func (f forest) stampOf(id uint64) Stamp {
	t := f[id]
	if t == nil || !t.linked || !t.ReadOnly {
		return Stamp{}
	}
	return Stamp{t.UUID, fstree.InodeID{Tree: t.ParentID, Number: t.dir}, t.name, t.CTransID, t.RTransID}
}

// idleCache remembers values for as long as nothing on the file system changes. The kernel may evict
// tree blocks at any time, and reading them again would wake a sleeping disk. The zero value is
// empty. It is safe for concurrent use.
type idleCache[K comparable, V any] struct {
	mu      sync.Mutex
	version Version
	values  map[K]V
}

// get returns the value of key as of version v or later, calling read unless it is known.
func (c *idleCache[K, V]) get(v Version, key K, read func() (V, error)) (V, error) {
	if !v.Committed() {
		return read()
	}
	c.mu.Lock()
	if c.version != v {
		c.version, c.values = v, map[K]V{}
	}
	values := c.values
	value, known := values[key]
	c.mu.Unlock()
	if known {
		return value, nil
	}
	value, err := read()
	if err == nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		values[key] = value
	}
	return value, err
}
