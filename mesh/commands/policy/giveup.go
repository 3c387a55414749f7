package policy

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/placement"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
)

// GivenUp lists the effects of giving up a place.
type GivenUp struct {
	Archived []state.Task
	Edited   []state.Policy // as they are afterwards
	Removed  []state.Policy
	Grants   []state.Grant
	Placed   []Placed // by the policies that choose their places, instead of the copies that end
	Uncopied []string // the shares that lose their last enabled task with a target

	WasAwaited bool // by the configuration, or as a state.FormerPlace
}

// IsZero reports whether nothing waited for the place.
func (g GivenUp) IsZero() bool {
	return len(g.Archived)+len(g.Edited)+len(g.Removed)+len(g.Grants) == 0 && !g.WasAwaited
}

// leaving is the places that are given up together. Each is a pool or a vault or, without a pool, a whole appliance.
type leaving []state.PolicyTarget

func (l leaving) has(holder certs.ID, pool string) bool {
	return slices.Contains(l, state.PolicyTarget{Appliance: holder, Pool: pool}) || l.hasAppliance(holder)
}

func (l leaving) hasAppliance(id certs.ID) bool {
	return slices.Contains(l, state.PolicyTarget{Appliance: id})
}

func (l leaving) isTargetOf(t state.Task) bool { return l.has(t.Target, t.TargetPool) }

func (l leaving) isNamedBy(to state.PolicyTarget) bool { return l.has(to.Appliance, to.Pool) }

func (l leaving) isFormer(p state.FormerPlace) bool { return l.has(p.Holder, p.Pool) }

// GiveUp ends the tasks, the part in policies and the grants of vaults or, without a pool, of appliances. It deletes no
// snapshot, and keeps the settings of the places. Repeating it completes an interrupted call.
//
// The task of a share that has moved to one of the appliances stays, so that the owner can get the share back. withShares
// gives up those of a completed failover too.
func (svc *Service) GiveUp(ctx context.Context, places []state.PolicyTarget, withShares, dry bool) (GivenUp, error) {
	r, done, err := svc.begin(ctx)
	if err != nil {
		return GivenUp{}, err
	}
	defer done()
	table, err := state.Read(svc.Store, shares.Read)
	if err != nil {
		return GivenUp{}, fmt.Errorf("read shares: %w", err)
	}
	lost := leaving(places)
	users := seq.Filter(r.tasks, func(t state.Task) bool {
		hasMoved := lifecycle.PhaseOf(t).InHandover() || (!t.Enabled && shares.HasMoved(table.Of(t).Role) && !withShares)
		stays := hasMoved && lost.hasAppliance(t.Target)
		return lost.isTargetOf(t) && !stays
	})
	g, err := svc.planGivingUp(ctx, r, lost, withoutArchived(users))
	if err != nil || dry {
		return g, err
	}
	return g, svc.giveUp(ctx, r, lost, g)
}

// giveUp carries out a plan. The policies and grants change last and together, so that a repetition finds the same plan.
func (svc *Service) giveUp(ctx context.Context, r records, lost leaving, g GivenUp) error {
	if g.IsZero() {
		return nil
	}
	defer svc.Store.FlushMirror()
	if err := svc.Store.Update(func(tx *state.Tx) error { return r.rememberSettings(tx, lost) }); err != nil {
		return fmt.Errorf("store the settings of the place: %w", err)
	}
	if err := svc.archiveAll(g.Archived, false); err != nil {
		return err
	}
	for _, p := range g.Removed {
		var releases []tasks.Revision
		for _, t := range r.tasksOf(p.Name) {
			releases = append(releases, tasks.Revision{Task: t, Release: true})
		}
		if _, err := svc.reviseTasks(&r, releases, false); err != nil {
			return err
		}
	}
	if err := svc.Store.Update(func(tx *state.Tx) error { return g.store(tx, lost) }); err != nil {
		return fmt.Errorf("store policies and grants: %w", err)
	}
	for _, grant := range g.Grants {
		event.GrantWithdrawn(svc.GranteeOf(grant), grant.PoolName).Publish(svc.Log)
	}
	r, err := state.Read(svc.Store, readRecords)
	if err != nil {
		return err
	}
	svc.reconcile(ctx, r, false)
	svc.Inventory.Expire()
	return nil
}

func (g GivenUp) store(tx *state.Tx, lost leaving) error {
	for _, p := range g.Edited {
		if err := tx.PutPolicy(p); err != nil {
			return err
		}
	}
	for _, p := range g.Removed {
		if err := tx.KeepExclusions(p); err != nil {
			return err
		}
		if err := tx.DeletePolicy(p.Name); err != nil {
			return err
		}
	}
	for _, grant := range g.Grants {
		if err := tx.DeleteGrant(grant.Peer, grant.Pool); err != nil {
			return err
		}
	}
	return tx.ChangeAppliance(func(me *state.Appliance) { me.FormerPlaces = slices.DeleteFunc(me.FormerPlaces, lost.isFormer) })
}

