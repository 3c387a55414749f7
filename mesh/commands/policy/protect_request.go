package policy

import (
	"cmp"
	"fmt"
	"path"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/facts/placement"
	"btrmesh/state"
	"btrmesh/state/task"
)

// givePlaceTo returns the edit that names the requested targets in p. It adds only the shares that the request names.
func (w wish) givePlaceTo(p state.Policy) (Request, error) {
	req, err := w.extend(p)
	if err != nil {
		return Request{}, err
	}
	req.All = w.All
	req.Targets = w.Targets
	req.Set = w.settingsForNewTargets()
	return req, nil
}

func (w wish) settingsForNewTargets() task.Patch {
	set := w.Set
	if w.ToDisks && set.AwaySeconds == nil {
		set.AwaySeconds = new(int64(defaultAwaySeconds))
	}
	return set
}

func (w wish) extendNamed(p state.Policy) (Request, error) {
	switch {
	case w.canGivePlaceTo(p) && w.canJoin(p):
		return w.givePlaceTo(p)
	case !w.keepsTargets(p):
		return Request{}, problem.Usage("policy %s has other targets, and protect does not replace them.", p.Name).
			Hint(hint.PolicyEdit.Help())
	case !w.canJoin(p):
		return Request{}, problem.BadFlags("policy %s cannot include these shares; without --policy, they get their own.", p.Name)
	}
	req, err := w.extend(p)
	if w.hasSetting() {
		req.All = w.All
	}
	return req, err
}

// extend returns the edit that adds the requested shares to p.
func (w wish) extend(p state.Policy) (Request, error) {
	if p.Disabled {
		return Request{}, &DisabledError{Policy: p.Name}
	}
	req := Request{Name: p.Name, All: w.isForAll(), Copies: w.Copies, ReplaceAfterSeconds: w.ReplaceAfterSeconds, Set: w.Set}
	req.Exclude = []string{}
	if keepsExclusions := w.Exclude == nil || len(w.Exclude) > 0; keepsExclusions {
		req.Exclude = append(req.Exclude, w.remainingExclusions(p)...)
	}
	req.Exclude = appendNew(req.Exclude, cleanPatterns(w.Exclude))
	if len(p.Shares) > 0 && !req.All {
		req.Shares = appendNew(slices.Clone(p.Shares), w.missingPatterns(p))
	}
	return req, nil
}

func appendNew[T comparable](list, more []T) []T {
	for _, item := range more {
		if !slices.Contains(list, item) {
			list = append(list, item)
		}
	}
	return list
}

// split handles other options for some of the shares of p. A second policy can add copies, but it cannot
// change the tasks that p maintains.
func (w wish) split(p state.Policy) (Request, error) {
	wanted, err := w.withOptions(p)
	switch {
	case err != nil:
		return Request{}, err
	case p.Disabled:
		return Request{}, &DisabledError{Policy: p.Name}
	case wanted.Copies <= p.Copies:
		return Request{}, &SharedPolicyError{Policy: p, Wanted: wanted, Shares: w.shares}
	}
	req := w.create(w.freeName())
	req.Set = wanted.Settings.Patch()
	req.Set.VerifyEverySeconds = &wanted.Settings.VerifyEverySeconds // even if it is off
	req.ReplaceAfterSeconds = new(int64(wanted.ReplaceAfter.Seconds()))
	return req, nil
}

// create returns the request for a new policy.
func (w wish) create(name string) Request {
	req := w.Request
	req.Name = name
	req.Set = w.settingsForNewTargets()
	if w.Initial != nil {
		req.Set = w.Set.Apply(*w.Initial).FullPatch()
	}
	req.All = w.isForAll()
	req.Shares = slices.Clone(w.Shares)
	for _, s := range w.shares {
		req.Shares = appendNew(req.Shares, literals(s)[:1])
	}
	if len(req.Targets) == 0 {
		req.Copies = cmp.Or(req.Copies, 1)
	}
	if req.Set.EverySeconds == nil && req.Set.Schedule == nil {
		req.Set.EverySeconds = new(w.defaultInterval())
	}
	return req
}

// defaultInterval returns the seconds between the runs of a new policy.
func (w wish) defaultInterval() int64 {
	if w.ToDisks && placement.NamesOnlyVaults(state.Policy{Targets: w.Targets}) {
		return vaultEverySeconds
	}
	return defaultEverySeconds
}

// freeName returns a name for a new policy.
func (w wish) freeName() string {
	isTaken := func(name string) bool {
		return slices.ContainsFunc(w.policies, func(p state.Policy) bool { return p.Name == name })
	}
	if len(w.Targets) == 1 {
		if vault, isVault := model.VaultOf(w.Targets[0].Pool); isVault && !isTaken(vault) {
			return vault
		}
	}
	base := nameForSome
	if w.isForAll() {
		base = nameForAll
	}
	if isTaken(base) && len(w.shares) > 0 {
		return plan.TaskName(path.Base(w.shares[0].Name), base, isTaken)
	}
	name := base
	for n := 2; isTaken(name); n++ {
		name = fmt.Sprintf("%s-%d", base, n)
	}
	return name
}
