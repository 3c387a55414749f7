package recovery

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/internal/model"
	"btrmesh/internal/nesting"
	"btrmesh/mesh/internal/inventory"
)

// NewerSnapshot is a snapshot with work that a recovered share lacks.
type NewerSnapshot struct {
	Name string
	In   inventory.Copy
	Task string // restores it
}

// findNewer looks for work that a share which is already here lacks, in the replicas that no task continues yet.
func (svc *Service) findNewer(ctx context.Context, p *recoveryPlan, s *lostShare) error {
	pool, leave, err := svc.Pools.Look(ctx, s.pool)
	if err != nil {
		return err
	}
	defer leave()
	share, err := pool.ShareByUUID(ctx, s.present)
	if err != nil {
		return fmt.Errorf("inspect %s: %w", s.name, err)
	}
	restoration, _, err := svc.Catalog.In(pool).Restoration(share)
	if err != nil {
		return fmt.Errorf("read the origin of %s: %w", s.name, err)
	}
	var continued []*shelf
	for _, t := range s.tasks {
		if t.shelf != nil && !t.Recovering {
			continued = append(continued, t.shelf)
		}
	}
	known := p.historyOf(continued)
	for _, t := range s.tasks {
		if t.shelf == nil || !t.Recovering {
			continue
		}
		newest, _, found := nesting.Newest(p.historyOf([]*shelf{t.shelf}), true)
		if found && newest.Share != s.present && hasUnknownWork(newest, restoration.Forks, known, s.history) {
			s.newer = append(s.newer, NewerSnapshot{Name: newest.Name, In: t.shelf.Copy, Task: t.Name})
		}
	}
	return nil
}

// hasUnknownWork reports whether a share lacks the work in a snapshot. forks are those of the share, known
// is the history of its continued replicas, and all is that of all replicas.
func hasUnknownWork(s model.Snapshot, forks model.Forks, known, all []model.Snapshot) bool {
	if len(forks) > 0 && s.Provenance.Sequence != 0 {
		return !forks.Supersedes(s)
	}
	if len(known) == 0 {
		return false
	}
	// Without records, only the order tells. A later snapshot of the same subvolume has the work too.
	for _, later := range slices.Backward(all) {
		isKnown := slices.ContainsFunc(known, func(k model.Snapshot) bool { return k.Origin == later.Origin })
		if isKnown && later.Share == s.Share {
			return false
		}
		if later.Origin == s.Origin {
			break
		}
	}
	return true
}
