package policy

import (
	"slices"

	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/placement"
	"btrmesh/state"
	"btrmesh/state/task"
)

// wish is a request to protect shares, with the present state of the policies.
type wish struct {
	Request
	shares   []placement.Share
	policies []state.Policy
	tasks    []state.Task
	present  placement.Result
	observed *observation
	rotation *state.Policy // that the targets join; usually nil
	hasPeers bool
	passOver []state.Policy // they stand in for no peer, although they may name a pool
}

func (w wish) isForAll() bool { return len(w.shares) == 0 && len(w.Shares) == 0 }

// isPlain reports whether the request asks only for a copy of everything, so that it cannot be meant as an edit.
func (w wish) isPlain() bool {
	hasOptions := w.Exclude != nil || w.ReplaceAfterSeconds != nil || w.Set != (task.Patch{})
	return w.isForAll() && w.Name == "" && len(w.Targets) == 0 && !hasOptions
}

// chooseRotation returns the rotation that the requested disks join, or nil. It prefers one that has them already.
func (w wish) chooseRotation(rotations []state.Policy) *state.Policy {
	if !w.JoinRotation {
		rotations = seq.Filter(rotations, w.fitsRotation)
	}
	if len(rotations) == 0 {
		return nil
	}
	hasDisks := func(p state.Policy) bool { return containsAll(p.Targets, w.Targets) }
	return &rotations[max(slices.IndexFunc(rotations, hasDisks), 0)]
}

// fitsRotation reports whether disks should take turns with those of p, although the request does not say so.
func (w wish) fitsRotation(p state.Policy) bool {
	staysPluggedIn := w.Set.AwaySeconds != nil && *w.Set.AwaySeconds == 0
	hasOwnPolicy := slices.ContainsFunc(w.policies, func(other state.Policy) bool { return other.Name != p.Name && w.keepsTargets(other) })
	changesOtherDisks := wouldChange(w.Set, p.Settings) && !containsAll(w.Targets, p.Targets)
	return w.ToDisks && len(p.Shares) == 0 && !staysPluggedIn && !hasOwnPolicy && !changesOtherDisks
}

// canGivePlaceTo reports whether the requested targets may become those of p, which waits in vain for an appliance.
func (w wish) canGivePlaceTo(p state.Policy) bool {
	return len(w.Targets) > 0 && !w.hasPeers && len(p.Targets) == 0 && p.Copies == 1
}

// choose returns the request that edits the best policy, or adds one.
func (w wish) choose() (Request, error) {
	if w.rotation != nil {
		targets := appendNew(slices.Clone(w.rotation.Targets), w.Targets)
		return Request{Name: w.rotation.Name, Targets: targets, ReplaceAfterSeconds: w.ReplaceAfterSeconds, Set: w.Set}, nil
	}
	if w.Name != "" {
		if i := slices.IndexFunc(w.policies, func(p state.Policy) bool { return p.Name == w.Name }); i >= 0 {
			return w.extendNamed(w.policies[i])
		}
		if _, addsCopies := w.missingCopies(); w.isForAll() && w.hasSetting() && !addsCopies && !w.protectsNothing() {
			return Request{}, problem.BadFlags("there is no policy %.63q. To add it, name its shares or give --all.", w.Name).Hint(hint.PolicyList)
		}
		return w.continuing(w.create(w.Name)), nil
	}
	candidates := seq.Filter(w.policies, w.keepsTargets)
	if len(w.Targets) == 0 && w.hasPeers { // a vault stands in for no peer
		candidates = slices.DeleteFunc(candidates, placement.NamesOnlyVaults)
	}
	for _, local := range w.passOver {
		candidates = slices.DeleteFunc(candidates, func(p state.Policy) bool { return p.Name == local.Name })
	}
	slices.SortStableFunc(candidates, func(a, b state.Policy) int { return preference(a) - preference(b) })
	isSatisfied := func(p state.Policy) bool { return w.isCoveredBy(p) && !w.changes(p) }
	isExtendable := func(p state.Policy) bool {
		isGeneral := p.Name == nameForAll || p.Name == nameForSome || len(w.Targets) > 0
		return isGeneral && !p.Disabled && (w.isForAll() || (w.canJoin(p) && !w.changes(p)))
	}
	for _, fits := range []func(state.Policy) bool{isSatisfied, w.isWholeOf, isExtendable} {
		if i := slices.IndexFunc(candidates, fits); i >= 0 {
			return w.extend(candidates[i])
		}
	}
	if i := slices.IndexFunc(candidates, w.isCoveredBy); i >= 0 {
		return w.split(candidates[i])
	}
	lacksPlace := func(p state.Policy) bool { return w.ToDisks && !p.Disabled && w.canGivePlaceTo(p) && w.isWholeOf(p) }
	if i := slices.IndexFunc(w.policies, lacksPlace); i >= 0 {
		return w.givePlaceTo(w.policies[i])
	}
	if i := slices.IndexFunc(w.policies, w.hasExactlyThePlaces); i >= 0 {
		return w.namePlacesIn(w.policies[i])
	}
	return w.continuing(w.create(w.freeName())), nil
}

