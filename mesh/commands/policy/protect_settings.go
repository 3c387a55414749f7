package policy

import (
	"context"
	"slices"

	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/snapshots"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/facts/effective"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/placement"
	"btrmesh/state"
	"btrmesh/state/task"
)

// A setting changes exactly the existing copies that a request names. Only a named share or place that has none of them gets new ones.

// hasSetting reports whether the request says how copies are made. The number of copies and an exclusion count only if they have
// a policy to change.
func (w wish) hasSetting() bool {
	choosesPlaces := func(p state.Policy) bool { return len(p.Targets) == 0 }
	recounts := w.Copies > 0 && w.isForAll() && slices.ContainsFunc(w.policies, choosesPlaces)
	onlyExcludes := w.Exclude != nil && w.Copies == 0 && w.isForAll() && len(w.policies) > 0
	return w.Set != (task.Patch{}) || w.ReplaceAfterSeconds != nil || recounts || onlyExcludes
}

// protectsNothing reports whether there is neither a policy nor a copy.
func (w wish) protectsNothing() bool {
	return len(w.policies) == 0 && !slices.ContainsFunc(w.tasks, makesCopy)
}

func makesCopy(t state.Task) bool {
	return t.Phase != task.Archived && lifecycle.KindOf(t) == lifecycle.Replicate
}

// names reports whether the request concerns the copy that t makes.
func (w wish) names(t state.Task) bool {
	isPlace := len(w.Targets) == 0 || sendsToAny(t, w.Targets)
	isShare := placement.Selects(state.Policy{Shares: w.patterns()}, w.observed.shareOf(t))
	return makesCopy(t) && isPlace && w.namesPolicy(t.Policy) && isShare
}

// namesPolicy reports whether the request concerns the copies of a policy. With places, it concerns those of any.
func (w wish) namesPolicy(name string) bool {
	return w.Name == "" || w.Name == name || len(w.Targets) > 0
}

// patterns returns the patterns that select the requested shares, or nil for all.
func (w wish) patterns() []string {
	patterns := cleanPatterns(w.Shares)
	for _, s := range w.shares {
		patterns = append(patterns, literals(s)[0])
	}
	return patterns
}

// missingCopies returns the request for the named shares and places that have no copy yet, if there are any.
func (w wish) missingCopies() (_ wish, exists bool) {
	named := seq.Filter(w.tasks, w.names)
	newPlaces := seq.Filter(w.Targets, func(to state.PolicyTarget) bool {
		isAwaited := w.isForAll() && slices.ContainsFunc(w.policies, func(p state.Policy) bool { return slices.Contains(p.Targets, to) })
		return !isAwaited && !slices.ContainsFunc(named, func(t state.Task) bool { return sendsTo(t, to) })
	})
	switch {
	case w.All:
		return w, true
	case w.isForAll():
		// A place that gets all shares anyway stays in the request, so that a new disk can take turns with it.
		w.Targets = seq.Filter(w.Targets, func(to state.PolicyTarget) bool { return slices.Contains(newPlaces, to) || w.getsAllShares(to) })
		return w, len(newPlaces) > 0
	case len(newPlaces) > 0, w.Copies > 0:
		return w, true
	}
	lacksCopy := func(pattern string) bool {
		selection := state.Policy{Shares: []string{pattern}}
		return !slices.ContainsFunc(named, func(t state.Task) bool { return placement.Selects(selection, w.observed.shareOf(t)) })
	}
	w.Shares = seq.Filter(cleanPatterns(w.Shares), lacksCopy)
	w.shares = seq.Filter(w.shares, func(s placement.Share) bool {
		return !slices.ContainsFunc(named, func(t state.Task) bool { return w.observed.shareOf(t).IsCalled(literals(s)[0]) })
	})
	return w, len(w.Shares)+len(w.shares) > 0
}

// getsAllShares reports whether an enabled policy sends every share to a place.
func (w wish) getsAllShares(to state.PolicyTarget) bool {
	return slices.ContainsFunc(w.policies, func(p state.Policy) bool {
		return !p.Disabled && len(p.Shares)+len(p.Exclude) == 0 && slices.Contains(p.Targets, to)
	})
}

