package pools

import (
	"maps"
	"slices"
	"sync"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
)

// indexes keeps the listings of mounted pools while the pools are closed. The zero
// value is empty. It is safe for concurrent use.
type indexes struct {
	mu      sync.Mutex
	byMount map[mountKey]*index
}

type index struct {
	pool     btrfs.Index
	replicas receive.Index
}

type mountKey struct {
	uuid     btrfs.UUID
	path     string
	readOnly bool // btrfs turns read-only when it aborts a transaction
}

// of returns the index of an open pool.
func (x *indexes) of(p *btrfs.Pool) *index {
	key := mountKey{p.UUID(), p.Path(), p.ReadOnly()}
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.byMount == nil {
		x.byMount = map[mountKey]*index{}
	}
	if x.byMount[key] == nil {
		x.byMount[key] = &index{}
	}
	return x.byMount[key]
}

// retain drops the indexes of the pools that are no longer mounted.
func (x *indexes) retain(views []View) {
	x.mu.Lock()
	defer x.mu.Unlock()
	maps.DeleteFunc(x.byMount, func(key mountKey, _ *index) bool {
		return !slices.ContainsFunc(views, func(v View) bool { return key == mountKey{v.There.UUID, v.Path, v.There.ReadOnly} })
	})
}
