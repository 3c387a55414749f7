package policy

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"

	"btrmesh/internal/model"
	"btrmesh/internal/seq"
	"btrmesh/internal/setting"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/facts/placement"
	"btrmesh/mesh/plan"
	"btrmesh/state"
	"btrmesh/state/task"
)

// The names of the policies that Protect creates and extends by default.
const (
	nameForAll  = "everything"
	nameForSome = "protected"
)

const (
	defaultEverySeconds = 300
	vaultEverySeconds   = 3600
	defaultAwaySeconds  = 14 * 24 * 60 * 60
)

// Protected is the result of Protect.
type Protected struct {
	Change
	Created    bool
	OtherTasks []string // they count as copies, but the requested settings do not apply to them
}

// SharedPolicyError means that a request for some shares would change the settings of others too.
type SharedPolicyError struct {
	Policy state.Policy
	Wanted state.Policy // Policy with the requested changes
	Shares []placement.Share
}

func (e *SharedPolicyError) Error() string {
	return "policy " + e.Policy.Name + " also covers other shares"
}

// DisabledError means that the policy that a request selects is disabled.
type DisabledError struct{ Policy string }

func (e *DisabledError) Error() string { return "policy " + e.Policy + " is disabled" }

// Protect creates or extends a policy for shares and the patterns of req, or for all shares if there are neither.
// It never narrows the selection of a policy or takes a target from it, apart from the exclusions in req.
func (svc *Service) Protect(ctx context.Context, shares []placement.Share, req Request, dry bool) (Protected, error) {
	if req.All && len(shares) > 0 {
		return Protected{}, control.Usage("--all cannot be used with the names of shares.")
	}
	selects := len(shares) > 0 || len(req.Shares) > 0 || req.Exclude != nil || req.Name != ""
	if req.JoinRotation && (selects || len(req.Targets) == 0) {
		return Protected{}, control.Usage("joining a rotation needs a disk, and takes no shares and no policy name.")
	}
	if err := checkRequest(req); err != nil {
		return Protected{}, err
	}
	r, done, err := svc.begin(ctx)
	if err != nil {
		return Protected{}, err
	}
	defer done()
	r.plannedPools = req.PlannedPools
	o := svc.observe(ctx, r)
	w := wish{Request: req, shares: shares, policies: r.policies, present: placement.Reconcile(r.policies, o.World, o.tasks)}
	w.hasPeers = len(svc.Peers.Others()) > 0
	if !selects {
		w.rotation = w.chooseRotation(seq.Filter(r.policies, svc.RotatesLocalDisks))
	}
	chosen, err := w.choose()
	if err != nil {
		return Protected{}, err
	}
	result := Protected{Created: r.indexOf(chosen.Name) < 0}
	if result.Created {
		result.Change, err = svc.add(ctx, r, chosen, dry)
	} else {
		result.Change, err = svc.edit(ctx, r, chosen, dry)
	}
	if err != nil {
		return Protected{}, err
	}
	result.OtherTasks = r.tasksThatDiffer(result.Status, req)
	return result, nil
}

// RotatesLocalDisks reports whether p is enabled and sends to a disk of this appliance that may be away.
func (svc *Service) RotatesLocalDisks(p state.Policy) bool {
	isLocal := func(to state.PolicyTarget) bool { return to.Appliance == svc.Me }
	return !p.Disabled && p.Settings.MayBeAway() && slices.ContainsFunc(p.Targets, isLocal)
}

// tasksThatDiffer returns the tasks that count towards p without belonging to it, and lack a setting of req.
func (r records) tasksThatDiffer(p Status, req Request) []string {
	counted := map[string]bool{}
	for _, goal := range p.Goals {
		for _, t := range goal.Tasks {
			counted[t.Name] = t.Policy != p.Name
		}
	}
	var names []string
	for _, t := range r.tasks {
		if counted[t.Name] && len(setting.Changed(t.Settings, req.Set.Apply(t.Settings))) > 0 {
			names = append(names, t.Name)
		}
	}
	return names
}

// wish is a request to protect shares, with the present state of the policies.
type wish struct {
	Request
	shares   []placement.Share
	policies []state.Policy
	present  placement.Result
	rotation *state.Policy // that the targets join; usually nil
	hasPeers bool
}

func (w wish) isForAll() bool { return len(w.shares) == 0 && len(w.Shares) == 0 }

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
	return w.ToDisks && len(p.Shares) == 0 && !staysPluggedIn && !hasOwnPolicy
}

// canGivePlaceTo reports whether the requested targets may become those of p, which waits in vain for an appliance.
func (w wish) canGivePlaceTo(p state.Policy) bool {
	return len(w.Targets) > 0 && !w.hasPeers && len(p.Targets) == 0 && p.Copies == 1
}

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
		return w.create(w.Name), nil
	}
	candidates := seq.Filter(w.policies, w.keepsTargets)
	if len(w.Targets) == 0 && w.hasPeers { // a vault stands in for no peer
		candidates = slices.DeleteFunc(candidates, placement.NamesOnlyVaults)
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
	return w.create(w.freeName()), nil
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
	return len(w.missingPatterns(p)) == 0
}

// isWholeOf reports whether p selects the requested shares and no others.
func (w wish) isWholeOf(p state.Policy) bool {
	if len(p.Shares) == 0 {
		return w.isForAll()
	}
	isRequested := func(pattern string) bool {
		isName := slices.ContainsFunc(w.shares, func(s placement.Share) bool { return slices.Contains(literals(s), pattern) })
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
	exclusions := state.Policy{Exclude: w.remainingExclusions(p)}
	return !slices.ContainsFunc(w.shares, func(s placement.Share) bool {
		return !placement.Selects(exclusions, s) || (len(p.Shares) == 0 && w.needsNaming(p, s))
	})
}

// remainingExclusions returns the exclusions of p without those that name exactly one requested share.
func (w wish) remainingExclusions(p state.Policy) []string {
	return seq.Filter(p.Exclude, func(pattern string) bool {
		return !slices.ContainsFunc(w.shares, func(s placement.Share) bool { return slices.Contains(literals(s), pattern) })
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

func (w wish) extendNamed(p state.Policy) (Request, error) {
	switch {
	case w.canGivePlaceTo(p) && w.canJoin(p):
		return w.givePlaceTo(p)
	case !w.keepsTargets(p):
		return Request{}, control.Usage("policy %s has other targets, and protect does not replace them.", p.Name).
			Hint("btrmesh policy edit --help")
	case !w.canJoin(p):
		return Request{}, control.Usage("policy %s cannot include these shares; without --policy, they get their own.", p.Name)
	}
	return w.extend(p)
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
