package api

import (
	"context"
	"path"
	"slices"
	"strings"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/step"
	"btrmesh/mesh/commands/failover"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
)

// Failover makes the replicas of another appliance's shares live, and starts protecting them.
func (a *API) Failover(ctx context.Context, req control.TakeOver, send func(control.ShareOperation) error) error {
	return a.takeOver(ctx, control.KindFailover, req, send)
}

// Failback takes shares back from the appliance that has stood in, with their original tasks.
func (a *API) Failback(ctx context.Context, req control.TakeOver, send func(control.ShareOperation) error) error {
	return a.takeOver(ctx, control.KindFailback, req, send)
}

// UndoFailover ends a failover without a failback. The shares stay here, read-only, and their home resumes its replication.
func (a *API) UndoFailover(ctx context.Context, req control.TakeOver, send func(control.ShareOperation) error) error {
	return a.takeOver(ctx, control.KindUndo, req, send)
}

func (a *API) takeOver(ctx context.Context, kind string, req control.TakeOver, send func(control.ShareOperation) error) error {
	if err := checkSelection(req.Shares, req.All); err != nil {
		return err
	}
	if req.As != "" && (kind != control.KindFailover || len(req.Shares) != 1) {
		return problem.Usage("%s needs the failover of exactly one share.", phrase.Option("--as", "another name"))
	}
	ctx = operation.WithUnlimited(ctx, req.NoLimit)
	source, shares, chosen, err := a.findTakenOver(ctx, req)
	if err != nil {
		return err
	}
	if kind == control.KindUndo {
		undo := a.svc.Failover.UndoFailover(source, shares)
		return a.doShareWork(ctx, undo, kind, req.Dry, send, func(o *control.ShareOperation, _ revert.Changes) { o.Peer = source.Name })
	}
	asked := failover.TakeoverRequest{
		Source: source, Shares: shares, Back: kind == control.KindFailback, Accept: toleranceOf(req.Tolerance),
		As: req.As, Replicas: chosen,
	}
	var handedOver []string
	if asked.Back {
		if handedOver, err = a.handOverFirst(ctx, asked, req.Dry, send); err != nil {
			return err
		}
		asked.WillHandOver = len(handedOver) > 0
	}
	work := a.svc.Failover.Takeover(asked)
	again := step.FailOver(source.Name, req.Shares...)
	if kind == control.KindFailback {
		again = step.FailBack(source.Name, req.Shares...)
	}
	return a.doShareWork(ctx, work, kind, req.Dry, send, func(o *control.ShareOperation, result revert.Changes) {
		o.Peer = source.Name
		o.PeerOffline = slices.ContainsFunc(result.Notices, finding.Is[finding.SourceOffline])
		if o.Error != nil {
			o.Error = suggestTolerance(o.Error, again.With("--as", req.As), req.Tolerance)
			return
		}
		if asked.WillHandOver && req.DryRun {
			o.Warnings = append(o.Warnings,
				hint.Say("%s first makes %s read-only, and sends the last changes.", source.Name, strings.Join(handedOver, ", ")))
		}
		isUnprotected := func(c control.ShareChange) bool { return len(c.Targets) == 0 }
		if kind == control.KindFailover && slices.ContainsFunc(o.Shares, isUnprotected) {
			o.Next = append(o.Next, hint.Protect.For(shareNames(o.Shares)...).Intro("once there is a place for copies"))
		}
	})
}