// planGivingUp returns the effects of giving up some places and archiving users. It fails if one of those tasks refuses.
func (svc *Service) planGivingUp(ctx context.Context, r records, lost leaving, users []state.Task) (GivenUp, error) {
	if err := svc.archiveAll(users, true); err != nil {
		return GivenUp{}, err
	}
	me, err := state.Read(svc.Store, (*state.Tx).Appliance)
	if err != nil {
		return GivenUp{}, fmt.Errorf("read appliance: %w", err)
	}
	grants, err := state.Read(svc.Store, (*state.Tx).Grants)
	if err != nil {
		return GivenUp{}, fmt.Errorf("read grants: %w", err)
	}
	rest := r.without(lost, users)
	g := GivenUp{
		Archived:   users,
		Grants:     seq.Filter(grants, func(g state.Grant) bool { return lost.hasAppliance(g.Peer) || lost.has(svc.Me, g.PoolName) }),
		WasAwaited: slices.ContainsFunc(me.FormerPlaces, lost.isFormer),
	}
	for _, t := range users {
		if t.Enabled && lost.isTargetOf(t) && !rest.copies(t.ShareUUID) {
			g.Uncopied = append(g.Uncopied, t.Share)
		}
	}
	slices.Sort(g.Uncopied)
	g.Uncopied = slices.Compact(g.Uncopied)

	hasChosenLost := func(p state.Policy) bool {
		sentThere := func(t state.Task) bool { return t.Policy == p.Name && lost.isTargetOf(t) } // it may be archived already
		return len(p.Targets) == 0 && slices.ContainsFunc(r.tasks, sentThere)
	}
	var afterwards placement.Result
	// A policy that chooses its places also counts the copies of other policies and of tasks made by hand.
	choosesPlaces := func(p state.Policy) bool { return len(p.Targets) == 0 }
	if slices.ContainsFunc(r.policies, hasChosenLost) || (len(users) > 0 && slices.ContainsFunc(r.policies, choosesPlaces)) {
		afterwards = svc.reconcile(ctx, rest, true)
		g.Placed = placed(afterwards)
	}
	for _, p := range r.policies {
		left := lost.withoutTargets(p)
		if hasChosenLost(p) {
			left.Copies = rest.possibleCopies(p, afterwards.Goals)
		}
		switch left.Copies {
		case p.Copies:
		case 0:
			g.Removed = append(g.Removed, left)
		default:
			g.Edited = append(g.Edited, left)
		}
	}
	return g, nil
}

// withoutTargets returns p without the targets that are leaving. If it loses all, its Copies are 0.
func (l leaving) withoutTargets(p state.Policy) state.Policy {
	if len(p.Targets) > 0 {
		p.Targets = slices.DeleteFunc(slices.Clone(p.Targets), l.isNamedBy)
		p.Copies = int64(len(p.Targets))
	}
	return p
}

// without returns the records from which a dry run decides what happens once some places and tasks are gone.
func (r records) without(lost leaving, users []state.Task) records {
	rest := r
	rest.tasks = seq.Filter(r.tasks, func(t state.Task) bool {
		return !slices.ContainsFunc(users, func(user state.Task) bool { return user.Name == t.Name })
	})
	rest.policies = nil
	for _, p := range r.policies {
		if left := lost.withoutTargets(p); left.Copies > 0 {
			rest.policies = append(rest.policies, left)
		}
	}
	rest.peers = seq.Filter(r.peers, func(p state.Peer) bool { return !lost.hasAppliance(p.ID) })
	for _, place := range lost {
		if place.Pool == "" {
			rest.peers = append(rest.peers, state.Peer{ID: place.Appliance, Trust: state.TrustWithdrawn})
		}
	}
	return rest
}

// copies reports whether an enabled task copies a share to some place.
func (r records) copies(share btrfs.UUID) bool {
	return slices.ContainsFunc(r.tasks, func(t state.Task) bool { return t.ShareUUID == share && t.Enabled && !t.LocalOnly })
}

// possibleCopies returns the number of copies that a policy which chooses its places can still make. While one of its shares
// has no copy at all, it keeps asking for a place.
func (r records) possibleCopies(p state.Policy, goals []placement.Goal) int64 {
	goals = seq.Filter(goals, func(g placement.Goal) bool { return g.Policy == p.Name })
	if len(goals) == 0 { // it is disabled, or its shares are not there
		return p.Copies
	}
	var possible int64
	for _, g := range goals {
		possible = max(possible, int64(len(g.Tasks)))
		if !r.copies(g.Share.UUID) {
			possible = max(possible, 1)
		}
	}
	return min(p.Copies, possible)
}
