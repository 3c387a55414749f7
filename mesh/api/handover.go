package api

import (
	"context"
	"strings"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/commands/failover"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
)

// HandOverShares makes shares read-only and sends their last changes. It precedes a planned failover or a failback.
func (a *API) HandOverShares(ctx context.Context, req control.HandOverShares, send func(control.ShareOperation) error) error {
	if req.Undo {
		return a.undoHandover(ctx, req, send)
	}
	if err := checkSelection(req.Shares, req.All); err != nil {
		return err
	}
	if req.To == "" {
		return problem.Usage("name the appliance that takes over%s.", phrase.ForTerminal(" with --to"))
	}
	to, pool, _ := strings.Cut(req.To, ":")
	if pool != "" && req.ForGood {
		return problem.BadFlags("--for-good takes an appliance without a pool.")
	}
	target, err := a.otherPeer(to)
	if err != nil {
		return err
	}
	shares, err := a.findTargets(ctx, sharetree.Of(a.svc.Inventory.Current()).Qualify(a.Me, req.Shares))
	if err != nil {
		return err
	}
	asked := failover.HandoverRequest{Target: target, Pool: pool, Shares: shares}
	work, kind := a.svc.Failover.Handover(asked), control.KindHandover
	if req.ForGood {
		work, kind = a.svc.Failover.Leave(asked), control.KindLeave
	}
	return a.doShareWork(ctx, work, kind, req.Dry, send, func(o *control.ShareOperation, _ revert.Changes) {
		o.Peer = target.Name
	})
}

func (a *API) undoHandover(ctx context.Context, req control.HandOverShares, send func(control.ShareOperation) error) error {
	if req.ForGood {
		return problem.BadFlags("--undo cannot be used with --for-good.")
	}
	if err := checkSelection(req.Shares, req.All || len(req.Shares) == 0); err != nil {
		return err
	}
	var target state.Peer
	if to, _, _ := strings.Cut(req.To, ":"); to != "" {
		var err error
		if target, err = a.otherPeer(to); err != nil {
			return err
		}
	}
	work := a.svc.Failover.UndoHandover(target.ID, req.Shares)
	return a.doShareWork(ctx, work, control.KindTakeBack, req.Dry, send, func(o *control.ShareOperation, _ revert.Changes) {
		o.Peer = target.Name
	})
}
