package api

import (
	"context"
	"net/http"

	"btrmesh/internal/problem"
	"btrmesh/mesh/cluster/owner"
)

// forwarder implements control.Forwarder.
type forwarder struct{ *API }

func (f forwarder) Unlock(ctx context.Context, passphrase string) (context.Context, func(), error) {
	key, err := f.Owner.Unlock(passphrase)
	if err != nil {
		return nil, nil, err
	}
	return owner.WithKey(ctx, key), key.Close, nil
}

func (f forwarder) RouteTo(ctx context.Context, appliance string) (context.Context, http.RoundTripper, error) {
	peer, err := f.resolvePeer(appliance)
	if err != nil {
		return nil, nil, err
	}
	if peer.ID == f.Me {
		return withoutOthers(ctx), nil, nil
	}
	if key := owner.KeyOf(ctx); key != nil {
		return ctx, key.Transport(peer), nil
	}
	stored, err := f.Owner.Stored()
	switch {
	case err != nil:
		return nil, nil, err
	case !stored.Record.Exists():
		return nil, nil, problem.Fail(problem.CodeNotOwned, "here", f.Name())
	}
	return nil, nil, problem.Fail(problem.CodePassphraseNeeded, "appliance", peer.Name)
}

type aloneKey struct{}

// withoutOthers returns the context of a request that names its appliance, and therefore concerns no other.
func withoutOthers(ctx context.Context) context.Context {
	return context.WithValue(ctx, aloneKey{}, true)
}
