package stream

import "sync"

// tasks tracks the goroutines that Run waits for. It is safe for concurrent use, and the zero value
// is ready to use.
type tasks struct {
	group  sync.WaitGroup
	mu     sync.Mutex
	closed bool
}

// start runs f in a new goroutine. Once wait has been called, it returns false instead.
func (t *tasks) start(f func()) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return false
	}
	t.group.Go(f)
	return true
}

// wait rejects new goroutines and waits for the running ones.
func (t *tasks) wait() {
	t.mu.Lock()
	t.closed = true
	t.mu.Unlock()
	t.group.Wait()
}
