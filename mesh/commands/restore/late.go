package restore

import (
	"context"
	"slices"

	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/certs"
	"btrmesh/internal/stall"
)

// askPromptly is like ask, but leaves a slow place as a gap until AwaitLate is called. It returns the context for further
// listings in that manner.
func (svc *Service) askPromptly(ctx context.Context, f *Finder, appliances []certs.ID) context.Context {
	hurried := stall.Hurry(ctx)
	listPatiently := f.list
	f.list = svc.NewFinder(hurried).list
	svc.Ask(hurried, f, appliances)
	f.askLate = func() bool {
		f.list = listPatiently
		if !stall.IsProvisional(hurried) {
			return false
		}
		again := svc.NewFinder(ctx)
		svc.Ask(ctx, again, appliances)
		f.Gaps = again.Gaps
		for _, s := range f.Shelves {
			s.loaded = s.loaded && len(s.gaps) == 0
		}
		for _, s := range again.Shelves {
			isSame := func(known *Shelf) bool { return known.Copy.Route() == s.Copy.Route() }
			if !slices.ContainsFunc(f.Shelves, isSame) {
				f.Shelves = append(f.Shelves, s)
			}
		}
		return true
	}
	return hurried
}

// AwaitLate asks the places that askPromptly has not waited for, and reports whether there were any.
func (f *Finder) AwaitLate() bool {
	ask := f.askLate
	f.askLate = nil
	return ask != nil && ask()
}

// isAnsweredHere reports whether a choice consists of intact snapshots that the destination pool has taken.
func (f *Finder) isAnsweredHere(c Choice) bool {
	for _, part := range c.Subvolumes() {
		if part.State == nesting.Excluded && !part.Elsewhere {
			continue
		}
		isSubstitute := c.passedOver(part) != "" || (c.Named && !part.Exact)
		isTakenHere := func(own StoredCopy) bool { return own.Shelf == nil && own.Origin == own.Local }
		if part.State != nesting.Found || isSubstitute || !slices.ContainsFunc(f.intactCopiesOf(part.Snapshot), isTakenHere) {
			return false
		}
	}
	return true
}
