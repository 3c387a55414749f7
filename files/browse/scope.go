package browse

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
)

// everything returns the scope of all paths.
func everything() filetree.Scope { return filetree.Scope{{Path: ".", Below: true}} }

// scopeOf returns a scope with at least those paths below the path of h in which any of some snapshots differs from base,
// which may be the live share. If a holder cannot tell, the scope has all paths. Searching it gives the same result, and
// reports the holders that fail.
func (h *history) scopeOf(ctx context.Context, aspect Aspect, base *snapshot, snapshots ...*snapshot) filetree.Scope {
	return h.scopeIn(ctx, h.path, aspect, base, snapshots...)
}

// scopeIn is like scopeOf for any directory.
func (h *history) scopeIn(ctx context.Context, dir string, aspect Aspect, base *snapshot, snapshots ...*snapshot) filetree.Scope {
	chains, isConnected := h.chainsFrom(aspect, base, snapshots)
	if !isConnected {
		return everything()
	}
	spots := make([][]filetree.Spot, len(chains))
	var all errgroup.Group
	for i, c := range chains {
		all.Go(func() (err error) {
			spots[i], err = h.compare(ctx, c, CompareQuery{Dir: dir, Aspect: aspect})
			return err
		})
	}
	if all.Wait() != nil {
		return everything()
	}
	return filetree.NewScope(slices.Concat(spots...))
}

// compare completes q with the states of a chain, and runs it. It logs a failure.
func (h *history) compare(ctx context.Context, c *chain, q CompareQuery) ([]filetree.Spot, error) {
	for _, s := range c.snapshots {
		if s.isLive() {
			q.live = h.liveStore()
		} else {
			q.Snapshots = append(q.Snapshots, s.origin)
		}
	}
	spots, err := c.holder.Store.Compare(ctx, q)
	if log := h.browser.Log; err != nil && log != nil {
		log.Info("snapshots not compared; reading all their entries", "place", c.holder.String(), "err", err)
	}
	return spots, err
}

// chain is a sequence of states that one holder can compare.
type chain struct {
	holder    *holder
	snapshots []*snapshot
}

// chainsFrom connects each of some snapshots with base. The first chain starts at base. Each further one starts at a
// snapshot that its holder has in common with the first. It reports false if a snapshot cannot be connected.
func (h *history) chainsFrom(aspect Aspect, base *snapshot, snapshots []*snapshot) (_ []*chain, isConnected bool) {
	first := &chain{holder: h.comparerOf(base), snapshots: []*snapshot{base}}
	isSpread := func(s *snapshot) bool { return len(s.readers()) > 1 }
	if first.holder == nil || isSpread(base) || slices.ContainsFunc(snapshots, isSpread) {
		return nil, false
	}
	chains := []*chain{first}
	for _, s := range snapshots {
		at := s.reader()
		i := slices.IndexFunc(chains, func(c *chain) bool { return c.holder == at })
		if i < 0 {
			common := h.newestInBoth(aspect, first.holder, at)
			if common == nil {
				return nil, false
			}
			first.add(common)
			i = len(chains)
			chains = append(chains, &chain{holder: at, snapshots: []*snapshot{common}})
		}
		chains[i].add(s)
	}
	for _, c := range chains {
		slices.SortFunc(c.snapshots[1:], newestFirst) // neighbours differ least
	}
	return chains, true
}

func (c *chain) add(s *snapshot) {
	if !slices.Contains(c.snapshots, s) {
		c.snapshots = append(c.snapshots, s)
	}
}

// comparerOf returns the holder that can compare s with its own snapshots, or nil.
func (h *history) comparerOf(s *snapshot) *holder {
	if !s.isLive() {
		return s.reader()
	}
	for _, at := range h.holders {
		if at.Takes && at.Err == nil {
			return at
		}
	}
	return nil
}

// newestInBoth returns the newest snapshot that two holders have with the same files, or nil. The copy of b may lack
// files if only the paths are wanted that its snapshots have.
func (h *history) newestInBoth(aspect Aspect, a, b *holder) *snapshot {
	for _, s := range h.snapshots {
		isInBoth := !s.isBatch && slices.Contains(s.holders, a) && slices.Contains(s.holders, b)
		if isInBoth && a.hasAll(s) && (b.hasAll(s) || (aspect == Missing && !s.record.IsFiltered())) {
			return s
		}
	}
	return nil
}

// differences gathers the answer to a CompareQuery.
type differences struct {
	spots []filetree.Spot
	known map[filetree.Spot]bool
}

// add fails if the answer becomes too long.
func (d *differences) add(spots ...filetree.Spot) error {
	if d.known == nil {
		d.known = map[filetree.Spot]bool{}
	}
	for _, spot := range spots {
		if d.known[spot] {
			continue
		}
		if len(d.spots) == MaxSpots || !filetree.ValidPath(spot.Path) {
			return btrfs.ErrIncomparable
		}
		d.known[spot] = true
		d.spots = append(d.spots, spot)
	}
	return nil
}
