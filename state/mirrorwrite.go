package state

import (
	"sync"
	"sync/atomic"
	"time"

	"btrmesh/internal/durable"
)

// mirrorDelay is how long the mirror may lack a change that nobody waits for.
const mirrorDelay = 10 * time.Second

// mirror is a file with a second copy of the state that cannot be recovered from pools or peers:
// the appliance record, membership, peer addresses, grants and tasks. The zero value disables
// mirroring.
type mirror struct {
	stale atomic.Bool
	mu    sync.Mutex // held while the file is replaced
	path  string

	delayed atomic.Pointer[time.Timer] // of the pending write, if any
}

// DeferMirror lets Update return before the mirror has the changes of tx, so that a batch of transactions
// costs one write. Call [Store.FlushMirror] before acknowledging a change of settings. Otherwise the mirror
// follows within 10 seconds.
func (tx *Tx) DeferMirror() { tx.mirrorDeferred = true }

// FlushMirror returns when the mirror has all committed changes. It only logs errors, because the commits
// are already durable and the next change retries.
func (s *Store) FlushMirror() {
	s.mirror.mu.Lock()
	defer s.mirror.mu.Unlock()
	if timer := s.mirror.delayed.Swap(nil); timer != nil {
		timer.Stop()
	}
	if !s.mirror.stale.Swap(false) || s.mirror.path == "" {
		return // a concurrent call included the last commit, or there is no mirror
	}
	text, err := s.Backup(nil)
	if err == nil {
		err = durable.WriteFile(s.mirror.path, text, 0o600)
	}
	if err != nil {
		s.log.Error("state not mirrored", "err", err)
	}
}

func (s *Store) writeMirror() {
	s.mirror.stale.Store(true)
	s.FlushMirror()
}

// writeMirrorLater does not wait for a write in progress.
func (s *Store) writeMirrorLater() {
	s.mirror.stale.Store(true)
	if s.mirror.delayed.Load() != nil {
		return
	}
	timer := time.AfterFunc(mirrorDelay, s.FlushMirror)
	if !s.mirror.delayed.CompareAndSwap(nil, timer) {
		timer.Stop()
	}
}
