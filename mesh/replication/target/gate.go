package target

import (
	"context"
	"sync"

	"btrmesh/mesh/facts/inventory"
)

// Gate keeps runs out of a replica while it is repaired. A run that overlapped the repair would build
// on the damaged snapshot. The zero value is open. It is safe for concurrent use.
type Gate struct {
	mu      sync.Mutex
	runs    map[inventory.ReplicaID]int
	drained map[inventory.ReplicaID]chan struct{} // present while shut; closed when no run is left
}

// enter admits a run until leave is called. It returns false if the gate is shut.
func (g *Gate) enter(id inventory.ReplicaID) (leave func(), ok bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.drained[id] != nil {
		return nil, false
	}
	if g.runs == nil {
		g.runs = map[inventory.ReplicaID]int{}
	}
	g.runs[id]++
	return func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.runs[id]--
		g.signal(id)
	}, true
}

// signal wakes Exclude if no run is left. The caller holds g.mu.
func (g *Gate) signal(id inventory.ReplicaID) {
	if g.runs[id] > 0 {
		return
	}
	delete(g.runs, id)
	if drained := g.drained[id]; drained != nil {
		close(drained)
	}
}

// Exclude refuses new runs into a replica, waits for the current one and calls do. Calls for one replica
// must not overlap.
func (g *Gate) Exclude(ctx context.Context, id inventory.ReplicaID, do func() error) error {
	drained := make(chan struct{})
	g.mu.Lock()
	if g.drained == nil {
		g.drained = map[inventory.ReplicaID]chan struct{}{}
	}
	g.drained[id] = drained
	g.signal(id)
	g.mu.Unlock()
	defer func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		delete(g.drained, id)
	}()
	select {
	case <-drained:
		return do()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
