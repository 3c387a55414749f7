package catalog

import (
	"sync"
	"sync/atomic"

	"btrmesh/btrfs"
)

// cache keeps what was read from one mount of a pool, so that a run does not reread every kept
// snapshot and an idle disk can sleep. Only the catalog changes records and damage notes.
// A mount never gets a second cache, which would miss the changes of commands that still use the first.
type cache struct {
	mountID uint64
	writer  chan struct{} // held by the one goroutine that loads or changes records
	records atomic.Pointer[records]
	nesting atomic.Pointer[knownNesting]

	mu        sync.Mutex
	received  map[btrfs.UUID]receivedFacts // by local UUID
	epoch     uint32                       // see model.Epoch
	strangers map[btrfs.UUID]bool          // see NoteStranger
	awaited   map[btrfs.UUID]*awaited      // by subvolume
}

func newCache(mountID uint64) *cache {
	return &cache{
		mountID: mountID, writer: make(chan struct{}, 1), received: map[btrfs.UUID]receivedFacts{},
		epoch: newEpochID(), strangers: map[btrfs.UUID]bool{}, awaited: map[btrfs.UUID]*awaited{},
	}
}

// resetCache forgets what was read from the pool, and starts a new epoch.
func (p *Pool) resetCache() {
	defer p.takeTurn()()
	c := p.cache
	c.mu.Lock()
	defer c.mu.Unlock()
	c.records.Store(nil)
	c.nesting.Store(nil)
	clear(c.received)
	clear(c.strangers)
	c.epoch = newEpochID()
}

// takeTurn waits until no other goroutine loads or changes the records of the pool.
func (p *Pool) takeTurn() (done func()) {
	p.cache.writer <- struct{}{}
	return func() { <-p.cache.writer }
}
