package repo

import (
	"context"
	"sync"
)

// turn is a lock that may be held across I/O, because waiting for it can be cancelled.
type turn chan struct{}

func newTurn() turn { return make(turn, 1) }

func (t turn) take(ctx context.Context) error {
	select {
	case t <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (t turn) wait() { t <- struct{}{} }

func (t turn) end() { <-t }

// gate admits any number of shared sessions of this process, or one exclusive session. A waiting exclusive session
// does not hold up shared ones: a restore must not queue behind a prune that waits for a long backup.
type gate struct {
	mu        sync.Mutex
	sessions  int
	exclusive bool
	empty     chan struct{} // closed when the last session leaves
	cleanUp   func()        // set once the gate is closed
}

func (g *gate) enter(ctx context.Context, exclusive bool) error {
	for {
		empty, err := g.tryEnter(exclusive)
		if empty == nil {
			return err
		}
		select {
		case <-empty:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// tryEnter returns a channel to wait on if the caller has to try again.
func (g *gate) tryEnter(exclusive bool) (<-chan struct{}, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case g.cleanUp != nil:
		return nil, ErrClosed
	case g.sessions == 0:
		g.empty = make(chan struct{})
		g.exclusive = exclusive
	case exclusive || g.exclusive:
		return g.empty, nil
	}
	g.sessions++
	return nil, nil
}

func (g *gate) leave() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.sessions--
	if g.sessions > 0 {
		return
	}
	close(g.empty)
	if g.cleanUp != nil {
		g.cleanUp()
	}
}

// close refuses new sessions, and calls cleanUp when none is left.
func (g *gate) close(cleanUp func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.cleanUp = cleanUp
	if g.sessions == 0 {
		cleanUp()
	}
}
