package catalog

import (
	"sync"

	"btrmesh/btrfs"
)

// InUse keeps snapshots from being deleted while they are read. It identifies them by their local
// UUID. The zero value is empty. It is safe for concurrent use.
type InUse struct {
	mu       sync.Mutex
	readers  map[btrfs.UUID]int
	deleting map[btrfs.UUID]chan struct{} // closed when the deletion has ended
}

// Acquire protects a snapshot until release is called. It waits for a deletion that has already
// begun, so the snapshot is either gone or safe when it returns.
func (u *InUse) Acquire(snapshot btrfs.UUID) (release func()) {
	u.mu.Lock()
	if u.readers == nil {
		u.readers = map[btrfs.UUID]int{}
	}
	u.readers[snapshot]++
	deleted := u.deleting[snapshot]
	u.mu.Unlock()
	if deleted != nil {
		<-deleted
	}
	return sync.OnceFunc(func() {
		u.mu.Lock()
		defer u.mu.Unlock()
		u.readers[snapshot]--
		if u.readers[snapshot] == 0 {
			delete(u.readers, snapshot)
		}
	})
}

// Has reports whether a snapshot is acquired.
func (u *InUse) Has(snapshot btrfs.UUID) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.readers[snapshot] > 0
}

// Reserve gives exclusive use of a UUID, as for a deletion, until done is called, after waiting for any other
// reservation. It returns false if the snapshot is acquired.
func (u *InUse) Reserve(snapshot btrfs.UUID) (done func(), ok bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for other := u.deleting[snapshot]; other != nil; other = u.deleting[snapshot] {
		u.mu.Unlock()
		<-other
		u.mu.Lock()
	}
	if u.readers[snapshot] > 0 {
		return nil, false
	}
	if u.deleting == nil {
		u.deleting = map[btrfs.UUID]chan struct{}{}
	}
	ended := make(chan struct{})
	u.deleting[snapshot] = ended
	return func() {
		u.mu.Lock()
		defer u.mu.Unlock()
		delete(u.deleting, snapshot)
		close(ended)
	}, true
}
