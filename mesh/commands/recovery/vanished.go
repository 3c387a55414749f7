package recovery

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/phrase"
	"btrmesh/internal/seq"
	"btrmesh/internal/step"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/advice"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
)

// planVanished adds the shares whose tasks have survived them, as after the death of a data disk.
func (svc *Service) planVanished(ctx context.Context, p *recoveryPlan, table shares.Table) error {
	for _, v := range svc.Pools.List() {
		tasks := seq.Filter(slices.Concat(table.Tasks, svc.leftOnFormerDisk(table.Tasks, v)), func(t state.Task) bool {
			return t.Pool == v.UUID && lifecycle.KindOf(t).OfShare()
		})
		if _, isReplaced := svc.replacementOf(ctx, v); len(tasks) == 0 || (!v.IsOpen() && !isReplaced) { // it is one of the gaps
			continue
		}
		slices.SortStableFunc(tasks, func(a, b state.Task) int {
			return cmp.Or(cmp.Compare(a.Share, b.Share), seq.TrueFirst(a.Enabled, b.Enabled),
				seq.TrueFirst(a.Phase != task.Archived, b.Phase != task.Archived), seq.TrueFirst(!a.LocalOnly, !b.LocalOnly))
		})
		tasks = slices.CompactFunc(tasks, func(a, b state.Task) bool { return a.Share == b.Share })
		if err := svc.planVanishedIn(ctx, p, v, table, tasks); err != nil {
			return err
		}
	}
	return nil
}

// leftOnFormerDisk returns the archived tasks of the disk whose name v has taken, moved to v. A pool that has only such
// tasks changes its disk without an adoption.
func (svc *Service) leftOnFormerDisk(all []state.Task, v pools.View) (moved []state.Task) {
	present := svc.Pools.List()
	for _, t := range all {
		hasPool := slices.ContainsFunc(present, func(other pools.View) bool { return other.UUID == t.Pool })
		if t.Phase == task.Archived && t.PoolName == v.Name && !hasPool {
			t.Pool = v.UUID
			moved = append(moved, t)
		}
	}
	return moved
}

// planVanishedIn is planVanished for one pool. tasks has one for each share, outer ones first.
func (svc *Service) planVanishedIn(ctx context.Context, p *recoveryPlan, v pools.View, table shares.Table, tasks []state.Task) error {
	pool, leave, err := svc.lookAt(ctx, v)
	if err != nil {
		return err
	}
	defer leave()
	for _, t := range tasks {
		isPlanned := slices.ContainsFunc(p.shares, func(s *lostShare) bool { return s.name == t.Share && s.pool.Name == v.Name })
		if isPlanned || t.Recovering {
			continue
		}
		s, err := svc.findVanished(ctx, pool, t)
		if err != nil {
			return fmt.Errorf("find the share of %s: %w", t.Name, err)
		}
		if !s.present.IsZero() {
			if err := svc.noteIgnoredFiles(p, pool, s); err != nil {
				return err
			}
			continue
		}
		if p.ofTasks[t.Pool] == nil {
			if p.ofTasks[t.Pool], err = svc.Restores.FindCopiesOf(ctx, pool, tasks...); err != nil {
				return err
			}
			p.ofTasks[t.Pool].AwaitLate() // any place may have taken the share over
		}
		s.pool = v
		s.outer = p.restorerOf(s)
		if s.isFolder, err = svc.staysFolder(ctx, p, s); err != nil {
			return err
		}
		if s.outer == nil && !svc.isWantedBack(p, s, table.Of(t)) {
			continue
		}
		if s.problem == nil {
			s.problem = svc.chooseFor(ctx, p, s)
		}
		p.shares = append(p.shares, s)
	}
	return nil
}

// findVanished looks for the share of a task, and for whatever has its name instead.
func (svc *Service) findVanished(ctx context.Context, pool *pools.Pool, t state.Task) (*lostShare, error) {
	s := &lostShare{task: &t, name: t.Share}
	found, err := svc.Catalog.In(pool).Find(ctx, t)
	switch {
	case shares.IsGone(err):
		return s, nil
	case err != nil:
		return nil, err
	case found.Relation.Continues():
		s.present = found.Subvolume.UUID
		return s, nil
	}
	s.vacant, err = revert.IsEmpty(ctx, pool, found.Subvolume)
	switch {
	case s.vacant:
	case t.Pool != pool.UUID || found.Record.OnFormerDisk:
		adopt := phrase.Option("run "+step.AdoptCopies(pool.Name).String(), "continue the copied shares instead")
		s.problem = phrase.Wrap(errNameTaken, "%s. If you have copied the share there, %s. Otherwise %s",
			errNameTaken, adopt, makeRoom(found.Subvolume))
	default:
		s.problem = nameTaken(found.Subvolume)
	}
	return s, err
}

