package policy

import (
	"slices"

	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/placement"
	"btrmesh/state"
	"btrmesh/state/task"
)

// This file makes the settings of a request apply to the copies that its places have, whichever policy made them.

// setsPlaces reports whether the request has both places and settings.
func (w wish) setsPlaces() bool { return len(w.Targets) > 0 && w.Set != (task.Patch{}) }

// writers returns the tasks with which enabled policies send to the requested places. It returns none unless each place has one.
func (w wish) writers() []state.Task {
	writers := seq.Filter(w.tasks, func(t state.Task) bool { return w.isMaintained(t) && sendsToAny(t, w.Targets) })
	for _, to := range w.Targets {
		if !slices.ContainsFunc(writers, func(t state.Task) bool { return sendsTo(t, to) }) {
			return nil
		}
	}
	return writers
}

func (w wish) isMaintained(t state.Task) bool {
	p, hasPolicy := w.policyOf(t)
	return hasPolicy && !p.Disabled && t.Phase != task.Archived
}

func (w wish) policyOf(t state.Task) (state.Policy, bool) {
	i := slices.IndexFunc(w.policies, func(p state.Policy) bool { return p.Name == t.Policy })
	if i < 0 {
		return state.Policy{}, false
	}
	return w.policies[i], true
}

// hasExactlyThePlaces reports whether p copies the requested shares to the requested places and to no others, although it
// does not name them in the same way.
func (w wish) hasExactlyThePlaces(p state.Policy) bool {
	if !w.setsPlaces() || p.Copies != int64(len(w.Targets)) || !w.isWholeOf(p) {
		return false
	}
	isOwn := func(t state.Task) bool { return t.Policy == p.Name && t.Phase != task.Archived }
	goesElsewhere := func(t state.Task) bool { return isOwn(t) && !sendsToAny(t, w.Targets) }
	return slices.ContainsFunc(w.writers(), isOwn) && !slices.ContainsFunc(w.tasks, goesElsewhere)
}

// namePlacesIn returns the edit that gives p the settings of the request, and makes it name the places that it uses.
func (w wish) namePlacesIn(p state.Policy) (Request, error) {
	req, err := w.extend(p)
	if err != nil {
		return Request{}, err
	}
	namesPool := func(to state.PolicyTarget) bool { return to.Pool != "" }
	if len(p.Targets) == 0 || slices.ContainsFunc(w.Targets, namesPool) {
		req.Targets = w.Targets
	}
	return req, nil
}

// continuing returns the request for a new policy with the other settings and the exclusions that its places have had.
func (w wish) continuing(req Request) Request {
	writers := w.writers()
	if !w.setsPlaces() || len(writers) == 0 {
		return req
	}
	former, _ := w.policyOf(writers[0])
	seeded := req
	seeded.Set = w.Set.Apply(former.Settings).FullPatch()
	if _, invalid := newPolicy(seeded); invalid == nil {
		req = seeded
	}
	if clearsExclusions := w.Exclude != nil && len(w.Exclude) == 0; clearsExclusions {
		return req
	}
	for _, t := range writers {
		p, _ := w.policyOf(t)
		req.Exclude = appendNew(slices.Clone(req.Exclude), seq.Filter(w.remainingExclusions(p), func(pattern string) bool {
			excluding := state.Policy{Exclude: []string{pattern}}
			return !slices.ContainsFunc(writers, func(other state.Task) bool { return !selectsShareOf(excluding, other) })
		}))
	}
	return req
}

func selectsShareOf(p state.Policy, t state.Task) bool {
	return placement.Selects(p, placement.Share{Name: t.Share, PoolName: t.PoolName})
}

// withPools returns the targets with the pools that their copies are in, if a time away needs those and each has only one.
func withPools(req Request, all []state.Task) []state.PolicyTarget {
	if req.Set.AwaySeconds == nil || *req.Set.AwaySeconds == 0 {
		return req.Targets
	}
	targets := slices.Clone(req.Targets)
	for i, to := range targets {
		var pools []string
		for _, t := range all {
			if t.Phase != task.Archived && sendsTo(t, to) {
				pools = appendNew(pools, []string{t.TargetPool})
			}
		}
		if len(pools) == 1 {
			targets[i].Pool = pools[0]
		}
	}
	return targets
}

// withPresentPool returns an edit of p that names the pool in use, if it sets a time away, which needs that name, and chooses no
// other places. With several pools it stays as it is, because they would take turns instead of each getting a copy.
func withPresentPool(req Request, p state.Policy, own []state.Task) Request {
	setsAway := req.Set.AwaySeconds != nil && *req.Set.AwaySeconds > 0
	repeatsCopies := len(p.Targets) == 0 && req.Copies == p.Copies // as a form does
	choosesPlaces := len(req.Targets) > 0 || (req.Copies > 0 && !repeatsCopies)
	if !setsAway || choosesPlaces || namesPools(p) {
		req.Targets = withPools(req, own)
		return req
	}
	var used []state.PolicyTarget
	for _, t := range own {
		if t.Phase != task.Archived {
			used = appendNew(used, []state.PolicyTarget{{Appliance: t.Target, Pool: t.TargetPool}})
		}
	}
	if len(used) == 1 && p.Copies == 1 {
		req.Targets = used
		req.Copies = 0
	}
	return req
}
