package failover

import (
	"context"
	"sync"

	"btrmesh/internal/problem"
	"btrmesh/state"
)

// pendingHandovers has the handovers that have not begun, because their shares are still sending their changes. No record shows
// them, so this is how an undo reaches them. The zero value is empty, and it is safe for concurrent use.
type pendingHandovers struct {
	mu  sync.Mutex
	all map[*pendingHandover]struct{}
}

type pendingHandover struct {
	root   state.Task
	cancel context.CancelCauseFunc
}

// add returns a context that ends if the handover along root is stopped. The caller calls remove once it has begun or failed.
func (p *pendingHandovers) add(ctx context.Context, root state.Task) (_ context.Context, remove func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	entry := &pendingHandover{root, cancel}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.all == nil {
		p.all = map[*pendingHandover]struct{}{}
	}
	p.all[entry] = struct{}{}
	return ctx, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.all, entry)
		cancel(nil)
	}
}

// stop ends the handovers whose outermost task is selected, unless it is a dry run. It returns those tasks.
func (p *pendingHandovers) stop(isSelected func(root state.Task) bool, dry bool) (roots []state.Task) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for entry := range p.all {
		if !isSelected(entry.root) {
			continue
		}
		roots = append(roots, entry.root)
		if !dry {
			entry.cancel(problem.Errorf(problem.CodeNotHandedOver, "the handover of %s was undone.", entry.root.Share))
		}
	}
	return roots
}
