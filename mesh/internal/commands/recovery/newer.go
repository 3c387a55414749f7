package recovery

import (
	"context"
	"fmt"
	"math"
	"slices"

	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/snapshot/nesting"
	"btrmesh/internal/support/seq"
	"btrmesh/mesh/internal/commands/restore"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/internal/facts/sharetree"
)

// NewerSnapshot is a snapshot with work that a recovered share may lack.
type NewerSnapshot struct {
	Name string
	In   inventory.Copy
	Task string // restores it
}

// findNewer looks for work that a share which is already here lacks, in the replicas that no task continues yet.
func (svc *Service) findNewer(ctx context.Context, p *recoveryPlan, s *lostShare) error {
	pool, leave, err := svc.lookAt(ctx, s.pool)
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
	live := model.Position{Subvolume: s.present, Sequence: math.MaxUint64, Exact: true, Forks: restoration.Forks}
	reversions, err := svc.Catalog.In(pool).Reversions()
	if err != nil {
		return err
	}
	if last, isReverted := reversions.Last(s.present); isReverted { // it may have been recovered in place
		live.Forks = last.Forks
	}
	var commits model.Commits
	for _, t := range s.tasks {
		if t.shelf == nil {
			continue
		}
		states := model.Positions(p.finder.HistoryIn([]*restore.Shelf{t.shelf}))
		if !t.Recovering { // the share continues this replica
			states = append(states, live)
		}
		commits = append(commits, states)
	}
	for _, t := range s.tasks {
		if t.shelf == nil || !t.Recovering {
			continue
		}
		newest, _, found := nesting.Newest(p.finder.HistoryIn([]*restore.Shelf{t.shelf}), true)
		if found && newest.Share != s.present && !commits.Compare(live, newest.Position()).Covers() {
			s.newer = append(s.newer, NewerSnapshot{Name: newest.Name, In: t.shelf.Copy, Task: t.Name})
		}
	}
	return nil
}

// noteNewerWork looks for work that a recovered share lacks, in the replicas for which a policy has added tasks since.
func (svc *Service) noteNewerWork(p *recoveryPlan, s *lostShare) {
	for _, t := range s.tasks {
		if t.shelf == nil || t.Recovering {
			continue
		}
		held := t.shelf.Copy
		note := func(snapshot string) {
			place := svc.Peers.NameOf(held.ID.Holder) + ":" + held.PoolName
			noted := seq.Filter(p.notices, func(n restore.Notice) bool { return n.Kind == restore.NewerWorkFound && n.Snapshot == snapshot })
			if sharetree.InPool(noted, func(n restore.Notice) string { return n.Share }).At(s.name).IsCovered() {
				return
			}
			p.note(restore.Notice{Kind: restore.NewerWorkFound, Share: s.name, Task: t.Name, Snapshot: snapshot, Appliance: place})
		}
		for _, alarm := range held.Alarms {
			if alarm.Kind == model.AbandonedBranch {
				note(alarm.Snapshot)
			}
		}
		inv := p.finder.Reported()
		lacksIt := func(c inventory.Copy) bool {
			return model.Compare(inv.Position(c), inv.Position(held)) == model.Diverged
		}
		if slices.ContainsFunc(inv.CopiesOf(t.ShareUUID), lacksIt) { // the next run raises the alarm
			note(held.SnapshotName)
		}
	}
}