// namesPlacesOf reports whether the request concerns every place to which p sends, now or later.
func (w wish) namesPlacesOf(p state.Policy, own []state.Task) bool {
	if len(w.Targets) == 0 {
		return true
	}
	goesElsewhere := func(t state.Task) bool { return !sendsToAny(t, w.Targets) }
	isOther := func(to state.PolicyTarget) bool {
		isServed := slices.ContainsFunc(own, func(t state.Task) bool { return sendsTo(t, to) })
		return !isServed && !w.namesPlace(to)
	}
	return len(p.Targets) > 0 && !slices.ContainsFunc(own, goesElsewhere) && !slices.ContainsFunc(p.Targets, isOther)
}

// namesPlace reports whether the request concerns a place.
func (w wish) namesPlace(place state.PolicyTarget) bool {
	return len(w.Targets) == 0 || slices.Contains(w.Targets, place) || slices.Contains(w.Targets, place.Holder())
}

// namesAllOf reports whether the request concerns every copy that p makes, now or later. own has the tasks of p.
func (w wish) namesAllOf(p state.Policy, own []state.Task) bool {
	return w.namesPolicy(p.Name) && w.namesPlacesOf(p, own) && (w.isForAll() || w.isWholeOf(p))
}

// scope returns how closely the request names its copies.
func (w wish) scope() effective.Scope {
	switch {
	case !w.isForAll():
		return effective.ItsShare
	case len(w.Targets) > 0:
		return effective.ItsPlace
	}
	return effective.AllCopies
}

// rulesOf returns the edit that gives p the requested options that are no settings. It adds no share or place.
func (w wish) rulesOf(p state.Policy) Request {
	req := Request{Name: p.Name, Exclude: w.exclusionsOf(p)}
	if len(p.Targets) == 0 || len(w.Targets) > 0 {
		req.ReplaceAfterSeconds = w.ReplaceAfterSeconds
	}
	if len(p.Targets) == 0 && w.isForAll() {
		req.Copies = w.Copies
	}
	return req
}

// exclusionsOf returns the exclusions of p together with the requested ones. An empty request ends them all.
func (w wish) exclusionsOf(p state.Policy) []string {
	if w.Exclude != nil && len(w.Exclude) == 0 {
		return w.Exclude
	}
	return appendNew(slices.Clone(p.Exclude), cleanPatterns(w.Exclude))
}

// planRules returns the edits of the policies for the options of the request that are no settings. Only a policy as a whole
// can have those. It leaves out the policy that is already done.
func (w wish) planRules(r records, done string) (requests []Request, _ error) {
	for _, p := range r.policies {
		own := r.tasksOf(p.Name)
		isConcerned := slices.ContainsFunc(own, w.names)
		sendsNowhereElse := isConcerned && w.isForAll() && !slices.ContainsFunc(own, func(t state.Task) bool { return !w.names(t) })
		switch req := w.rulesOf(p); {
		case p.Name == done:
		case w.namesAllOf(p, own) || sendsNowhereElse:
			requests = append(requests, req)
		case isConcerned:
			wanted, err := edited(p, req)
			if err != nil {
				return nil, err
			}
			if !SameRules(p, wanted) {
				return nil, &SharedPolicyError{Policy: p, Wanted: wanted, Shares: w.shares}
			}
		}
	}
	return requests, nil
}

// protectWithSettings adds the missing copies of a request with a setting, and edits its other copies.
func (svc *Service) protectWithSettings(ctx context.Context, r records, w wish, dry bool) (Protected, error) {
	result, req, err := svc.storeSettings(ctx, &r, w, true) // a refusal of any step must change nothing
	if err != nil {
		return Protected{}, err
	}
	account, err := svc.Snapshots.Editing(ctx, result.Edits)
	if err != nil {
		return Protected{}, err
	}
	if !dry {
		if r, err = state.Read(svc.Store, readRecords); err != nil {
			return Protected{}, err
		}
		r.remeasure = true
		r.named = w.shares
		svc.look(ctx, &r)
		if result, req, err = svc.storeSettings(ctx, &r, w, false); err != nil {
			return Protected{}, err
		}
	}
	result.Loss = account
	r.asked = &w
	result.Change, err = svc.finishRequest(ctx, r, req, result.Change, dry)
	return result, err
}