// findTakenOver resolves the source and the shares of a takeover. It replaces the address of a replica by the name of its share, and
// also returns those replicas.
func (a *API) findTakenOver(
	ctx context.Context, req control.TakeOver,
) (source state.Peer, shares []string, chosen []inventory.ReplicaID, err error) {
	replicas, err := a.listReplicas(ctx)
	if err != nil {
		return state.Peer{}, nil, nil, err
	}
	var homes []state.Peer
	for _, name := range req.Shares {
		name = strings.TrimSuffix(name, "/")
		addressed := seq.Filter(replicas, func(r inventory.Replica) bool { return hasAddress(r, name) })
		for _, r := range addressed {
			if err := a.checkForeign(r); err != nil {
				return state.Peer{}, nil, nil, err
			}
			name = a.svc.Holders.Describe(r).ShareName()
			chosen = append(chosen, r.ID)
			homes = append(homes, a.homeOf(r))
		}
		shares = append(shares, name)
	}
	if len(homes) > 0 && req.From == "" {
		source = homes[0]
	} else if source, err = a.findSource(ctx, req.From, shares); err != nil {
		return state.Peer{}, nil, nil, err
	}
	if i := slices.IndexFunc(homes, func(home state.Peer) bool { return home.ID != source.ID }); i >= 0 {
		return state.Peer{}, nil, nil, problem.Usage("one of the replicas is a copy from %s, not from %s.", homes[i].Name, source.Name)
	}
	return source, shares, chosen, nil
}

// checkForeign fails unless r is in a pool, and copies the share of another appliance.
func (a *API) checkForeign(r inventory.Replica) error {
	if err := requireBtrfs(r.Pool.Name); err != nil {
		return err
	}
	if home := a.homeOf(r); home.ID != a.Me && !home.ID.IsZero() {
		return nil
	}
	e := problem.Usage("%s is not the copy of another appliance's share, so there is nothing to take over.", phrase.Replica(r.Address))
	if r.Promoted != nil {
		return e.Hint(hint.Protect.For(r.Pool.Name + ":" + r.Promoted.Share))
	}
	return e.Hint(hint.Restore.For(r.Address).With("--as", path.Base(r.ShareName())+"-restored"))
}

// findSource resolves the appliance that shares are taken from. It may have been removed from the mesh.
func (a *API) findSource(ctx context.Context, given string, shares []string) (state.Peer, error) {
	sources, err := a.sourcesOf(ctx, shares)
	if err != nil {
		return state.Peer{}, err
	}
	if given != "" {
		sources = slices.DeleteFunc(sources, func(p state.Peer) bool {
			return !strings.EqualFold(p.Name, given) && !namedByID(p.ID.String(), given)
		})
	}
	switch {
	case len(sources) == 1 && (given != "" || len(shares) > 0):
		return sources[0], nil
	case given != "":
		return a.otherPeer(given)
	}
	e := problem.Usage("name the appliance that has the shares now%s.", phrase.ForTerminal(" with --from"))
	for _, source := range sources {
		e = e.Fact("%s has replicas here", source.Name)
	}
	return state.Peer{}, e
}

// sourcesOf returns the other appliances that have a local replica of one of the shares, or of any if none is named.
func (a *API) sourcesOf(ctx context.Context, shares []string) ([]state.Peer, error) {
	replicas, err := a.listReplicas(ctx)
	if err != nil {
		return nil, err
	}
	var sources []state.Peer
	for _, r := range replicas {
		isNamed := len(shares) == 0 || slices.ContainsFunc(shares, a.svc.Holders.Describe(r).IsOfShareCalled)
		source := a.homeOf(r)
		isListed := slices.ContainsFunc(sources, func(p state.Peer) bool { return p.ID == source.ID })
		if isNamed && !isListed && source.ID != a.Me && !source.ID.IsZero() {
			sources = append(sources, source)
		}
	}
	return sources, nil
}

// homeOf returns the appliance whose share a replica copies. For a relayed replica of unknown origin, that is the relay.
func (a *API) homeOf(r inventory.Replica) state.Peer {
	if origin := a.svc.Holders.OriginOf(r); !origin.IsZero() {
		return state.Peer{ID: origin, Name: a.Peers.NameOf(origin)}
	}
	return state.Peer{ID: r.ID.Source, Name: r.From}
}

func shareNames(changes []control.ShareChange) []string {
	names := make([]string, len(changes))
	for i, c := range changes {
		names[i] = c.Share
	}
	return names
}
