package recovery

import (
	"context"
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/snapshot/nesting"
	"btrmesh/internal/support/stall"
)

// askPromptly is like ask, but leaves a slow place as a gap until awaitLate is called. It returns the context for further
// listings in that manner.
func (svc *Service) askPromptly(ctx context.Context, f *finder, appliances []certs.ID) context.Context {
	hurried := stall.Hurry(ctx)
	listPatiently := f.list
	f.list = svc.newFinder(hurried).list
	svc.ask(hurried, f, appliances)
	f.askLate = func() bool {
		f.list = listPatiently
		if !stall.IsProvisional(hurried) {
			return false
		}
		again := svc.newFinder(ctx)
		svc.ask(ctx, again, appliances)
		f.gaps = again.gaps
		for _, s := range f.shelves {
			s.loaded = s.loaded && len(s.gaps) == 0
		}
		for _, s := range again.shelves {
			isSame := func(known *shelf) bool { return known.Copy.Route() == s.Copy.Route() }
			if !slices.ContainsFunc(f.shelves, isSame) {
				f.shelves = append(f.shelves, s)
			}
		}
		return true
	}
	return hurried
}

// awaitLate asks the places that askPromptly has not waited for, and reports whether there were any.
func (f *finder) awaitLate() bool {
	ask := f.askLate
	f.askLate = nil
	return ask != nil && ask()
}

// isAnsweredHere reports whether a choice consists of intact snapshots that the destination pool has taken.
func (f *finder) isAnsweredHere(c choice) bool {
	for _, part := range c.subvolumes() {
		if part.State == nesting.Excluded && !part.Elsewhere {
			continue
		}
		isSubstitute := part.Passed != "" || (c.named && !part.Exact)
		isTakenHere := func(own storedCopy) bool { return own.shelf == nil && own.Origin == own.Local }
		if part.State != nesting.Found || isSubstitute || !slices.ContainsFunc(f.intactCopiesOf(part.Snapshot), isTakenHere) {
			return false
		}
	}
	return true
}
