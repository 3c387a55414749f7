// Package contact holds what two members need to talk to each other: their basic facts, the conventions of a run, and the
// explanations of failed requests.
package contact

import (
	"context"
	"fmt"
	"slices"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/quantity"
	membership "btrmesh/mesh/cluster/member"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

// Deps are the dependencies of a Service.
type Deps struct {
	Me      certs.ID
	Name    func() string
	Build   string // version of the program
	Store   *state.Store
	Pools   *pools.Set
	Members *membership.Registry
	Peers   *peers.Set
	Net     *stream.Endpoint
	Now     func() time.Time
}

// Service sends requests to members. It is safe for concurrent use.
type Service struct{ Deps }

// New returns a Service.
func New(d Deps) *Service { return &Service{d} }

// AskPeer calls do, which sends a request to p, with the timeout for interactive commands. It
// converts the error to one for users.
func (svc *Service) AskPeer(ctx context.Context, p state.Peer, do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, peers.AskTimeout)
	defer cancel()
	err := do(ctx)
	if err == nil {
		return nil
	}
	if ctx.Err() != nil {
		gone := &stream.UnreachableError{Peer: p.ID}
		for _, at := range svc.Peers.Addresses(p.ID) {
			gone.Tried = append(gone.Tried, stream.Attempt{Addr: at, Why: "timeout " + quantity.Duration(peers.AskTimeout)})
		}
		err = gone
	}
	return runs.Explainer{Here: svc.Name(), There: p.Name}.Explain(err)
}

// Explainer returns the converter from internal errors to user errors for requests to other. t
// may be zero.
func (svc *Service) Explainer(other certs.ID, t state.Task) runs.Explainer {
	if t.LocalOnly {
		other = svc.Me
	}
	return runs.Explainer{Here: svc.Name(), There: svc.Peers.NameOf(other), Task: t}
}

// InfoOf returns the version, clock and pools of an appliance, which may be this one.
func (svc *Service) InfoOf(ctx context.Context, p state.Peer) (info wire.Info, err error) {
	if p.ID == svc.Me {
		return svc.InfoFor(ctx, svc.Me)
	}
	err = svc.AskPeer(ctx, p, func(ctx context.Context) (err error) {
		info, err = svc.Peers.Info(ctx, p.ID)
		return err
	})
	return info, err
}

// AnnounceGrant tells a member that its grant has changed. A member that misses this notices within a minute.
func (svc *Service) AnnounceGrant(ctx context.Context, p state.Peer) error {
	return svc.AskPeer(ctx, p, func(ctx context.Context) error {
		_, err := svc.Net.Query(ctx, p.ID, wire.Query{Kind: wire.QueryGranted})
		return err
	})
}

// InfoFor describes this appliance to a member. The result contains no secrets.
func (svc *Service) InfoFor(ctx context.Context, peer certs.ID) (wire.Info, error) {
	me, err := state.Read(svc.Store, (*state.Tx).Appliance)
	if err != nil {
		return wire.Info{}, fmt.Errorf("read appliance: %w", err)
	}
	grants, err := state.Read(svc.Store, func(tx *state.Tx) ([]state.Grant, error) { return tx.GrantsFor(peer) })
	if err != nil {
		return wire.Info{}, fmt.Errorf("read grants: %w", err)
	}
	info := wire.Info{
		Name: svc.Name(), Version: svc.Build, Protocol: wire.Protocol(), ServiceOn: !me.ServiceOff, Site: me.Site, Time: svc.Now(),
		Machines: svc.Members.Duplicates(peer), WebURL: svc.Peers.AnnouncedWebURL(),
	}
	for _, v := range svc.Pools.Places() {
		if v.IsVault() && peer != svc.Me { // only this appliance writes to it
			continue
		}
		info.Pools = append(info.Pools, svc.poolFor(ctx, v, peer, grants))
	}
	return info, nil
}

// poolFor describes a pool to a member with the given grants. A read error becomes the Problem
// of the result.
func (svc *Service) poolFor(ctx context.Context, v pools.View, peer certs.ID, grants []state.Grant) wire.PoolInfo {
	info := wire.PoolInfo{Name: v.Name, UUID: v.UUID, ReadOnly: v.State == control.PoolReadOnly, Problem: v.Problem}
	info.Grant.Granted = peer == svc.Me
	i := slices.IndexFunc(grants, func(g state.Grant) bool { return g.Pool == v.UUID })
	if i >= 0 {
		info.Grant = wire.GrantInfo{
			Granted: true, Quota: grants[i].QuotaBytes, Shares: grants[i].Shares, ForAll: grants[i].IsForAll(),
			Nested: grants[i].Scope != state.ScopeExact,
		}
	}
	p, leave, err := svc.Pools.Look(ctx, v)
	if err != nil {
		return info // info.Problem has the reason
	}
	defer leave()
	space, err := p.Space()
	info.Size = space.Total
	info.Free = space.Free
	info.Profile = space.EffectiveProfile()
	if i >= 0 && err == nil {
		var replicas []pools.Stock
		replicas, err = p.Stocks(ctx)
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
func (svc *Service) Ping(ctx context.Context, p state.Peer) (pong stream.Pong, err error) {
	err = svc.AskPeer(ctx, p, func(ctx context.Context) (err error) {
		pong, err = svc.Net.Ping(ctx, p.ID)
		return err
	})
	return pong, err
}
