package failover

import (
	"context"
	"slices"
	"sync"

	"btrmesh/internal/problem"
	"btrmesh/state"
)

// pendingHandovers has the handovers that have not begun, because their shares are still sending their changes. No record shows
// them, so this is how an undo reaches them. The zero value is empty, and it is safe for concurrent use.
type pendingHandovers struct {
	mu  sync.Mutex
	all []*pendingHandover
}

type pendingHandover struct {
	root   state.Task
	cancel context.CancelCauseFunc // nil until it has its turn
}

func (h *pendingHandover) errUndone() error {
	return problem.Errorf(problem.CodeNotHandedOver, "the handover of %s was undone.", h.root.Share)
}

// add lists the handovers along some outermost tasks. The caller calls begin for each.
func (p *pendingHandovers) add(roots []state.Task) (added []*pendingHandover) {
	for _, root := range roots {
		added = append(added, &pendingHandover{root: root})
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.all = append(p.all, added...)
	return added
}

// begin calls work with a context that ends if h is stopped, and then removes h. It fails at once if h was stopped before.
func (p *pendingHandovers) begin(ctx context.Context, h *pendingHandover, work func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	p.mu.Lock()
	isListed := slices.Contains(p.all, h)
	h.cancel = cancel
	p.mu.Unlock()
	if !isListed {
		return h.errUndone()
	}
	defer p.remove(h)
	err := work(ctx)
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

func (p *pendingHandovers) remove(h *pendingHandover) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.all = slices.DeleteFunc(p.all, func(other *pendingHandover) bool { return other == h })
}

// stop ends the handovers whose outermost task is selected, unless it is a dry run. It returns those tasks.
func (p *pendingHandovers) stop(isSelected func(root state.Task) bool, dry bool) (roots []state.Task) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.all = slices.DeleteFunc(p.all, func(h *pendingHandover) bool {
		if !isSelected(h.root) {
			return false
		}
		roots = append(roots, h.root)
		if !dry && h.cancel != nil {
			h.cancel(h.errUndone())
		}
		return !dry
	})
	return roots
}
