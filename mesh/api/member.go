package api

import (
	"context"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/view"
	"btrmesh/stream/transfer"
)

// RenameAppliance renames this appliance.
func (a *API) RenameAppliance(_ context.Context, req control.RenameAppliance) (control.Renamed, error) {
	if err := CheckName(req.Name); err != nil {
		return control.Renamed{}, err
	}
	return a.svc.Roster.Rename(req)
}

// ChangeAddress adds or removes a manually configured address of a peer.
func (a *API) ChangeAddress(_ context.Context, req control.ChangeAddress) (control.AddressChange, error) {
	peer, err := a.otherPeer(req.Appliance)
	if err != nil {
		return control.AddressChange{}, err
	}
	return a.svc.Roster.ChangeAddress(peer, req)
}

// SetLanes selects the transport of data connections to a peer. It takes effect with the next run.
func (a *API) SetLanes(_ context.Context, req control.SetLanes) (control.LineChange, error) {
	peer, err := a.otherPeer(req.Appliance)
	if err != nil {
		return control.LineChange{}, err
	}
	return a.svc.Roster.SetLanes(peer, req)
}

// SetLimit limits the total bandwidth to a peer. It also applies to active runs.
func (a *API) SetLimit(_ context.Context, req control.SetLimit) (control.LineChange, error) {
	peer, err := a.otherPeer(req.Appliance)
	if err != nil {
		return control.LineChange{}, err
	}
	return a.svc.Roster.SetLimit(peer, req)
}

// Ping measures the round-trip time to a peer.
func (a *API) Ping(ctx context.Context, req control.ApplianceRequest) (control.Ping, error) {
	p, err := a.otherPeer(req.Appliance)
	if err != nil {
		return control.Ping{}, err
	}
	pong, err := a.svc.Contact.Ping(ctx, p)
	return control.Ping{
		Appliance: p.Name, ID: p.ID.String(), Address: pong.Addr, Transport: view.Transport(pong.TCP),
		RTTSeconds: pong.RTT.Seconds(),
	}, err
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
		return fail.BadName("an appliance", name, err, "--name NAME")
	}
	return nil
}
