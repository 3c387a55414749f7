package policy

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
	"btrmesh/state/task"
)

// GivenUp lists the effects of giving up a place.
type GivenUp struct {
	Archived []state.Task
	Edited   []state.Policy // as they are afterwards
	Removed  []state.Policy
	Grants   []state.Grant
	Uncopied []string // the shares that lose their last enabled task with a target

	WasAwaited bool // by the configuration, or as a state.FormerPlace
}

// IsZero reports whether nothing waited for the place.
func (g GivenUp) IsZero() bool {
	return len(g.Archived)+len(g.Edited)+len(g.Removed)+len(g.Grants) == 0 && !g.WasAwaited
}

// lostPlace is a pool or a vault. Without a pool, it is a whole appliance.
type lostPlace state.PolicyTarget

func (l lostPlace) is(holder certs.ID, pool string) bool {
	return holder == l.Appliance && (l.Pool == "" || pool == l.Pool)
}

func (l lostPlace) isTargetOf(t state.Task) bool { return l.is(t.Target, t.TargetPool) }

func (l lostPlace) isNamedBy(to state.PolicyTarget) bool { return l.is(to.Appliance, to.Pool) }

func (l lostPlace) isFormer(p state.FormerPlace) bool { return l.is(p.Holder, p.Pool) }

// GiveUp takes a vault or, without a pool, an appliance out of the policies, and archives the tasks that send to it. It
// deletes no snapshot. Repeating it completes an interrupted call.
func (svc *Service) GiveUp(ctx context.Context, place state.PolicyTarget, dry bool) (GivenUp, error) {
	r, done, err := svc.begin(ctx)
	if err != nil {
		return GivenUp{}, err
	}
	defer done()
	lost := lostPlace(place)
	users := seq.Filter(r.tasks, func(t state.Task) bool {
		isMoving := lost.Pool == "" && lifecycle.PhaseOf(t).InHandover() // the owner must still be able to take its share back
		return lost.isTargetOf(t) && t.Phase != task.Archived && !isMoving
	})
	return svc.giveUp(ctx, r, lost, users, dry)
}

// giveUp archives users, and takes a place out of the policies and the former places.
func (svc *Service) giveUp(ctx context.Context, r records, lost lostPlace, users []state.Task, dry bool) (GivenUp, error) {
	me, err := state.Read(svc.Store, (*state.Tx).Appliance)
	if err != nil {
		return GivenUp{}, fmt.Errorf("read appliance: %w", err)
	}
	g := svc.planGivingUp(r, lost, users)
	g.WasAwaited = slices.ContainsFunc(me.FormerPlaces, lost.isFormer)
	if err := svc.archiveAll(users, true); err != nil || dry { // a task that refuses must not leave the others archived
		return g, err
	}
	defer svc.Store.FlushMirror()
	if err := svc.archiveAll(users, false); err != nil {
		return GivenUp{}, err
	}
	for _, p := range g.Removed {
		var releases []tasks.Revision
		for _, t := range r.tasksOf(p.Name) {
			releases = append(releases, tasks.Revision{Task: t, Release: true})
		}
		if _, err := svc.reviseTasks(&r, releases, false); err != nil {
			return GivenUp{}, err
		}
	}
	if err := svc.Store.Update(func(tx *state.Tx) error { return g.store(tx, lost) }); err != nil {
		return GivenUp{}, fmt.Errorf("store policies: %w", err)
	}
	if r, err = state.Read(svc.Store, readRecords); err != nil {
		return GivenUp{}, err
	}
	svc.reconcile(ctx, r, false)
	svc.Inventory.Expire()
	return g, nil
}

func (g GivenUp) store(tx *state.Tx, lost lostPlace) error {
	for _, p := range g.Edited {
		if err := tx.PutPolicy(p); err != nil {
			return err
		}
	}
	for _, p := range g.Removed {
		if err := tx.DeletePolicy(p.Name); err != nil {
			return err
		}
	}
	return tx.ChangeAppliance(func(me *state.Appliance) { me.FormerPlaces = slices.DeleteFunc(me.FormerPlaces, lost.isFormer) })
}

func (svc *Service) planGivingUp(r records, lost lostPlace, users []state.Task) GivenUp {
	g := GivenUp{Archived: users}
	uncopied := seq.Filter(users, func(t state.Task) bool {
		copiesElsewhere := func(other state.Task) bool {
			return other.ShareUUID == t.ShareUUID && other.Enabled && !other.LocalOnly && !lost.isTargetOf(other)
		}
		return t.Enabled && lost.isTargetOf(t) && !slices.ContainsFunc(r.tasks, copiesElsewhere)
	})
	for _, t := range uncopied {
		g.Uncopied = append(g.Uncopied, t.Share)
	}
	slices.Sort(g.Uncopied)
	g.Uncopied = slices.Compact(g.Uncopied)
	for _, p := range r.policies {
		isOwn := func(t state.Task) bool { return t.Policy == p.Name }
		before := p.Copies
		if len(p.Targets) > 0 {
			p.Targets = slices.DeleteFunc(slices.Clone(p.Targets), lost.isNamedBy)
			p.Copies = int64(len(p.Targets))
		} else if lost.Pool == "" && slices.ContainsFunc(users, isOwn) {
			p.Copies = min(p.Copies, svc.holdersWithout(lost.Appliance))
			if slices.ContainsFunc(uncopied, isOwn) { // it keeps asking for a place
				p.Copies = max(p.Copies, 1)
			}
		}
		switch p.Copies {
		case before:
		case 0:
			g.Removed = append(g.Removed, p)
		default:
			g.Edited = append(g.Edited, p)
		}
	}
	return g
}

// holdersWithout counts the other members, apart from one.
func (svc *Service) holdersWithout(lost certs.ID) int64 {
	return int64(len(seq.Filter(svc.Peers.Others(), func(m certs.Member) bool { return m.ID != lost })))
}
