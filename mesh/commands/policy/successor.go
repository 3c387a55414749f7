package policy

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/placement"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/state/task"
)

// ReplaceableTargets returns the other appliances to which tasks or policies send, apart from successor. It includes those
// that successor has replaced already, so that repeating a replacement succeeds.
func (svc *Service) ReplaceableTargets(successor certs.ID) ([]certs.ID, error) {
	r, err := state.Read(svc.Store, readRecords)
	if err != nil {
		return nil, err
	}
	var targets []certs.ID
	add := func(id certs.ID) {
		if !id.IsZero() && id != svc.Me && id != successor && !slices.Contains(targets, id) {
			targets = append(targets, id)
		}
	}
	for _, t := range r.tasks {
		add(t.Target)
	}
	for _, p := range r.policies {
		for _, to := range p.Targets {
			add(to.Appliance)
		}
	}
	for _, peer := range r.peers {
		if peer.Successor == successor && !successor.IsZero() {
			add(peer.ID)
		}
	}
	return targets, nil
}

// ReplaceTarget makes the tasks and policies that sent to a lost appliance send to its successor, which also gets its
// bandwidth limit and lanes. It returns the names of those tasks that are not archived. Repeating it completes an interrupted call.
func (svc *Service) ReplaceTarget(ctx context.Context, lost certs.ID, successor state.Peer, dry bool) ([]string, error) {
	r, done, err := svc.begin(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	s := succession{records: r, lost: lost, successor: successor.ID, isMember: svc.isHolder}
	if !dry && len(s.poolsInUse()) > 0 {
		s.successorPools = svc.poolNamesOf(ctx, successor)
	}
	changes := s.retargetings()
	var names []string
	for _, change := range changes {
		isArchived := func(t state.Task) bool { return t.Name == change.Task && t.Phase == task.Archived }
		if change.Revive || !slices.ContainsFunc(r.tasks, isArchived) {
			names = append(names, change.Task)
		}
	}
	if dry {
		return names, nil
	}
	if err := svc.passLine(&r, lost, successor.ID); err != nil {
		return nil, err
	}
	if err := svc.Tasks.Retarget(changes, successor.ID); err != nil {
		return nil, err
	}
	return names, svc.Store.Update(func(tx *state.Tx) error {
		for _, p := range seq.Filter(r.policies, s.namesLost) {
			if err := tx.PutPolicy(s.retargeted(p)); err != nil {
				return fmt.Errorf("store policy %s: %w", p.Name, err)
			}
		}
		return nil
	})
}

func (svc *Service) isHolder(id certs.ID) bool { return id == svc.Me || svc.Members.Has(id) }

func (svc *Service) poolNamesOf(ctx context.Context, peer state.Peer) []string {
	info, err := svc.Contact.InfoOf(ctx, peer)
	if err != nil { // the runs report a pool that it lacks
		svc.Log.Warn("pools of the successor not listed", "peer", peer.Name, "err", err)
	}
	var names []string
	for _, pool := range info.Pools {
		names = append(names, pool.Name)
	}
	return names
}

// passLine gives a successor the transfer settings of a lost appliance, unless it has its own, and records the succession.
func (svc *Service) passLine(r *records, lost, successor certs.ID) error {
	old := r.peer(lost)
	if old.Successor == successor && !old.Draining {
		return nil
	}
	err := svc.changePeer(r, successor, false, func(p *state.Peer) {
		p.SetLimit(cmp.Or(p.Limit(), old.Limit()))
		p.Lanes = cmp.Or(p.Lanes, old.Lanes)
	})
	if err != nil {
		return err
	}
	svc.Limits.SetPeer(successor, r.peer(successor).Limit())
	return svc.changePeer(r, lost, false, func(p *state.Peer) {
		p.Successor = successor
		p.Draining = false
	})
}

// succession decides how the tasks and policies for a lost appliance pass to its successor.
type succession struct {
	records
	lost, successor certs.ID
	successorPools  []string // empty if unknown
	isMember        func(certs.ID) bool
}

// poolsInUse returns the pools of the lost appliance to which tasks have sent.
func (s succession) poolsInUse() []string {
	var names []string
	for _, t := range s.tasks {
		if t.Target == s.lost && !slices.Contains(names, t.TargetPool) {
			names = append(names, t.TargetPool)
		}
	}
	return names
}

// poolFor returns the pool that takes the place of one of the lost appliance. It has another name only if there is no choice.
func (s succession) poolFor(old string) string {
	if old != "" && len(s.successorPools) == 1 && len(s.poolsInUse()) == 1 {
		return s.successorPools[0]
	}
	return old
}

// retargetings returns the changes to the tasks. One whose copy another task already continues stays as it is.
func (s succession) retargetings() []tasks.Retargeting {
	var changes []tasks.Retargeting
	for _, t := range s.tasks {
		if t.Target != s.lost || lifecycle.KindOf(t) == lifecycle.Restore {
			continue
		}
		pool := s.poolFor(t.TargetPool)
		continuesIt := func(other state.Task) bool {
			sendsThere := other.Target == s.successor && other.TargetPool == pool && other.Phase != task.Archived
			return sendsThere && (other.Replica() == t.Replica() || other.ShareUUID == t.ShareUUID)
		}
		if s.successor.IsZero() || !slices.ContainsFunc(s.tasks, continuesIt) {
			changes = append(changes, tasks.Retargeting{Task: t.Name, Pool: pool, Revive: s.isMissedByPolicy(t)})
		}
	}
	return changes
}

// isMissedByPolicy reports whether t is archived, although its share is still copied and its policy wants another copy of it.
func (s succession) isMissedByPolicy(t state.Task) bool {
	i := s.indexOf(t.Policy)
	if t.Phase != task.Archived || i < 0 || s.policies[i].Disabled {
		return false
	}
	p := s.policies[i]
	siblings := seq.Filter(shares.TasksOf(s.tasks, t.ShareUUID), func(other state.Task) bool { return other.Phase != task.Archived })
	ofPolicy := seq.Filter(siblings, func(other state.Task) bool { return other.Policy == p.Name && s.isMember(other.Target) })
	isSelected := placement.Selects(p, placement.Share{Name: t.Share, PoolName: t.PoolName})
	mayUseLost := len(p.Targets) == 0 || s.namesLost(p)
	isSentThere := slices.ContainsFunc(siblings, func(other state.Task) bool { return other.Target == s.lost })
	return isSelected && mayUseLost && !isSentThere && len(siblings) > 0 && int64(len(ofPolicy)) < p.Copies
}

func (s succession) namesLost(p state.Policy) bool {
	return slices.ContainsFunc(p.Targets, func(to state.PolicyTarget) bool { return to.Appliance == s.lost })
}

// retargeted returns p with the successor in the place of the lost appliance.
func (s succession) retargeted(p state.Policy) state.Policy {
	var targets []state.PolicyTarget
	for _, to := range p.Targets {
		if to.Appliance == s.lost {
			to = state.PolicyTarget{Appliance: s.successor, Pool: s.poolFor(to.Pool)}
			if slices.ContainsFunc(p.Targets, func(named state.PolicyTarget) bool { return named.Holder() == to.Holder() }) {
				continue
			}
		}
		targets = append(targets, to)
	}
	p.Targets = targets
	p.Copies = int64(len(targets))
	return p
}
