package api

import (
	"context"
	"errors"
	"path/filepath"
	"slices"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/facts/placement"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Protect creates or extends a policy.
func (a *API) Protect(ctx context.Context, req control.Protect) (control.Protected, error) {
	if req.Enabled != nil {
		return control.Protected{}, problem.Usage("protect cannot enable or disable a policy.")
	}
	resolved, disks, err := a.protectRequest(ctx, req)
	if err != nil {
		return control.Protected{}, err
	}
	bound, err := a.bindIgnored(ctx, &resolved.Set)
	if err != nil {
		return control.Protected{}, err
	}
	sameNames, err := a.sameNameNotes(func(pool string) bool {
		return slices.Contains(resolved.Targets, state.PolicyTarget{Appliance: a.Me, Pool: pool})
	})
	if err != nil {
		return control.Protected{}, err
	}
	var shares []placement.Share
	for _, name := range req.Names {
		pool, share, err := a.FindShare(ctx, name)
		if err != nil {
			return control.Protected{}, err
		}
		shares = append(shares, placement.Share{UUID: share.UUID, Name: share.Name, PoolName: pool.Name})
	}
	if len(disks.planned)+len(disks.moves) > 0 && !req.DryRun { // a request that is refused must leave no vault behind
		trial := req
		trial.DryRun = true
		if _, err := a.Protect(ctx, trial); err != nil {
			return control.Protected{}, err
		}
	}
	if _, err := a.addVaults(ctx, disks.moves, req.Dry); err != nil {
		return control.Protected{}, err
	}
	vaults, err := a.addVaults(ctx, disks.vaults, req.Dry)
	if err != nil {
		return control.Protected{}, err
	}
	done, err := a.svc.Policies.Protect(ctx, shares, resolved, req.DryRun)
	if err != nil {
		return control.Protected{}, explainProtect(err)
	}
	for i, d := range done.Demands {
		if room, isNew := disks.rooms[d.Place.Pool]; isNew {
			done.Demands[i].Room = room
		}
	}
	shown := control.Protected{
		PolicyChange: a.showProtected(ctx, done, req.Set), Created: done.Created, OfCopies: done.OfCopies, Vaults: vaults,
	}
	shown.Caveats = append(bound, shown.Caveats...)
	for _, t := range done.Unmet.OtherTasks {
		shown.OtherTasks = append(shown.OtherTasks, t.Name)
	}
	for _, to := range done.Targets {
		if v, err := a.svc.Vaults.OfPool(to.Pool); err == nil && !v.State().IsConfirmed() {
			shown.UnconfirmedVaults = append(shown.UnconfirmedVaults, v.Name())
		}
	}
	shown.Uncopied = phrase.Each(a.uncopiedBy(ctx, shown.Policy, seq.Filter(req.To, filepath.IsAbs)))
	shown.Uncopied = append(shown.Uncopied, asSentences(a.noPoolNotes(true))...)
	for _, v := range a.blockingPools() {
		shown.Uncopied = append(shown.Uncopied, phrase.Sprintf("%s%s", v.Problem, hint.Status.After("; for the next step: ")))
	}
	shown.OtherCopies = slices.Concat(disks.others, asSentences(sameNames))
	hasOtherHistory := func(d policy.Deviation) bool { return d.KeepTarget != done.Settings.KeepTarget }
	if (!done.OfCopies || done.Created) && !slices.ContainsFunc(done.Deviations, hasOtherHistory) {
		shown.HistorySeconds = a.historySeconds(done.Settings)
	}
	switch {
	case done.Created:
		shown.Plan = req.Would("add policy %s", done.Name)
	case done.OfCopies && done.Unchanged:
		shown.Plan = req.Would("leave the copies as they are")
	case done.OfCopies:
		shown.Plan = req.Would("change the settings of copies")
	case done.Unchanged:
		shown.Plan = req.Would("leave policy %s as it is", done.Name)
	default:
		shown.Plan = req.Would("edit policy %s", done.Name)
	}
	if req.DryRun {
		shown.Plan.Facts = a.style().Protected(shown)
	}
	return shown, nil
}

// showProtected is like showPolicyChange. If the policy does not describe the edited copies, it counts the files that those ignore.
func (a *API) showProtected(ctx context.Context, done policy.Protected, set task.Patch) control.PolicyChange {
	if !done.OfCopies || len(done.Placed) > 0 || !setsIgnored(set) {
		return a.showPolicyChange(ctx, done.Change, set, nil)
	}
	var edited []state.Task
	for _, e := range done.Edits {
		e.Task.Settings = e.After
		edited = append(edited, e.Task)
	}
	leftOut := a.previewIgnored(ctx, edited...)
	shown := a.showPolicyChange(ctx, done.Change, task.Patch{}, nil)
	shown.Ignored = leftOut.files
	shown.Caveats = append(shown.Caveats, leftOut.caveats...)
	return shown
}

// asSentences joins the text of each note to its first hint.
func asSentences(notes []control.Condition) (sentences []phrase.Text) {
	for _, note := range notes {
		sentences = append(sentences, note.Text.Clause()+note.Hints[0].After("; "))
	}
	return sentences
}

// historySeconds returns how far back the retention of the copies will reach, or nil if that is unknown.
func (a *API) historySeconds(settings control.TaskSettings) *float64 {
	reach, err := a.svc.View.Reach(settings)
	if err != nil {
		a.Log.Warn("history not predicted", "err", err)
		return nil
	}
	return new(reach.Seconds())
}

// protectRequest resolves the targets of a request, which may be mount points.
func (a *API) protectRequest(ctx context.Context, req control.Protect) (policy.Request, diskTargets, error) {
	paths := seq.Filter(req.To, filepath.IsAbs)
	req.To = slices.DeleteFunc(slices.Clone(req.To), filepath.IsAbs)
	resolved, err := a.policyRequest(req.SetPolicy)
	if err != nil && problem.AsError(err).Code == problem.CodeApplianceNotFound {
		err = a.withDestinations(ctx, problem.AsError(err))
	}
	if err != nil {
		return policy.Request{}, diskTargets{}, err
	}
	disks, err := a.resolveDisks(ctx, paths)
	if err != nil {
		return policy.Request{}, diskTargets{}, err
	}
	resolved.JoinRotation = req.JoinRotation
	resolved.Initial = req.Initial
	resolved.ToDisks = len(paths) > 0 && len(req.To) == 0
	resolved.Targets = append(resolved.Targets, disks.targets...)
	if req.DryRun {
		resolved.PlannedPools = disks.planned
	}
	return resolved, disks, nil
}

// DiskRotation returns the policy that Protect extends with JoinRotation, or the zero Policy.
func (a *API) DiskRotation(ctx context.Context) (control.Policy, error) {
	all, err := a.svc.Policies.List(ctx)
	if err != nil {
		return control.Policy{}, err
	}
	for _, status := range all {
		if a.svc.Policies.RotatesLocalDisks(status.Policy) {
			return a.showPolicy(status), nil
		}
	}
	return control.Policy{}, nil
}

func explainProtect(err error) error {
	if disabled, ok := errors.AsType[*policy.DisabledError](err); ok {
		return problem.Errorf(problem.CodeTaskDisabled, "%v. Nothing was changed.", disabled).
			Hint(hint.PolicyEnable.For(disabled.Policy))
	}
	shared, ok := errors.AsType[*policy.SharedPolicyError](err)
	if !ok {
		return err
	}
	e := problem.Errorf(problem.CodePolicyExists, "%v, whose settings would change too. Nothing was changed.", shared)
	var flags []hint.Flag
	for _, in := range setting.Inputs() {
		text := in.Text(shared.Wanted.Settings)
		if text != "" && text != in.Text(shared.Policy.Settings) {
			flags = append(flags, in.Flags(shared.Wanted.Settings)...)
		}
	}
	if len(flags) > 0 {
		for _, s := range shared.Shares {
			e = e.Hint(hint.TaskEdit.For(s.PoolName + ":" + s.Name).WithFlags(flags...))
		}
	}
	return e.Fact("to change the policy for all its shares, %s %s", phrase.Option("add --policy", "edit the policy"), shared.Policy.Name)
}
