package policy

import (
	"slices"

	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/spelling"
	"btrmesh/mesh/facts/placement"
	"btrmesh/state"
)

// Entries are entries of the lists of a policy.
type Entries struct {
	Shares, Exclude []string
	Targets         []state.PolicyTarget
}

// withWholeLists returns an edit of p that states the lists which result from req.Remove and req.Add. It needs look.
func (r records) withWholeLists(req Request, p state.Policy) (_ Request, err error) {
	if len(req.Add.Shares)+len(req.Remove.Shares) > 0 {
		if len(req.Shares) == 0 {
			req.Shares = p.Shares
		}
		if req.Shares, err = r.editedList(p, req.Shares, req.Add.Shares, req.Remove.Shares); err != nil {
			return Request{}, err
		}
		if len(req.Shares) == 0 {
			return Request{}, errLastEntry(p, "share")
		}
	}
	if len(req.Add.Exclude)+len(req.Remove.Exclude) > 0 {
		if req.Exclude == nil {
			req.Exclude = p.Exclude
		}
		if req.Exclude, err = r.editedList(p, req.Exclude, req.Add.Exclude, req.Remove.Exclude); err != nil {
			return Request{}, err
		}
	}
	if len(req.Add.Targets)+len(req.Remove.Targets) > 0 {
		if len(req.Targets) == 0 {
			req.Targets = r.placesOf(p)
		}
		if req.Targets, err = editedTargets(p, req.Targets, req.Add.Targets, req.Remove.Targets); err != nil {
			return Request{}, err
		}
	}
	return req, nil
}

// editedList returns a list that is not nil. A share may be removed by either of its names.
func (r records) editedList(p state.Policy, list, added, removed []string) ([]string, error) {
	list = append([]string{}, list...)
	for _, given := range cleanPatterns(removed) {
		called := seq.Filter(r.observed.Shares, func(s placement.Share) bool { return s.IsCalled(given) })
		isMeant := func(entry string) bool {
			return spelling.Equal(entry, given) || (len(called) == 1 && called[0].IsCalled(entry))
		}
		if !slices.ContainsFunc(list, isMeant) {
			return nil, problem.Usage("that list of policy %s has no entry %.200q. Nothing was changed.", p.Name, given).
				Hint(hint.PolicyShow.For(p.Name))
		}
		list = slices.DeleteFunc(list, isMeant)
	}
	for _, entry := range cleanPatterns(added) {
		if !spelling.Contains(list, entry) {
			list = append(list, entry)
		}
	}
	return list, nil
}

// placesOf returns the targets of p. If it chooses them, and has chosen the same for all shares, it returns those.
func (r records) placesOf(p state.Policy) []state.PolicyTarget {
	if len(p.Targets) > 0 {
		return p.Targets
	}
	var chosen []state.PolicyTarget
	for _, t := range r.tasksOf(p.Name) {
		chosen = appendNew(chosen, []state.PolicyTarget{{Appliance: t.Target}})
	}
	if int64(len(chosen)) > p.Copies {
		return nil
	}
	return chosen
}

// editedTargets takes an appliance for all its pools. Adding one of those replaces an entry for the whole appliance.
func editedTargets(p state.Policy, list, added, removed []state.PolicyTarget) ([]state.PolicyTarget, error) {
	list = slices.Clone(list)
	for _, given := range removed {
		isMeant := func(to state.PolicyTarget) bool { return to == given || to.Holder() == given || to == given.Holder() }
		if !slices.ContainsFunc(list, isMeant) {
			return nil, problem.Usage("policy %s does not have the place to remove. Nothing was changed.", p.Name).
				Hint(hint.PolicyShow.For(p.Name))
		}
		list = slices.DeleteFunc(list, isMeant)
	}
	for _, given := range added {
		switch whole := slices.Index(list, given.Holder()); {
		case slices.ContainsFunc(list, func(to state.PolicyTarget) bool { return to == given || to.Holder() == given }):
		case whole >= 0:
			list[whole] = given
		default:
			list = append(list, given)
		}
	}
	if len(list) == 0 {
		return nil, errLastEntry(p, "place")
	}
	return list, nil
}

func errLastEntry(p state.Policy, kind string) error {
	return problem.Usage("policy %s would have no %s left. Add another in the same command, or remove the policy.", p.Name, kind).
		Hint(hint.PolicyShow.For(p.Name))
}
