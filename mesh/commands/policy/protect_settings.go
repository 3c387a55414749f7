package policy

import (
	"context"
	"slices"

	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/snapshots"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/setting"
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
	return makesCopy(t) && isPlace && selectsShareOf(state.Policy{Shares: w.patterns()}, t)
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
		return !slices.ContainsFunc(named, func(t state.Task) bool { return selectsShareOf(state.Policy{Shares: []string{pattern}}, t) })
	}
	w.Shares = seq.Filter(cleanPatterns(w.Shares), lacksCopy)
	w.shares = seq.Filter(w.shares, func(s placement.Share) bool {
		return !slices.ContainsFunc(named, func(t state.Task) bool { return t.PoolName == s.PoolName && t.Share == s.Name })
	})
	return w, len(w.Shares)+len(w.shares) > 0
}

// getsAllShares reports whether an enabled policy sends every share to a place.
func (w wish) getsAllShares(to state.PolicyTarget) bool {
	return slices.ContainsFunc(w.policies, func(p state.Policy) bool {
		return !p.Disabled && len(p.Shares)+len(p.Exclude) == 0 && slices.Contains(p.Targets, to)
	})
}

// namesPlacesOf reports whether the request concerns every place to which p sends, or waits to send. own has the tasks of p.
func (w wish) namesPlacesOf(p state.Policy, own []state.Task) bool {
	if len(w.Targets) == 0 {
		return true
	}
	if len(own) == 0 {
		return len(p.Targets) > 0 && containsAll(w.Targets, p.Targets)
	}
	goesElsewhere := func(t state.Task) bool { return !sendsToAny(t, w.Targets) }
	waitsElsewhere := func(to state.PolicyTarget) bool {
		isServed := slices.ContainsFunc(w.tasks, func(t state.Task) bool { return makesCopy(t) && sendsTo(t, to) })
		return !isServed && !slices.Contains(w.Targets, to)
	}
	return !slices.ContainsFunc(own, goesElsewhere) && !slices.ContainsFunc(p.Targets, waitsElsewhere)
}

// namesSharesOf reports whether the request concerns every share that p selects, now or later.
func (w wish) namesSharesOf(p state.Policy) bool { return w.isForAll() || w.isWholeOf(p) }

// editOf returns the edit that gives p the requested options, and adds no share or place.
func (w wish) editOf(p state.Policy, own []state.Task) Request {
	req := Request{Name: p.Name, Set: w.Set, imposes: true, Exclude: w.exclusionsOf(p)}
	if len(p.Targets) == 0 || len(w.Targets) > 0 {
		req.ReplaceAfterSeconds = w.ReplaceAfterSeconds
	}
	if len(p.Targets) == 0 && w.isForAll() {
		req.Copies = w.Copies
	}
	return withPresentPool(req, p, own)
}

// exclusionsOf returns the exclusions of p together with the requested ones. An empty request ends them all.
func (w wish) exclusionsOf(p state.Policy) []string {
	if w.Exclude != nil && len(w.Exclude) == 0 {
		return w.Exclude
	}
	return appendNew(slices.Clone(p.Exclude), cleanPatterns(w.Exclude))
}

// branchOf returns the policy that sends the shares of p to some of the places that p names, with the requested settings.
// Later shares then get those settings too. named has the tasks of p to those places.
func (w wish) branchOf(p state.Policy, named []state.Task) Request {
	req := Request{
		Name: w.freeName(), All: len(p.Shares) == 0, Shares: p.Shares, Exclude: w.exclusionsOf(p),
		Set: w.Set.Apply(p.Settings).FullPatch(), asked: w.Set, takesOver: named,
	}
	req.Targets = seq.Filter(p.Targets, func(to state.PolicyTarget) bool {
		return slices.ContainsFunc(named, func(t state.Task) bool { return sendsTo(t, to) })
	})
	req.Targets = withPools(req, named)
	return req
}

// settingsPlan lists the steps that give the requested settings to the named copies.
type settingsPlan struct {
	requests []Request    // each adds or edits a policy
	singles  []state.Task // the other tasks, which are edited one by one
}

// planSettings decides where the settings of the request are stored. It leaves out the policy that is already done.
func (w wish) planSettings(r records, done string) (settingsPlan, error) {
	var steps settingsPlan
	for _, p := range r.policies {
		own := r.tasksOf(p.Name)
		named := seq.Filter(own, w.names)
		namesPlaces := w.namesPlacesOf(p, own)
		switch {
		case p.Name == done:
		case namesPlaces && w.namesSharesOf(p):
			steps.requests = append(steps.requests, w.editOf(p, own))
		case len(named) == 0:
		case w.isForAll() && len(p.Targets) > 0 && !p.Disabled && w.changesCopies(p, named):
			branch := w.branchOf(p, named)
			steps.requests = append(steps.requests, branch)
			w.policies = append(slices.Clone(w.policies), state.Policy{Name: branch.Name}) // its name is taken
		default:
			if err := w.checkSingles(p); err != nil {
				return settingsPlan{}, err
			}
			steps.singles = append(steps.singles, named...)
		}
	}
	isByHand := func(t state.Task) bool { return r.indexOf(t.Policy) < 0 && w.names(t) }
	steps.singles = append(steps.singles, seq.Filter(r.tasks, isByHand)...)
	return steps, nil
}

