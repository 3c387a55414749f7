package env

import (
	"context"
	"errors"
	"slices"

	"btrmesh/btrfs/receive"
	"btrmesh/certs"
	"btrmesh/mesh/control"
	"btrmesh/mesh/peers"
	"btrmesh/mesh/pools"
	"btrmesh/mesh/runs"
	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

// AskPeer calls do, which sends a request to p, with the timeout for interactive commands. It
// converts the error to one for users.
func (e *Env) AskPeer(ctx context.Context, p state.Peer, do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, peers.AskTimeout)
	defer cancel()
	err := do(ctx)
	if err == nil {
		return nil
	}
	if ctx.Err() != nil {
		gone := &stream.UnreachableError{Peer: p.ID}
		for _, at := range e.Peers.Addresses(p.ID) {
			gone.Tried = append(gone.Tried, stream.Attempt{Addr: at, Why: "timeout " + control.Duration(peers.AskTimeout)})
		}
		err = gone
	}
	return runs.Explainer{Here: e.Name(), There: p.Name}.Explain(err)
}

// Explainer returns the converter from internal errors to user errors for requests to other. t
// may be zero.
func (e *Env) Explainer(other certs.ID, t state.Task) runs.Explainer {
	if t.LocalOnly {
		other = e.Me
	}
	return runs.Explainer{Here: e.Name(), There: e.Peers.NameOf(other), Task: t}
}

// InfoOf returns the version, clock and pools of an appliance, which may be this one.
func (e *Env) InfoOf(ctx context.Context, p state.Peer) (info wire.Info, err error) {
	if p.ID == e.Me {
		return e.InfoFor(ctx, e.Me)
	}
	err = e.AskPeer(ctx, p, func(ctx context.Context) (err error) {
		info, err = e.Peers.Info(ctx, p.ID)
		return err
	})
	return info, err
}

// InfoFor describes this appliance to a member. The result contains no secrets.
func (e *Env) InfoFor(ctx context.Context, peer certs.ID) (wire.Info, error) {
	me, err := state.Read(e.Store, (*state.Tx).Appliance)
	grants, more := state.Read(e.Store, func(tx *state.Tx) ([]state.Grant, error) { return tx.GrantsTo(peer) })
	info := wire.Info{
		Name: e.Name(), Version: e.Build, Protocol: wire.Protocol(), ServiceOn: !me.ServiceOff, Site: me.Site, Time: e.Now(),
		Machines: e.Members.Duplicates(peer),
	}
	for _, v := range e.Pools.List() {
		info.Pools = append(info.Pools, e.poolFor(ctx, v, peer, grants))
	}
	return info, errors.Join(err, more)
}

// poolFor describes a pool to a member with the given grants. A read error becomes the Problem
// of the result.
func (e *Env) poolFor(ctx context.Context, v pools.View, peer certs.ID, grants []state.Grant) wire.PoolInfo {
	info := wire.PoolInfo{Name: v.Name, UUID: v.UUID, ReadOnly: v.State == control.PoolReadOnly, Problem: v.Problem}
	info.Grant.Granted = peer == e.Me
	i := slices.IndexFunc(grants, func(g state.Grant) bool { return g.Pool == v.UUID })
	if i >= 0 {
		info.Grant = wire.GrantInfo{Granted: true, Quota: grants[i].QuotaBytes, Shares: grants[i].Shares}
	}
	p, leave, err := e.Pools.Look(ctx, v)
	if err != nil {
		return info // info.Problem has the reason
	}
	defer leave()
	space, err := p.Space()
	info.Size, info.Free, info.Profile = space.Total, space.Free, space.Profile
	if i >= 0 && err == nil {
		var replicas []receive.Replica
		replicas, err = p.Replicas.Replicas(ctx)
		info.Grant.Used = pools.UsedBy(replicas, peer.String())
		for _, r := range replicas {
			if r.Source == peer.String() && r.Promoted != nil {
				info.Grant.Promoted = append(info.Grant.Promoted, r.Promoted.Of)
			}
		}
	}
	if err != nil {
		info.Problem = pools.Unreadable(v.Name, err)
	}
	return info
}

// Ping measures the round-trip time to a peer. Its errors are those of AskPeer.
func (e *Env) Ping(ctx context.Context, p state.Peer) (pong stream.Pong, err error) {
	err = e.AskPeer(ctx, p, func(ctx context.Context) (err error) {
		pong, err = e.Net.Ping(ctx, p.ID)
		return err
	})
	return pong, err
}
