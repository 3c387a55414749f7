package operation

import (
	"context"
	"sync"

	"btrmesh/btrfs"
)

// Turns makes slow operations on the same share or pool run one at a time. The zero value is ready to
// use. It is safe for concurrent use.
type Turns struct {
	mu    sync.Mutex
	taken map[btrfs.UUID]chan struct{} // closed when the turn ends
}

// Take waits for the turn of key, which lasts until done is called.
func (t *Turns) Take(ctx context.Context, key btrfs.UUID) (done func(), err error) {
	for {
		ended, mine := t.try(key)
		if mine {
			return func() {
				t.mu.Lock()
				defer t.mu.Unlock()
				delete(t.taken, key)
				close(ended)
			}, nil
		}
		select {
		case <-ended:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

func (t *Turns) try(key btrfs.UUID) (ended chan struct{}, mine bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if other := t.taken[key]; other != nil {
		return other, false
	}
	if t.taken == nil {
		t.taken = map[btrfs.UUID]chan struct{}{}
	}
	t.taken[key] = make(chan struct{})
	return t.taken[key], true
}
