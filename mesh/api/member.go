package api

import (
	"context"
	"slices"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/quantity"
	"btrmesh/internal/seq"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/commands/roster"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
	"btrmesh/stream/transfer"
)

// RenameAppliance renames this appliance.
func (a *API) RenameAppliance(_ context.Context, req control.RenameAppliance) (control.Renamed, error) {
	if err := CheckName(req.Name); err != nil {
		return control.Renamed{}, err
	}
	old := a.Name()
	if err := a.svc.Roster.Rename(req.Name, req.DryRun); err != nil {
		return control.Renamed{}, err
	}
	return control.Renamed{Old: old, Name: req.Name, Unchanged: req.Name == old, Plan: req.Would("rename %s to %s", old, req.Name)}, nil
}

// ChangeAddress adds or removes a manually configured address of a peer.
func (a *API) ChangeAddress(_ context.Context, req control.ChangeAddress) (control.AddressChange, error) {
	peer, err := a.otherPeer(req.Appliance)
	if err != nil {
		return control.AddressChange{}, err
	}
	address, err := peers.FullAddress(req.Address)
	if err != nil {
		return control.AddressChange{}, err
	}
	done, err := a.svc.Roster.ChangeAddress(peer, address, req.Remove, req.DryRun)
	if err != nil {
		return control.AddressChange{}, err
	}
	change := control.AddressChange{
		Appliance: peer.Name, Address: address, Removed: req.Remove, Unchanged: slices.Equal(done.Old.SetByHand, done.New.SetByHand),
	}
	switch {
	case !req.DryRun:
		change.Addresses = a.Peers.KnownAddresses(peer.ID)
	case req.Remove:
		change.Plan = req.Would("no longer try %s for %s", address, peer.Name)
	default:
		change.Plan = req.Would("try %s for %s", address, peer.Name)
	}
	return change, nil
}

// SetLanes selects the transport of data connections to a peer. It takes effect with the next run.
func (a *API) SetLanes(_ context.Context, req control.SetLanes) (control.LineChange, error) {
	peer, err := a.otherPeer(req.Appliance)
	if err != nil {
		return control.LineChange{}, err
	}
	done, err := a.svc.Roster.SetLanes(peer, req.Lanes, req.DryRun)
	if err != nil {
		return control.LineChange{}, err
	}
	return a.showLineChange(done,
		req.Would("send data to %s over %s instead of %s", peer.Name, peers.LanesOf(done.New), peers.LanesOf(done.Old))), nil
}

// SetLimit limits the total bandwidth to a peer. It also applies to active runs.
func (a *API) SetLimit(_ context.Context, req control.SetLimit) (control.LineChange, error) {
	peer, err := a.otherPeer(req.Appliance)
	if err != nil {
		return control.LineChange{}, err
	}
	done, err := a.svc.Roster.SetLimit(peer, req.Limit(), req.DryRun)
	if err != nil {
		return control.LineChange{}, err
	}
	return a.showLineChange(done, req.Would("set the bandwidth limit for %s to %s instead of %s",
		peer.Name, done.New.Limit().Format(quantity.IEC.Limit), done.Old.Limit().Format(quantity.IEC.Limit))), nil
}

// showLineChange renders a change of the transfer settings. dryRun is nil for a real one.
func (a *API) showLineChange(c roster.PeerChange, dryRun *control.Plan) control.LineChange {
	if dryRun != nil {
		return control.LineChange{Plan: dryRun}
	}
	active := seq.Filter(a.Runs.All(), func(r *runs.Run) bool { return r.Stored().Side == state.Send && r.Stored().Peer == c.New.ID })
	return control.LineChange{
		Appliance: c.New.Name, Lanes: peers.LanesOf(c.New), LimitBytesPerSecond: apiview.UnlessZero(uint64(c.New.LimitBytes)),
		LimitHours: c.New.LimitHours, Runs: int64(len(active)),
		Unchanged: peers.LanesOf(c.Old) == peers.LanesOf(c.New) && c.Old.Limit() == c.New.Limit(),
	}
}

// Ping measures the round-trip time to a peer.
func (a *API) Ping(ctx context.Context, req control.ApplianceRequest) (control.Ping, error) {
	p, err := a.otherPeer(req.Appliance)
	if err != nil {
		return control.Ping{}, err
	}
	pong, err := a.svc.Contact.Ping(ctx, p)
	if err != nil {
		return control.Ping{}, a.svc.View.ExplainUnreachable(p.ID, err)
	}
	ping := control.Ping{
		Appliance: p.Name, ID: p.ID.String(), Address: pong.Addr, Transport: apiview.Transport(pong.TCP),
		RTTSeconds: pong.RTT.Seconds(),
	}
	ping.Path, ping.Via = a.svc.View.Path(pong.Via)
	return ping, nil
}

const (
	measureFor     = 2 * time.Second  // per transport
	measureTimeout = 30 * time.Second // for all transports together
)

// Throughput measures the transfer rate to a peer over QUIC and then over TCP.
func (a *API) Throughput(ctx context.Context, req control.ApplianceRequest) (control.Throughput, error) {
	ping, err := a.Ping(ctx, req)
	if err != nil {
		return control.Throughput{}, err
	}
	id, err := certs.ParseID(ping.ID)
	result := control.Throughput{Appliance: ping.Appliance, ID: ping.ID}
	ctx, cancel := context.WithTimeout(ctx, measureTimeout)
	defer cancel()
	for _, kind := range []transfer.Kind{transfer.QUIC, transfer.TCP} {
		t, failed := a.Net.Measure(ctx, id, kind, measureFor, a.Limits.Peer(id))
		lane := control.LaneThroughput{
			Kind: kind.String(), Bytes: t.Bytes, BytesPerSecond: t.PerSecond(), Seconds: t.Took.Seconds(),
			RTTSeconds: t.RTT.Seconds(), LossPercent: 100 * t.Loss(), Congestion: t.Congestion,
		}
		if failed != nil {
			lane = control.LaneThroughput{Kind: kind.String(), Error: failed.Error()}
		}
		result.Lanes = append(result.Lanes, lane)
	}
	kind, why := a.Net.LanesTo(id)
	result.Use, result.Reason = kind.String(), why
	return result, err
}

// CheckName returns a user-facing error if name is not a valid appliance name.
func CheckName(name string) error {
	if err := certs.CheckName(name); err != nil {
		return fail.BadName("an appliance", name, err, hint.Again("--name", "NAME"))
	}
	return nil
}
