package api

import (
	"context"

	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/commands/tidy"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

// Tidy deletes what ended failovers have left on this appliance.
func (a *API) Tidy(ctx context.Context, req control.Tidy) (control.Tidied, error) {
	if len(req.Shares) > maxNamedShares {
		return control.Tidied{}, problem.Usage("at most %d shares can be named.", maxNamedShares)
	}
	result, err := a.svc.Tidy.Failovers(ctx, req.Shares, req.DryRun)
	if err != nil {
		return control.Tidied{}, err
	}
	return a.describeTidying(result, req.Would("delete what ended failovers have left on %s", a.Name()), hint.Tidy), nil
}

// Forget stops copying a share, and deletes its snapshots and copies on this appliance.
func (a *API) Forget(ctx context.Context, req control.Forget) (control.Tidied, error) {
	result, err := a.svc.Tidy.Forget(ctx, req.Share, req.DryRun)
	if err != nil {
		return control.Tidied{}, err
	}
	onHolder := hint.ShareForget.For(result.Share + "@" + a.Name())
	return a.describeTidying(result, req.Would("forget %s on %s", req.Share, a.Name()), onHolder), nil
}

var leftoverKinds = map[tidy.Kind]control.LeftoverKind{
	tidy.Share: control.LeftoverShare, tidy.Snapshots: control.LeftoverSnapshots, tidy.Copy: control.LeftoverCopy,
}

// describeTidying converts a result. plan is nil unless it is that of a dry run. elsewhere is the command for the other members.
func (a *API) describeTidying(result tidy.Result, plan *control.Plan, elsewhere hint.Hint) control.Tidied {
	shown := control.Tidied{
		Appliance: a.Name(), Policies: result.Policies, Tasks: result.Tasks, Deleted: []control.Leftover{}, Kept: []control.Leftover{},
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
		next = append(next, elsewhere.On(a.Peers.NameOf(member)).Intro("next,"))
	}
	shown.Next = next
	if plan != nil && shown.ChangesAnything() {
		plan.Facts = append(say.Tidying(shown), a.style().DeletedHistory(shown.History)...)
		shown.Plan = plan
	}
	return shown
}
