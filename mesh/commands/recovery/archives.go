package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
)

// archive is a subvolume that the owner had made read-only.
type archive struct {
	in   *lostShare // brings it back
	name string
}

// findArchives returns the archives that the recovery has yet to finish. It must precede the restores, which replace the records.
func (r *recovering) findArchives() ([]archive, error) {
	table, err := state.Read(r.Store, shares.Read)
	if err != nil {
		return nil, err
	}
	var found []archive
	for _, s := range r.plan.shares {
		isUnfinished := s.present.IsZero() || slices.ContainsFunc(s.tasks, func(t recoveredTask) bool { return t.Recovering })
		switch {
		case !isUnfinished:
		case s.task != nil:
			for _, t := range table.Tasks {
				isInside := t.Pool == s.task.Pool && isWithin(t.Share, s.task.Share)
				if isInside && t.Phase != task.Archived && table.Of(t).ReadOnly {
					found = append(found, archive{s, t.Share})
				}
			}
		case s.shelves[0].Task.ReadOnly:
			found = append(found, archive{s, s.localName()})
		}
	}
	return found, nil
}

// isWithin reports whether a subvolume is the share outer, or one of its parts.
func isWithin(name, outer string) bool {
	return name == outer || slices.Contains(sharetree.NamesAround(name), outer)
}

// freezeArchives makes those archives read-only that need no further restore, and returns the others. due are the shares that have
// not been recovered.
func (r *recovering) freezeArchives(ctx context.Context, archives []archive, due []*lostShare) (rest []archive, _ error) {
	var failures []error
	for _, a := range archives {
		changesIt := func(s *lostShare) bool {
			return s == a.in || (s.pool.Name == a.in.pool.Name && isWithin(s.localName(), a.name))
		}
		if slices.ContainsFunc(due, changesIt) {
			rest = append(rest, a)
		} else if err := r.freeze(ctx, a); err != nil {
			failures = append(failures, fmt.Errorf("make %s read-only again: %w", a.name, err))
		}
	}
	return rest, errors.Join(failures...)
}

func (r *recovering) freeze(ctx context.Context, a archive) error {
	pool, leave, err := r.Pools.Writable(ctx, a.in.pool.UUID, a.in.pool.Name)
	if err != nil {
		return err
	}
	defer leave()
	share, err := pool.Share(ctx, a.name)
	if shares.IsGone(err) { // the owner has accepted that the part is missing
		return nil
	}
	if err != nil {
		return err
	}
	return pool.Freeze(ctx, share.AsArchive())
}
