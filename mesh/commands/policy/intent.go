package policy

import (
	"cmp"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/placement"
	"btrmesh/state"
)

// transientLifetime is how long a container's subvolume may exist before it is reported.
const transientLifetime = time.Hour

// ByProduct is a restored, moved-aside or container subvolume that a policy leaves out.
type ByProduct struct {
	Share  placement.Share
	Reason placement.SkipReason
	Policy state.Policy
	Nested []placement.Share // outermost first

	firstSeen time.Time
}

// ByProducts returns the by-products that have stayed until the last reconciliation. It omits promoted
// shares, which are assessed like any share without a copy.
func (svc *Service) ByProducts() []ByProduct {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(svc.byProducts), func(b ByProduct) bool {
		return b.Reason == placement.Transient && time.Since(b.firstSeen) < transientLifetime
	})
}

// withheldReasons are those for which a policy leaves out an ordinary subvolume without being told to.
var withheldReasons = []placement.SkipReason{
	placement.System, placement.OwnState, placement.HoldsKeys, placement.RockstorReplica, placement.OtherPool,
}

// Withheld returns the shares that the last reconciliation left without a copy for one of the withheldReasons.
func (svc *Service) Withheld() []placement.Skipped {
	return seq.Filter(svc.Unwanted(), func(s placement.Skipped) bool { return slices.Contains(withheldReasons, s.Reason) })
}

// Unwanted returns the shares that the last reconciliation left without a copy on purpose, including the excluded ones.
func (svc *Service) Unwanted() []placement.Skipped {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	return slices.Clone(svc.unwanted)
}

// publish makes the result of a reconciliation known to status and to other members.
func (svc *Service) publish(r records, result placement.Result) {
	skipped := unwanted(r, result)
	intent := inventory.Intent{Goals: svc.goals(result), Skipped: result.LeftOut}
	for _, s := range skipped {
		// A copy at the top of a pool is no part of a share, and health must notice if it displaces one.
		isCopyAtTop := s.Reason.IsByProduct() && s.Reason != placement.Transient && s.Share.Parent.IsZero()
		if !isCopyAtTop {
			intent.Skipped = append(intent.Skipped, s.Share.UUID)
		}
	}
	svc.Inventory.SetIntent(intent)

	svc.mu.Lock()
	defer svc.mu.Unlock()
	svc.byProducts = byProducts(r, skipped, svc.byProducts)
	svc.unwanted = skipped
	svc.untrusted = nil
	for _, g := range result.Goals {
		if g.Shortage.Cause == placement.Untrusted && !slices.Contains(svc.untrusted, g.Shortage.Holder) {
			svc.untrusted = append(svc.untrusted, g.Shortage.Holder)
		}
	}
}

// Untrusted returns the appliances that could have ended a shortage in the last reconciliation, had they been trusted.
func (svc *Service) Untrusted() []certs.ID {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	return slices.Clone(svc.untrusted)
}

// unwanted returns, once each, the shares that a policy leaves out on purpose and that nothing else copies.
func unwanted(r records, result placement.Result) []placement.Skipped {
	decided := map[btrfs.UUID]bool{}
	for _, g := range result.Goals {
		decided[g.Share.UUID] = true
	}
	for _, s := range result.Skipped {
		decided[s.Share.UUID] = decided[s.Share.UUID] || !s.Reason.IsDeliberate()
	}
	for _, t := range r.tasks {
		if t.Enabled && t.Policy == "" && lifecycle.KindOf(t) == lifecycle.Replicate {
			decided[t.ShareUUID] = true
		}
	}
	var list []placement.Skipped
	for _, s := range result.Skipped {
		if !decided[s.Share.UUID] {
			decided[s.Share.UUID] = true
			list = append(list, s)
		}
	}
	return list
}

// byProducts groups the by-products among skipped under their outermost subvolumes.
func byProducts(r records, skipped []placement.Skipped, earlier []ByProduct) []ByProduct {
	firstSeen := map[btrfs.UUID]time.Time{}
	for _, b := range earlier {
		firstSeen[b.Share.UUID] = b.firstSeen
	}
	var list []ByProduct
	outermost := map[btrfs.UUID]int{} // index in list, by share
	for _, s := range skipped {
		if i, nested := outermost[s.Share.Parent]; nested {
			outermost[s.Share.UUID] = i
			list[i].Nested = append(list[i].Nested, s.Share)
			continue
		}
		if s.Reason == placement.Restored || s.Reason == placement.MovedAside || s.Reason == placement.Transient {
			outermost[s.Share.UUID] = len(list)
			list = append(list, ByProduct{
				Share: s.Share, Reason: s.Reason, Policy: r.policies[r.indexOf(s.Policy)],
				firstSeen: cmp.Or(firstSeen[s.Share.UUID], time.Now()),
			})
		}
	}
	return list
}

// goals converts goals for the inventory, one for each share.
func (svc *Service) goals(result placement.Result) []inventory.Goal {
	var goals []inventory.Goal
	index := map[btrfs.UUID]int{}
	for _, g := range result.Goals {
		if g.Policy == "" {
			continue
		}
		goal := inventory.Goal{
			Share: inventory.ShareID{Appliance: svc.Me, Subvolume: g.Share.UUID}, Name: g.Share.Name, PoolName: g.Share.PoolName,
			Set: g.Set, Policy: g.Policy, Wanted: g.Wanted, Surplus: g.Surplus,
			Local: slices.ContainsFunc(g.Tasks, func(t placement.Task) bool { return t.Target == svc.Me }),
		}
		if g.Rotates {
			goal.Wanted = 1
		}
		if g.IsShort() {
			shortage, fix := svc.Explain(g)
			goal.Shortage, goal.Hint = shortage.String(), fix
			goal.Wanted = max(g.Wanted, len(g.Tasks)+1) // copies elsewhere do not make up for a named target
		}
		if i, known := index[g.Share.UUID]; !known {
			index[g.Share.UUID] = len(goals)
			goals = append(goals, goal)
		} else {
			goals[i] = stricter(goals[i], goal)
		}
	}
	return goals
}

// stricter returns the goal that a share with two policies is judged by. The order of the policies does not matter.
func stricter(a, b inventory.Goal) inventory.Goal {
	var prefersB bool
	switch {
	case a.IsShort() != b.IsShort():
		prefersB = b.IsShort()
	case a.Wanted != b.Wanted:
		prefersB = b.Wanted > a.Wanted
	default:
		prefersB = a.Local && !b.Local // a local copy does not make up for the one on another appliance
	}
	if prefersB {
		return b
	}
	return a
}