// isWantedBack reports whether a recovery restores a share that is gone. If not, it notes the reason.
func (svc *Service) isWantedBack(p *recoveryPlan, s *lostShare, record state.Share) bool {
	t := *s.task
	f := p.ofTasks[t.Pool]
	siblings := f.SiblingsOf(t)
	for _, at := range f.Shelves {
		if at.Copy.State == inventory.Promoted && slices.ContainsFunc(siblings, at.IsWrittenBy) && t.Phase != task.Archived {
			p.note(svc.leftOutPromoted(t.Share, at.Copy))
			p.vacated = append(p.vacated, t.Pool)
			return false
		}
	}
	history := f.HistoryOf(t.ShareUUID, siblings)
	gone := vanished{
		role:         record.Role,
		isNamed:      slices.Contains(p.options.Shares, t.Share),
		isEnabled:    t.Enabled,
		isDeselected: t.Phase == task.Archived && t.Policy != "",
		isBlocked:    s.problem != nil,
		isFolder:     s.isFolder,
		hasCopy:      len(history) > 0,
		hasLostHeir:  len(history) > 0 && shares.HasMoved(record.Role) && !p.hasHeir(history[len(history)-1]),
		wasSent:      slices.ContainsFunc(siblings, func(other state.Task) bool { return !other.LocalOnly && !other.Base.IsZero() }),
		wasDeleted:   len(f.TakenOf(t.ShareUUID)) > 0,
	}
	returns, told := gone.fate()
	switch told.(type) {
	case finding.NoLongerCopied:
		p.note(finding.Notice{Share: t.Share, Finding: finding.NoLongerCopied{Last: finding.LastCopy{Share: t.Share, Task: t.Name}}})
	case finding.LeftOutUncopied:
		p.note(finding.Notice{Share: t.Share, Finding: finding.LeftOutUncopied{Task: t.Name, Snapshot: f.LastBeforePart(t)}})
	case finding.LeftOutDeleted:
		p.note(finding.Notice{Share: t.Share, Finding: told})
	case finding.StaysFolder:
		restoringTask := ""
		if gone.hasCopy || gone.wasSent {
			restoringTask = t.Name
		}
		p.note(s.folderNotice(restoringTask))
	case finding.StaysDisabled:
		s.notices = append(s.notices, finding.Notice{Share: t.Share, Finding: finding.StaysDisabled{Task: t.Name}})
	}
	return returns
}

// vanished has the facts about a share that is gone, and whose tasks have survived.
type vanished struct {
	role         state.Role
	isNamed      bool // by the owner
	isEnabled    bool // one of its tasks is
	isDeselected bool // its policy has archived its tasks
	isBlocked    bool // a share with files has its name
	isFolder     bool // see staysFolder
	hasCopy      bool // in a place that was searched
	hasLostHeir  bool // it has moved and has a copy, and is not known to exist anywhere else
	wasSent      bool
	wasDeleted   bool // its local snapshots remain, so it was not lost with its disk
}

// fate reports whether a recovery restores the share. It also returns the finding that the owner gets, without its fields, or nil.
func (v vanished) fate() (returns bool, notice finding.Finding) {
	switch {
	case v.hasLostHeir && v.role == shares.Copy: // the other roles lead to a failback
		return false, finding.NoLongerCopied{}
	case shares.HasMoved(v.role):
		return false, nil
	case v.isNamed:
		return true, nil
	case v.isEnabled && v.isFolder:
		return false, finding.StaysFolder{}
	case v.isEnabled && !v.hasCopy && !v.wasSent:
		return false, finding.LeftOutUncopied{}
	case v.isEnabled && v.wasDeleted:
		return false, finding.LeftOutDeleted{}
	case v.isEnabled:
		return true, nil
	case !v.hasCopy, v.role == shares.Deleted:
		return false, nil
	case v.wasDeleted, v.isDeselected, v.isBlocked, v.isFolder:
		return false, finding.NoLongerCopied{}
	default:
		return true, finding.StaysDisabled{}
	}
}

// askStandIns renews the reports of the members with a promoted replica, so that leftOutPromoted can name the failback.
func (svc *Service) askStandIns(ctx context.Context, p *recoveryPlan) {
	isAsked := map[certs.ID]bool{}
	for _, at := range p.finder.Shelves {
		holder := at.Copy.ID.Holder
		if at.Copy.State != inventory.Promoted || isAsked[holder] {
			continue
		}
		isAsked[holder] = true
		if _, err := svc.Inventory.Ask(ctx, holder); err != nil { // the hint then leads to its status
			svc.Log.Warn("stand-in not asked", "peer", svc.Peers.NameOf(holder), "err", err)
		}
	}
}

// leftOutPromoted returns the notice for a share whose copy c has become live on another appliance.
func (svc *Service) leftOutPromoted(share string, c inventory.Copy) finding.Notice {
	tree := sharetree.Of(svc.Inventory.Among(func(id certs.ID) bool { return id == c.ID.Holder }))
	adviser := advice.Adviser{Me: svc.Me, NameOf: svc.Peers.NameOf}
	return finding.Notice{Share: share, Finding: finding.LeftOutPromoted{Next: adviser.ForPromoted(tree, c)}}
}