// storeSettings makes the changes of protectWithSettings in r and, unless dry is set, in the store. It neither reconciles nor
// accounts for the edits. It also returns the request for the policy of the result.
func (svc *Service) storeSettings(ctx context.Context, r *records, w wish, dry bool) (Protected, Request, error) {
	var total tally
	w.policies = r.policies
	w.tasks = r.tasks
	missing, exists := w.missingCopies()
	if w.Name != "" {
		missing = w
	}
	if exists || w.Name != "" {
		req, err := svc.choose(ctx, *r, missing)
		if err != nil {
			return Protected{}, Request{}, err
		}
		if err := svc.storeStep(ctx, r, req, dry, &total); err != nil {
			return Protected{}, Request{}, err
		}
		w.policies = r.policies
	} else if p, isPaused := w.pausedPolicy(); isPaused {
		return Protected{}, Request{}, &DisabledError{Policy: p.Name}
	}
	requests, err := w.planRules(*r, total.request.Name)
	if err != nil {
		return Protected{}, Request{}, err
	}
	for _, req := range requests {
		if err := svc.storeStep(ctx, r, req, dry, &total); err != nil {
			return Protected{}, Request{}, err
		}
	}
	if total.steps == 0 && !slices.ContainsFunc(r.tasks, w.names) {
		return Protected{}, Request{}, problem.Usage("no copy matches, so nothing was changed.").Hint(hint.TaskList)
	}
	d, err := w.draft(*r)
	if err != nil {
		return Protected{}, Request{}, err
	}
	revisions, err := r.plan(d)
	if err != nil {
		return Protected{}, Request{}, err
	}
	total.addSettings(*r, d, revisions)
	if _, err := svc.commit(r, d, revisions, dry); err != nil {
		return Protected{}, Request{}, err
	}
	return total.Protected, total.request, nil
}

// pausedPolicy returns a disabled policy, if such policies have all the named copies.
func (w wish) pausedPolicy() (p state.Policy, isPaused bool) {
	for _, t := range seq.Filter(w.tasks, w.names) {
		if p, _ = w.policyOf(t); !p.Disabled {
			return state.Policy{}, false
		}
	}
	return p, p.Disabled
}

// storeStep adds or edits a policy, and includes the change in total.
func (svc *Service) storeStep(ctx context.Context, r *records, req Request, dry bool, total *tally) error {
	req.IsAccounted = true
	isNew := r.indexOf(req.Name) < 0
	store := svc.storeEdit
	if isNew {
		store = svc.storeNew
	}
	change, err := store(ctx, r, req, dry)
	if err != nil {
		return err
	}
	total.addPolicy(req, change, isNew)
	return nil
}

// tally sums up the steps of a request. Its policy is the first that changes, or else the first.
type tally struct {
	Protected
	request Request // for that policy; zero if only single copies are concerned
	steps   int
}

func (t *tally) addPolicy(req Request, change Change, isNew bool) {
	isFirstChange := t.Unchanged && !change.Unchanged
	if t.steps == 0 || isFirstChange {
		t.request = req
		t.Policy = change.Policy
		t.Created = isNew
		t.Unchanged = change.Unchanged
	} else if !change.Unchanged {
		t.OfCopies = true
	}
	t.steps++
	t.Archived = append(t.Archived, change.Archived...)
	t.Edits = append(t.Edits, change.Edits...)
}

// addSettings includes the change of settings. r is as before it.
func (t *tally) addSettings(r records, d draft, revisions []tasks.Revision) {
	for _, p := range d.policies {
		isUnchanged := p.Settings == r.policies[r.indexOf(p.Name)].Settings
		if p.Name == t.request.Name {
			t.Policy = p
			t.request.Set = d.asked.Set
			t.Unchanged = t.Unchanged && isUnchanged
			continue
		}
		t.addPolicy(Request{Name: p.Name, Set: d.asked.Set}, Change{Policy: p, Unchanged: isUnchanged}, false)
	}
	isOfPolicy := func(name string) bool {
		return slices.ContainsFunc(d.policies, func(p state.Policy) bool { return p.Name == name })
	}
	if named := seq.Filter(r.tasks, d.asked.names); t.steps == 0 {
		t.Policy, _ = d.asked.policyOf(named[0])
		t.Unchanged = true
	}
	changesOthers := slices.ContainsFunc(revisions, func(r tasks.Revision) bool { return r.Changed != 0 && !isOfPolicy(r.Task.Policy) })
	t.OfCopies = t.OfCopies || changesOthers || (len(d.policies) == 0 && !t.Created && (t.Unchanged || len(d.places) > 0))
	t.Unchanged = t.Unchanged && len(d.places) == 0 && !slices.ContainsFunc(revisions, func(r tasks.Revision) bool { return r.Changed != 0 })
	t.Edits = snapshots.MergeEdits(append(t.Edits, editsOf(revisions)...))
}