// changesCopies reports whether the request changes some tasks of p, or the exclusions that apply to them.
func (w wish) changesCopies(p state.Policy, named []state.Task) bool {
	differs := func(t state.Task) bool { return wouldChange(w.Set, t.Settings) }
	return slices.ContainsFunc(named, differs) || !slices.Equal(w.exclusionsOf(p), p.Exclude)
}

// checkSingles fails if the request has an option that the single copies of p cannot have.
func (w wish) checkSingles(p state.Policy) error {
	wanted, err := edited(p, Request{ReplaceAfterSeconds: w.ReplaceAfterSeconds, Exclude: w.exclusionsOf(p)})
	if err != nil {
		return err
	}
	if !SameRules(p, wanted) {
		return &SharedPolicyError{Policy: p, Wanted: wanted, Shares: w.shares}
	}
	return nil
}

// reviseSingle returns the revision that gives t the requested settings, and its description. A longer history of the copy
// is shortened only if the request names its share.
func (w wish) reviseSingle(r records, t state.Task) (tasks.Revision, snapshots.Edit, error) {
	wanted := w.Set.Apply(t.Settings)
	if err := setting.Check(&wanted); err != nil {
		return tasks.Revision{}, snapshots.Edit{}, err
	}
	if err := setting.CheckPlace(wanted, t.TargetPool); err != nil {
		return tasks.Revision{}, snapshots.Edit{}, err
	}
	before := effective.Of(t.Settings, setting.Defaults(false), nil).Adopted()
	p, hasPolicy := w.policyOf(t)
	if hasPolicy {
		before = r.effectiveOf(t, p)
	}
	revision := tasks.Revision{Task: t}
	if w.isForAll() {
		revision.Takes(before.Take(wanted, w.Set))
		revision.Extends = lifecycle.KeepsAll(wanted.KeepTarget, t.KeepTarget)
	} else {
		revision.Takes(before.Edited(w.Set, wanted), nil)
	}
	edit := tasks.Edits([]tasks.Revision{revision})[0]
	revision.Effective = nil
	if hasPolicy {
		revision.Effective = new(before.Edited(w.Set, revision.Settings))
	}
	return revision, edit, nil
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
		if result, req, err = svc.storeSettings(ctx, &r, w, false); err != nil {
			return Protected{}, err
		}
	}
	result.Loss = account
	result.Change, err = svc.finishRequest(ctx, r, req, result.Change, dry)
	return result, err
}

// storeSettings makes the changes of protectWithSettings in r and, unless dry is set, in the store. It neither reconciles nor
// accounts for the edits. It also returns the request for the policy of the result.
func (svc *Service) storeSettings(ctx context.Context, r *records, w wish, dry bool) (Protected, Request, error) {
	var total tally
	w.policies = r.policies
	w.tasks = r.tasks
	if missing, exists := w.missingCopies(); exists {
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
	steps, err := w.planSettings(*r, total.request.Name)
	if err != nil {
		return Protected{}, Request{}, err
	}
	for _, req := range steps.requests {
		if err := svc.storeStep(ctx, r, req, dry, &total); err != nil {
			return Protected{}, Request{}, err
		}
	}
	var revisions []tasks.Revision
	for _, t := range steps.singles {
		revision, edit, err := w.reviseSingle(*r, t)
		if err != nil {
			return Protected{}, Request{}, err
		}
		p, _ := w.policyOf(t)
		total.addSingle(p, edit, len(revision.Changed) > 0)
		if len(revision.Changed) > 0 {
			revisions = append(revisions, revision)
		}
	}
	if total.steps == 0 {
		return Protected{}, Request{}, problem.Usage("no copy matches, so nothing was changed.").Hint("btrmesh task list")
	}
	if _, err := svc.reviseTasks(r, revisions, dry); err != nil {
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
	t.Accepted = append(t.Accepted, change.Accepted...)
	t.Archived = append(t.Archived, change.Archived...)
	t.Edits = append(t.Edits, change.Edits...)
}

// addSingle includes the edit of one task. p is its policy, or zero.
func (t *tally) addSingle(p state.Policy, edit snapshots.Edit, changes bool) {
	if t.steps == 0 {
		t.Policy = p
		t.Unchanged = true
		t.OfCopies = true
	}
	t.steps++
	t.OfCopies = t.OfCopies || changes
	t.Unchanged = t.Unchanged && !changes
	t.Edits = append(t.Edits, edit)
}
