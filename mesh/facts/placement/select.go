package placement

import (
	"path"
	"slices"
	"unicode/utf8"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/state"
	"btrmesh/state/task"
)

// outOfScope returns why a share whose name p selects is not one that the owner meant.
func (r *reconciler) outOfScope(p state.Policy, s Share) SkipReason {
	if len(p.Shares) == 0 && Covers(p, s) {
		return NotSkipped
	}
	reason := OtherPool
	for _, entry := range p.Shares {
		if !matches([]string{entry}, s) {
			continue
		}
		switch ids := boundTo(p.Scope.Selected, entry); {
		case r.isWithin(s, ids), len(ids) == 0 && (Covers(p, s) || s.IsInPoolOf(entry)):
			return NotSkipped
		case len(ids) > 0:
			reason = Namesake
		}
	}
	return reason
}

// isWithin reports whether s, or a share around it, has one of the IDs.
func (r *reconciler) isWithin(s Share, ids []btrfs.UUID) bool {
	for ; !s.UUID.IsZero(); s = r.shares[s.Parent] {
		if slices.Contains(ids, s.key()) {
			return true
		}
	}
	return false
}

// skipReason returns why a policy leaves out a share that it would select. outside is the result of outOfScope.
func (r *reconciler) skipReason(p state.Policy, s Share, outside SkipReason) SkipReason {
	tasks := r.tasks[s.UUID]
	moved := func(t Task) bool { return t.Phase != task.Active && t.Phase != task.Disabled }
	isSwap := s.Swap || path.Base(s.Name) == "@swap"
	isOwn := func(t Task) bool { return t.Policy == p.Name }
	switch {
	case matches(p.Exclude, s):
		return Excluded
	case slices.ContainsFunc(tasks, moved):
		return Moved
	case s.OnReplacement && !slices.ContainsFunc(p.Shares, s.IsInPoolOf):
		return OnReplacement
	case r.isOnTargetDisk(p, s):
		return OnVaultDisk
	case outside == OtherPool:
		return OtherPool
	case r.byProducts[s.UUID] != NotSkipped:
		return r.byProducts[s.UUID]
	case outside == Namesake:
		return Namesake
	case !utf8.ValidString(s.Name):
		return NotUTF8
	case s.IsState && !Names(p, s) && !slices.ContainsFunc(tasks, isOwn):
		return OwnState
	case ExposesKeys(p, s):
		return HoldsKeys
	case s.System && len(p.Shares) == 0 && !slices.ContainsFunc(tasks, isOwn):
		return System
	case s.RockstorReplica && len(p.Shares) == 0:
		return RockstorReplica
	case isSwap && !Names(p, s) && len(tasks) == 0:
		return Swap
	case isOnVaultDisk(p, s) && !Names(p, s) && !slices.ContainsFunc(tasks, func(t Task) bool { return t.Stored && isOwn(t) }):
		return OnVaultDisk
	}
	return NotSkipped
}

// ExposesKeys reports whether p would put the keys in s into a readable copy.
func ExposesKeys(p state.Policy, s Share) bool { return s.HasKeys && !NamesOnlyVaults(p) }

// isOnVaultDisk reports whether s contains a vault of p, or shares its disk with all targets of p.
func isOnVaultDisk(p state.Policy, s Share) bool {
	isInside := func(t state.PolicyTarget) bool { return slices.Contains(s.VaultsInside, t.Pool) }
	isElsewhere := func(t state.PolicyTarget) bool { return !slices.Contains(s.VaultsBeside, t.Pool) }
	hasOtherTarget := len(p.Targets) == 0 || slices.ContainsFunc(p.Targets, isElsewhere)
	return slices.ContainsFunc(p.Targets, isInside) || !hasOtherTarget
}

// isOnTargetDisk reports whether a policy for all shares goes only to local disks, and s has always stayed on one of them.
func (r *reconciler) isOnTargetDisk(p state.Policy, s Share) bool {
	isRemote := func(t state.PolicyTarget) bool { return t.Appliance != r.Source || model.IsVault(t.Pool) }
	isCopied := slices.ContainsFunc(r.tasks[s.UUID], func(t Task) bool { return t.Policy == p.Name })
	isTarget := slices.Contains(p.Targets, state.PolicyTarget{Appliance: r.Source, Pool: s.PoolName})
	return len(p.Shares) == 0 && isTarget && !isCopied && !slices.ContainsFunc(p.Targets, isRemote)
}

// selectShares returns a goal, without tasks, for each share of p. A share that has a task of p stays
// selected when it is renamed.
func (r *reconciler) selectShares(p state.Policy) []Goal {
	var goals []Goal
	outermost := map[btrfs.UUID]int{} // index in goals, by selected share
	leftOut := map[btrfs.UUID]bool{}  // the by-products that p would select
	for _, s := range r.Shares {
		root, nested := outermost[s.Parent]
		owned := slices.ContainsFunc(r.tasks[s.UUID], func(t Task) bool { return t.Policy == p.Name })
		if len(p.Shares) > 0 && !nested && !leftOut[s.Parent] && !owned && !matches(p.Shares, s) {
			continue
		}
		outside := NotSkipped
		if !nested && !leftOut[s.Parent] && !owned {
			outside = r.outOfScope(p, s)
		}
		if reason := r.skipReason(p, s, outside); reason != NotSkipped {
			r.Skipped = append(r.Skipped, Skipped{Share: s, Policy: p.Name, Reason: reason})
			leftOut[s.UUID] = reason.IsByProduct()
			continue
		}
		goal := Goal{Share: s, Policy: p.Name, Wanted: int(p.Copies)}
		if nested {
			goal.Set = goals[root].Share.UUID
			goals[root].Set = goal.Set
			r.nestedSize[goal.Set] += s.Size
		} else {
			root = len(goals)
			delete(r.nestedSize, s.UUID)
		}
		outermost[s.UUID] = root
		goals = append(goals, goal)
	}
	return goals
}

// noteUnmatched records the patterns of p that match no share. They may be typing errors.
func (r *reconciler) noteUnmatched(p state.Policy) {
	for _, pattern := range slices.Concat(p.Shares, p.Exclude) {
		isMatch := func(s Share) bool { return matches([]string{pattern}, s) }
		if !slices.ContainsFunc(r.Shares, isMatch) {
			r.Unmatched = append(r.Unmatched, Pattern{Policy: p.Name, Text: pattern})
		}
	}
}
