package policy

import (
	"context"
	"slices"

	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/placement"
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
	Created  bool
	OfCopies bool // it concerns single copies or several policies, so Edits describe it better than Policy, which may be zero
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
// A request with a setting changes the copies that it names, and adds others only as described at missingCopies.
func (svc *Service) Protect(ctx context.Context, shares []placement.Share, req Request, dry bool) (Protected, error) {
	if req.All && len(shares) > 0 {
		return Protected{}, problem.BadFlags("--all cannot be used with the names of shares.")
	}
	selects := len(shares) > 0 || len(req.Shares) > 0 || req.Exclude != nil || req.Name != ""
	if req.JoinRotation && (selects || len(req.Targets) == 0) {
		return Protected{}, problem.Usage("joining a rotation needs a disk, and takes no shares and no policy name.")
	}
	if err := checkRequest(req); err != nil {
		return Protected{}, err
	}
	r, done, err := svc.begin(ctx)
	if err != nil {
		return Protected{}, err
	}
	defer done()
	req, isReturning, err := svc.withFormerSettings(r, req)
	if err != nil {
		return Protected{}, err
	}
	req.Targets = withPools(req, r.tasks)
	r.plannedPools = req.PlannedPools
	r.remeasure = true
	r.named = shares
	svc.look(ctx, &r)
	w := wish{Request: req, shares: shares, policies: r.policies, tasks: r.tasks, observed: r.observed}
	coversMore := w.coverPools(r)
	w.present = placement.Reconcile(r.policies, r.observed.World, r.observed.tasks)
	w.hasPeers = len(svc.Peers.Others()) > 0
	var result Protected
	if w.hasSetting() && !w.protectsNothing() {
		result, err = svc.protectWithSettings(ctx, r, w, dry)
	} else {
		result, err = svc.protectWithPolicy(ctx, r, w, dry)
	}
	if err != nil {
		return Protected{}, err
	}
	result.Unchanged = result.Unchanged && !coversMore
	if !isReturning {
		return result, nil
	}
	return result, svc.Store.Change(dry, func(tx *state.Tx) error { return tx.SetFormerSettings(req.Targets[0], task.Layer{}) })
}

// protectWithPolicy adds or edits the one policy that fits a request best.
func (svc *Service) protectWithPolicy(ctx context.Context, r records, w wish, dry bool) (Protected, error) {
	chosen, err := svc.choose(ctx, r, w)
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
	result.Unmet.OtherPolicies = w.passedOver(chosen.Name)
	return result, nil
}

// choose returns the request for the policy that fits w best.
func (svc *Service) choose(ctx context.Context, r records, w wish) (Request, error) {
	if w.isPlain() && slices.ContainsFunc(r.policies, svc.staysHere) && svc.hasGranter(ctx, r) {
		w.passOver = seq.Filter(r.policies, svc.staysHere)
	}
	if w.isForAll() && w.Exclude == nil && w.Name == "" {
		w.rotation = w.chooseRotation(seq.Filter(r.policies, svc.RotatesLocalDisks))
	}
	req, err := w.choose()
	if err != nil {
		return Request{}, err
	}
	former, err := svc.formerExclusions(ctx, r)
	if err != nil {
		return Request{}, err
	}
	return w.keepingExclusions(req, former), nil
}

// RotatesLocalDisks reports whether p is enabled and sends to a disk of this appliance that may be away.
func (svc *Service) RotatesLocalDisks(p state.Policy) bool {
	isLocal := func(to state.PolicyTarget) bool { return to.Appliance == svc.Me }
	return !p.Disabled && p.Settings.MayBeAway() && slices.ContainsFunc(p.Targets, isLocal)
}

// staysHere reports whether p sends only to the disks and vaults of this appliance.
func (svc *Service) staysHere(p state.Policy) bool {
	return len(p.Targets) > 0 && !slices.ContainsFunc(p.Targets, func(to state.PolicyTarget) bool { return to.Appliance != svc.Me })
}