// preference ranks policies: enabled ones first, and then those that choose their own targets.
func preference(p state.Policy) int {
	switch {
	case p.Disabled:
		return 2
	case len(p.Targets) > 0:
		return 1
	}
	return 0
}

// keepsTargets reports whether the request leaves the targets of p as they are.
func (w wish) keepsTargets(p state.Policy) bool {
	if len(w.Targets) == 0 {
		return w.Copies == 0 || len(p.Targets) == 0
	}
	return containsAll(p.Targets, w.Targets) && containsAll(w.Targets, p.Targets)
}

func containsAll(list, wanted []state.PolicyTarget) bool {
	return !slices.ContainsFunc(wanted, func(to state.PolicyTarget) bool { return !slices.Contains(list, to) })
}

// isCoveredBy reports whether p already selects all requested shares.
func (w wish) isCoveredBy(p state.Policy) bool {
	if len(p.Shares) > 0 && w.isForAll() {
		return false
	}
	return len(w.missingPatterns(p)) == 0 && !w.namesOtherPool(p)
}

// namesOtherPool reports whether a requested pattern names shares that p leaves out because of their pool.
func (w wish) namesOtherPool(p state.Policy) bool {
	return slices.ContainsFunc(w.present.Skipped, func(s placement.Skipped) bool {
		isRequested := slices.ContainsFunc(w.Shares, s.Share.IsInPoolOf) && placement.Selects(state.Policy{Shares: w.Shares}, s.Share)
		return s.Policy == p.Name && s.Reason == placement.OtherPool && isRequested
	})
}

// isWholeOf reports whether p selects the requested shares and no others.
func (w wish) isWholeOf(p state.Policy) bool {
	if len(p.Shares) == 0 {
		return w.isForAll()
	}
	isRequested := func(pattern string) bool {
		isName := slices.ContainsFunc(w.shares, func(s placement.Share) bool { return s.IsCalled(pattern) })
		return isName || slices.Contains(cleanPatterns(w.Shares), pattern)
	}
	return w.canJoin(p) && !slices.ContainsFunc(p.Shares, func(pattern string) bool { return !isRequested(pattern) })
}

// missingPatterns returns the patterns that p needs in order to select the requested shares.
func (w wish) missingPatterns(p state.Policy) []string {
	var missing []string
	for _, s := range w.shares {
		if pattern := literals(s)[0]; !w.selects(p, s) && !slices.Contains(missing, pattern) {
			missing = append(missing, pattern)
		}
	}
	for _, pattern := range cleanPatterns(w.Shares) {
		if len(p.Shares) > 0 && !slices.Contains(p.Shares, pattern) {
			missing = append(missing, pattern)
		}
	}
	return missing
}

func (w wish) selects(p state.Policy, s placement.Share) bool {
	hasGoal := slices.ContainsFunc(w.present.Goals, func(g placement.Goal) bool { return g.Policy == p.Name && g.Share.UUID == s.UUID })
	return hasGoal || (placement.Selects(p, s) && !w.needsNaming(p, s))
}

// needsNaming reports whether p leaves s out only because it does not name it, as with a restored share.
func (w wish) needsNaming(p state.Policy, s placement.Share) bool {
	return slices.ContainsFunc(w.present.Skipped, func(skipped placement.Skipped) bool {
		return skipped.Policy == p.Name && skipped.Share.UUID == s.UUID && skipped.Reason.YieldsToName()
	})
}

// canJoin reports whether p can be made to select the requested shares without selecting others.
func (w wish) canJoin(p state.Policy) bool {
	if len(p.Shares) == 0 && w.namesOtherPool(p) {
		return false
	}
	exclusions := state.Policy{Exclude: w.remainingExclusions(p)}
	return !slices.ContainsFunc(w.shares, func(s placement.Share) bool {
		return !placement.Selects(exclusions, s) || (len(p.Shares) == 0 && w.needsNaming(p, s))
	})
}

// remainingExclusions returns the exclusions of p without those that name exactly one requested share.
func (w wish) remainingExclusions(p state.Policy) []string {
	return seq.Filter(p.Exclude, func(pattern string) bool {
		return !slices.ContainsFunc(w.shares, func(s placement.Share) bool { return s.IsCalled(pattern) })
	})
}

// literals returns the patterns that name s, the unambiguous one first.
func literals(s placement.Share) []string {
	return []string{placement.Literal(s.PoolName + ":" + s.Name), placement.Literal(s.Name)}
}

// withOptions returns p with the requested settings and number of copies, or an error if they are invalid.
func (w wish) withOptions(p state.Policy) (state.Policy, error) {
	return edited(p, Request{Copies: w.Copies, ReplaceAfterSeconds: w.ReplaceAfterSeconds, Set: w.Set})
}

// changes reports whether the request changes how p treats the shares that it already has.
func (w wish) changes(p state.Policy) bool {
	wanted, invalid := w.withOptions(p)
	return invalid != nil || !SameRules(p, wanted)
}
