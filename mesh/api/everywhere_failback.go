package api

import (
	"context"
	"slices"

	"btrmesh/internal/problem"
	"btrmesh/mesh/cluster/owner"
	"btrmesh/mesh/commands/failover"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/state"
)

// handOverFirst has the source of a failback hand over the shares that it still uses, if ctx has the key of its owner. It returns
// their names, and passes the progress to send.
func (a *API) handOverFirst(
	ctx context.Context, req failover.TakeoverRequest, dry control.Dry, send func(control.ShareOperation) error,
) ([]string, error) {
	key := owner.KeyOf(ctx)
	if key == nil {
		return nil, nil
	}
	others, err := a.Owner.Others()
	if err != nil || !slices.ContainsFunc(others, func(p state.Peer) bool { return p.ID == req.Source.ID }) {
		return nil, err
	}
	shares, err := a.svc.Failover.InUse(ctx, req)
	if err != nil || len(shares) == 0 {
		return nil, err
	}
	source := control.NewRemoteClient(req.Source.Name, key.Transport(req.Source))
	handover := control.HandOverShares{Shares: shares, To: a.Me.String(), Dry: dry}
	var last control.ShareOperation
	err = control.Follow(ctx, source, control.RouteHandOverShares, handover, func(answer control.Answer[control.ShareOperation]) error {
		last = answer.Value
		if !last.EndedAt.IsZero() {
			return nil
		}
		progress := last.Operation
		progress.Kind = control.KindFailback
		progress.Step = req.Source.Name + " hands over" + say.Prefixed(": ", last.Step)
		return send(control.ShareOperation{Operation: progress, Peer: req.Source.Name})
	})
	switch {
	case err != nil:
		return nil, problem.AsError(err).Fact("repeat the command to complete the failback")
	case last.Error != nil:
		refusal := problem.Errorf(last.Error.Code, "%s cannot hand over: %s", req.Source.Name, last.Error.Msg)
		refusal.Facts = last.Error.Facts
		return nil, refusal
	case last.EndedAt.IsZero():
		return nil, problem.Errorf(problem.CodeInterrupted, "%s stopped before its handover ended.", req.Source.Name).
			Fact("repeat the command to complete it")
	}
	return shares, nil
}
