package api

import (
	"context"
	"slices"
	"sync"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/cluster/owner"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
)

// ownersOthers returns the appliances on which a request continues. It returns none for a request that has named its
// appliance, which includes every forwarded one.
func (a *API) ownersOthers(ctx context.Context) ([]state.Peer, error) {
	if isAlone, _ := ctx.Value(aloneKey{}).(bool); isAlone || owner.CallerOf(ctx) != "" {
		return nil, nil
	}
	return a.Owner.Others()
}

// callOther sends a request to another appliance with the key of ctx.
func callOther[Req, Resp any](ctx context.Context, to state.Peer, route control.Route[Req, Resp], req Req) control.Part[Resp] {
	key := owner.KeyOf(ctx)
	if key == nil {
		return control.Part[Resp]{Appliance: to.Name, Error: problem.Fail(problem.CodePassphraseNeeded, "appliance", to.Name)}
	}
	answer, err := control.Call(ctx, control.NewRemoteClient(to.Name, key.Transport(to)), route, req)
	return partOf(to, answer.Value, err)
}

func partOf[T any](peer state.Peer, result T, err error) control.Part[T] {
	if err != nil {
		return control.Part[T]{Appliance: peer.Name, Error: problem.AsError(err)}
	}
	return control.Part[T]{Appliance: peer.Name, Result: &result}
}

// onEach calls do for all appliances at once. The result leaves out those that lack the subject of the request.
func onEach[T any](others []state.Peer, do func(state.Peer) control.Part[T]) []control.Part[T] {
	parts := make([]control.Part[T], len(others))
	var all sync.WaitGroup
	for i, p := range others {
		all.Go(func() { parts[i] = do(p) })
	}
	all.Wait()
	return slices.DeleteFunc(parts, isUnconcerned)
}

// callOthers sends one request to all of the owner's other appliances.
func callOthers[Req, Resp any](ctx context.Context, a *API, route control.Route[Req, Resp], req Req) ([]control.Part[Resp], error) {
	others, err := a.ownersOthers(ctx)
	if err != nil {
		return nil, err
	}
	return onEach(others, func(p state.Peer) control.Part[Resp] { return callOther(ctx, p, route, req) }), nil
}

func isUnconcerned[T any](p control.Part[T]) bool { return p.Error != nil && isAbsent(p.Error) }

// isAbsent reports whether a request has failed only because an appliance lacks its subject. That is so after it has done its
// part, so a repeated request goes on to the others.
func isAbsent(err error) bool {
	if err == nil {
		return false
	}
	e := problem.AsError(err)
	return e.Exit == problem.ExitNotFound && e.Code != problem.CodeNoSuchRequest
}

// firstResult returns the result of the first appliance that has one, or nil.
func firstResult[T any](parts []control.Part[T]) *T {
	if i := slices.IndexFunc(parts, func(p control.Part[T]) bool { return p.Result != nil }); i >= 0 {
		return parts[i].Result
	}
	return nil
}

func isDoneOn[T any](parts []control.Part[T], appliance string) bool {
	return slices.ContainsFunc(parts, func(p control.Part[T]) bool { return p.Appliance == appliance && p.Result != nil })
}

// withPlansOf adds the plans of the other appliances to the local one of a dry run. Each of them may be nil.
func withPlansOf[T any](plan *control.Plan, dry control.Dry, parts []control.Part[T], planOf func(T) *control.Plan) *control.Plan {
	if !dry.DryRun {
		return plan
	}
	var facts []control.Fact
	var changesAnything bool
	for _, p := range parts {
		switch {
		case p.Error != nil:
			facts = append(facts, control.Fact{Name: p.Appliance, Text: "stays as it is: " + p.Error.Msg})
		case planOf(*p.Result) != nil:
			theirs := planOf(*p.Result)
			facts = append(append(facts, control.Fact{Name: p.Appliance, Text: "would " + theirs.Would}), theirs.Facts...)
			changesAnything = true
		}
	}
	if plan == nil && changesAnything {
		plan = &control.Plan{Would: phrase.Of("change only other appliances")}
	}
	if plan != nil {
		plan.Facts = append(plan.Facts, facts...)
	}
	return plan
}
