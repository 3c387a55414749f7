package api

import (
	"context"
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/cluster/owner"
	"btrmesh/mesh/commands/tidy"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/state"
)

func planOfTidying(t control.Tidied) *control.Plan { return t.Plan }

// Tidy deletes what ended failovers have left on the owner's appliances. They take turns, so that each sees what the
// others have deleted.
func (a *API) Tidy(ctx context.Context, req control.Tidy) (control.Tidied, error) {
	if len(req.Shares) > maxNamedShares {
		return control.Tidied{}, problem.Usage("at most %d shares can be named.", maxNamedShares)
	}
	others, err := a.ownersOthers(ctx)
	if err != nil {
		return control.Tidied{}, err
	}
	result, localErr := a.svc.Tidy.Failovers(ctx, req.Shares, req.DryRun)
	if localErr != nil && !isAbsent(localErr) {
		return control.Tidied{}, localErr
	}
	var parts []control.Part[control.Tidied]
	for _, p := range others {
		parts = append(parts, callOther(ctx, p, control.RouteTidy, req))
	}
	parts = slices.DeleteFunc(parts, isUnconcerned)
	if localErr != nil && firstResult(parts) == nil {
		return control.Tidied{}, localErr
	}
	shown := a.describeTidying(result, req.Would("delete what ended failovers have left on %s", a.Name()), hint.Tidy, parts)
	shown.Plan = withPlansOf(shown.Plan, req.Dry, parts, planOfTidying)
	return shown, nil
}

// Forget stops copying a share, and deletes its snapshots and copies on this appliance. On the share's own appliance, it also
// deletes the copies on the owner's other ones.
func (a *API) Forget(ctx context.Context, req control.Forget) (control.Tidied, error) {
	others, err := a.ownersOthers(ctx)
	if err != nil {
		return control.Tidied{}, err
	}
	hasKey := owner.KeyOf(ctx) != nil
	var following []certs.ID
	for _, p := range others {
		if hasKey {
			following = append(following, p.ID)
		}
	}
	result, err := a.svc.Tidy.Forget(ctx, req.Share, following, req.DryRun)
	if err != nil {
		return control.Tidied{}, err
	}
	copies := result.Share + "@" + a.Name()
	holders := seq.Filter(others, func(p state.Peer) bool { return slices.Contains(result.Elsewhere, p.ID) })
	parts := onEach(holders, func(p state.Peer) control.Part[control.Tidied] {
		if hasKey && req.DryRun { // a holder refuses even a dry run while the share is copied to it
			return partOf(p, control.Tidied{Appliance: p.Name, Plan: req.Would("delete its copies of %s, except pinned ones", result.Share)}, nil)
		}
		return callOther(ctx, p, control.RouteShareForget, control.Forget{Share: copies})
	})
	shown := a.describeTidying(result, req.Would("forget %s on %s", req.Share, a.Name()), hint.ShareForget.For(copies), parts)
	shown.Plan = withPlansOf(shown.Plan, req.Dry, parts, planOfTidying)
	return shown, nil
}

var leftoverKinds = map[tidy.Kind]control.LeftoverKind{
	tidy.Share: control.LeftoverShare, tidy.Snapshots: control.LeftoverSnapshots, tidy.Copy: control.LeftoverCopy,
}

// describeTidying converts a result. plan is nil unless it is that of a dry run. elsewhere is the command for the
// members that were not asked to do their part.
func (a *API) describeTidying(
	result tidy.Result, plan *control.Plan, elsewhere hint.Hint, parts []control.Part[control.Tidied],
) control.Tidied {
	shown := control.Tidied{
		Appliance: a.Name(), Policies: result.Policies, Tasks: result.Tasks, Deleted: []control.Leftover{}, Kept: []control.Leftover{},
		Others: parts,
	}
	shown.History = a.svc.View.History(result.Loss)
	for _, item := range result.Items {
		leftover := control.Leftover{
			Kind: leftoverKinds[item.Kind], Name: item.Name, Pool: item.Pool, Snapshots: int64(item.Snapshots), LastCopy: item.LastCopy,
			LeftOutElsewhere: item.LeftOutElsewhere.String(),
		}
		if item.Kept == nil {
			shown.Deleted = append(shown.Deleted, leftover)
			continue
		}
		refusal := problem.AsError(item.Kept)
		leftover.Reason = refusal.Msg
		leftover.Hints = refusal.Hints
		shown.Kept = append(shown.Kept, leftover)
	}
	var next hint.List
	for _, member := range result.Elsewhere {
		name := a.Peers.NameOf(member)
		wasAsked := func(p control.Part[control.Tidied]) bool { return p.Appliance == name && !p.IsSkipped() }
		if !slices.ContainsFunc(parts, wasAsked) {
			next = append(next, elsewhere.On(name).Intro("next,"))
		}
	}
	shown.Next = next
	if plan != nil && (shown.ChangesAnything() || shown.History != nil) {
		plan.Facts = append(say.Tidying(shown), a.style().DeletedHistory(shown.History)...)
		shown.Plan = plan
	}
	return shown
}
