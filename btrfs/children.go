package btrfs

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"sync"

	"btrmesh/btrfs/internal/sys"
)

// The kernel has no index of the snapshots of a subvolume. Every first run asks for them, so reading all
// subvolumes each time would make the cost of n new tasks grow with n².

// parentage has the parent of every subvolume that was created before a transaction. It does not notice
// deletions, so it only tells which subvolumes are worth reading. It is safe for concurrent use.
type parentage struct {
	mount uint64

	mu       sync.Mutex
	since    uint64 // that transaction
	limit    int    // the size at which it is rebuilt, to drop deleted subvolumes
	parents  map[uint64]UUID
	children map[UUID][]uint64
}

// currentParentage returns a parentage that includes every subvolume created before the call. It reads only
// the leaves of the root tree that were written since the last call.
func (p *Pool) currentParentage(ctx context.Context) (*parentage, error) {
	version, err := p.Version()
	if err != nil {
		return nil, err
	}
	known := p.index.parentage.Load()
	since, isUsable := known.resumeAt(version)
	if !isUsable {
		known, since = &parentage{mount: version.mount, parents: map[uint64]UUID{}, children: map[UUID][]uint64{}}, 0
	}
	changed, err := readForestSince(ctx, p.dir, since)
	if err != nil {
		return nil, err
	}
	known.add(changed, version.generation)
	p.index.parentage.Store(known)
	return known, nil
}

// resumeAt returns the first transaction that may be missing, or false if it is time to start again. The
// receiver may be nil.
func (pa *parentage) resumeAt(v Version) (since uint64, isUsable bool) {
	if pa == nil {
		return 0, false
	}
	pa.mu.Lock()
	defer pa.mu.Unlock()
	isSameHistory := pa.mount == v.mount && pa.since <= v.generation
	return pa.since, isSameHistory && len(pa.parents) <= pa.limit
}

// add records subvolumes that were read during or after the transaction generation.
func (pa *parentage) add(changed forest, generation uint64) {
	const minLimit = 64
	pa.mu.Lock()
	defer pa.mu.Unlock()
	for id, t := range changed {
		if !t.ParentUUID.IsZero() && pa.parents[id] != t.ParentUUID {
			pa.parents[id] = t.ParentUUID
			pa.children[t.ParentUUID] = append(pa.children[t.ParentUUID], id)
		}
	}
	if pa.limit == 0 {
		pa.limit = max(2*len(pa.parents), minLimit)
	}
	pa.since = max(pa.since, generation)
}

func (pa *parentage) candidates(parent UUID) []uint64 {
	pa.mu.Lock()
	defer pa.mu.Unlock()
	return slices.Clone(pa.children[parent])
}

// readChildren returns the snapshots of parent. It adds them to f, with the subvolumes that enclose them.
func (p *Pool) readChildren(ctx context.Context, known *parentage, parent UUID, f forest) ([]*tree, error) {
	var children []*tree
	for _, id := range known.candidates(parent) {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if err := f.readEnclosing(p.dir, id); err != nil {
			return nil, err
		}
		if t := f.at(id); t.ParentUUID == parent {
			children = append(children, t)
		}
	}
	return children, nil
}

// IsAlone reports whether a subvolume exists and has no ancestor, and no descendants but its own read-only
// snapshots. Unlike [Pool.Ancestry], it does not read unrelated subvolumes again.
func (p *Pool) IsAlone(ctx context.Context, subvolume UUID) (_ bool, err error) {
	defer sys.WrapError("find relatives of", subvolume.String(), &err)
	info, err := p.Subvolume(subvolume)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil || !info.ParentUUID.IsZero() {
		return false, err
	}
	known, err := p.currentParentage(ctx)
	if err != nil {
		return false, err
	}
	f := forest{}
	children, err := p.readChildren(ctx, known, subvolume, f)
	if err != nil {
		return false, err
	}
	for _, child := range children {
		grandchildren, err := p.readChildren(ctx, known, child.UUID, f)
		if err != nil || !child.ReadOnly || len(grandchildren) > 0 {
			return false, err
		}
	}
	return true, nil
}

// ForeignOf is like [Pool.Foreign] for the snapshots of one share. It does not read unrelated subvolumes again.
func (p *Pool) ForeignOf(ctx context.Context, share UUID) (_ []Snapshot, err error) {
	defer sys.WrapError("list foreign snapshots", p.path, &err)
	known, err := p.currentParentage(ctx)
	if err != nil {
		return nil, err
	}
	f := forest{}
	if _, err := p.readChildren(ctx, known, share, f); err != nil {
		return nil, err
	}
	return p.foreignIn(f, func(s Snapshot) bool { return s.ShareUUID == share })
}
