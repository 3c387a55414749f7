package recovery

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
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
	live := livePosition(s.present, restoration.Forks)
	reversions, err := svc.Catalog.In(pool).Reversions()
	if err != nil {
		return err
	}
	if last, isReverted := reversions.Last(s.present); isReverted { // it may have been recovered in place
		live.Forks = last.Forks
	}
	s.newer = s.workLackedBy(p.finder, live, func(t recoveredTask) bool { return t.Recovering })
	return nil
}

// noteNewerWork is like findNewer for a share whose recovery has finished. Its pool may be away, so it relies on reports.
func (svc *Service) noteNewerWork(p *recoveryPlan, s *lostShare) {
	isFinished := func(t recoveredTask) bool { return !t.Recovering }
	finished := seq.Filter(s.tasks, isFinished)
	if len(finished) == 0 {
		return
	}
	current := slices.MinFunc(finished, func(a, b recoveredTask) int { return seq.TrueFirst(a.Enabled, b.Enabled) })
	live := livePosition(current.ShareUUID, nil)
	if copies := p.finder.Reported().CopiesOf(current.ShareUUID); len(copies) > 0 {
		newest := slices.MaxFunc(copies, func(a, b inventory.Copy) int { return cmp.Compare(a.Sequence, b.Sequence) })
		live.Forks = p.finder.Reported().Position(newest).Forks
	}
	for _, newer := range s.workLackedBy(p.finder, live, isFinished) {
		noted := seq.Filter(p.notices, func(n finding.Notice) bool {
			work, ok := n.Finding.(finding.WorkElsewhere)
			return ok && work.Snapshot == newer.Name
		})
		if !sharetree.InPool(noted, func(n finding.Notice) string { return n.Share }).At(s.name).IsCovered() {
			p.note(finding.Notice{Share: s.name, Finding: finding.WorkElsewhere{
				Task: newer.Task, Snapshot: newer.Name, Place: svc.Restores.PlaceOf(newer.In),
			}})
		}
	}
}

// noteIgnoredFiles names a place with files that a share lacks, because it was recovered from a filtered copy.
func (svc *Service) noteIgnoredFiles(p *recoveryPlan, pool *pools.Pool, s *lostShare) error {
	restoration, _, err := svc.Catalog.In(pool).Restoration(btrfs.Share{UUID: s.present})
	if err != nil {
		return fmt.Errorf("read the origin of %s: %w", s.name, err)
	}
	noted := seq.Filter(p.notices, func(n finding.Notice) bool {
		files, ok := n.Finding.(finding.IgnoredFilesElsewhere)
		return ok && files.Pool == pool.Name
	})
	if len(restoration.Forks) == 0 || sharetree.InPool(noted, func(n finding.Notice) string { return n.Share }).At(s.name).IsCovered() {
		return nil
	}
	live := livePosition(s.present, restoration.Forks)
	lostFilesOf := restoration.Forks.LostIgnoredFilesOf
	isAbandoned := func(a model.Alarm) bool { return a.Kind == model.AbandonedBranch }
	for _, c := range p.finder.Reported().Copies() {
		awaitsRun := c.Ignored.IsZero() && model.Compare(live, p.finder.Reported().Position(c)) == model.NewerInPart
		awaitsOwner := slices.ContainsFunc(c.EarlierShares, lostFilesOf) && slices.ContainsFunc(c.Alarms, isAbandoned)
		if awaitsRun || awaitsOwner {
			p.note(finding.Notice{Share: s.name, Finding: finding.IgnoredFilesElsewhere{Pool: pool.Name, Place: svc.Restores.PlaceOf(c)}})
			break
		}
	}
	return nil
}

// livePosition returns a position after all snapshots of a subvolume.
func livePosition(subvolume btrfs.UUID, forks model.Forks) model.Position {
	return model.Position{Subvolume: subvolume, Sequence: math.MaxUint64, Exact: true, Forks: forks}
}

// workLackedBy returns the snapshots with work that live lacks, in the replicas of the wanted tasks.
func (s *lostShare) workLackedBy(f *restore.Finder, live model.Position, wanted func(recoveredTask) bool) []NewerSnapshot {
	var continued, waiting []*restore.Shelf
	for _, t := range s.tasks {
		switch {
		case t.shelf == nil:
		case t.Recovering:
			waiting = append(waiting, t.shelf)
		default:
			continued = append(continued, t.shelf)
		}
	}
	lacked := f.WorkLackedBy(live, continued, waiting)
	var newer []NewerSnapshot
	for _, t := range seq.Filter(s.tasks, wanted) {
		for _, name := range lacked[t.shelf] {
			newer = append(newer, NewerSnapshot{Name: name, In: t.shelf.Copy, Task: t.Name})
		}
	}
	return newer
}
