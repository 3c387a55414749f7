package api

import (
	"context"
	"fmt"
	"slices"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/event"
	"btrmesh/mesh/internal/tasks"
	"btrmesh/mesh/internal/view"
	"btrmesh/mesh/peers"
	"btrmesh/mesh/runs"
	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/transfer"
)

// RenameAppliance renames this appliance.
func (a *API) RenameAppliance(_ context.Context, req control.RenameAppliance) (control.Renamed, error) {
	if err := CheckName(req.Name); err != nil {
		return control.Renamed{}, err
	}
	change := control.Renamed{Old: a.Name(), Name: req.Name, Unchanged: req.Name == a.Name()}
	if slices.ContainsFunc(a.Peers.Others(), func(m certs.Member) bool { return m.Name == req.Name }) {
		return change, fail.NameTaken(req.Name)
	}
	change.Plan = req.Would("rename %s to %s", change.Old, req.Name)
	err := a.svc.Change(req.DryRun, func(tx *state.Tx) error {
		return tx.ChangeAppliance(func(me *state.Appliance) { me.Name = req.Name })
	})
	if err != nil || req.DryRun {
		return change, err
	}
	a.Rename(req.Name)
	event.ApplianceRenamed(change.Old, req.Name).Publish(a.Log)
	return change, a.Members.Describe()
}

// ChangeAddress adds or removes a manually configured address of a peer.
func (a *API) ChangeAddress(_ context.Context, req control.ChangeAddress) (control.AddressChange, error) {
	address, err := peers.FullAddress(req.Address)
	if err != nil {
		return control.AddressChange{}, err
	}
	change := control.AddressChange{Address: address, Removed: req.Remove}
	var peer state.Peer
	err = a.svc.Change(req.DryRun, func(tx *state.Tx) (err error) {
		if peer, err = a.otherPeer(tx, req.Appliance); err != nil {
			return err
		}
		at := slices.Index(peer.SetByHand, address)
		change.Appliance, change.Unchanged = peer.Name, at >= 0 && !req.Remove
		switch {
		case req.Remove && at < 0:
			return fail.AddressNotFound(peer.Name, address, peer.SetByHand)
		case req.Remove:
			peer.SetByHand = slices.Delete(peer.SetByHand, at, at+1)
		case at < 0 && len(peer.SetByHand) >= peers.MostAddresses:
			return control.Usage("%s has %d addresses already; remove one first.", peer.Name, len(peer.SetByHand))
		case at < 0:
			peer.SetByHand = append(peer.SetByHand, address)
		}
		return tx.PutPeer(peer)
	})
	change.Plan = req.Would("try %s for %s", address, change.Appliance)
	if req.DryRun && req.Remove {
		change.Plan.Would = "no longer " + change.Plan.Would
	}
	if err != nil || req.DryRun {
		return change, err
	}
	change.Addresses = a.Peers.KnownAddresses(peer.ID)
	a.Net.Redial(peer.ID)
	a.Peers.Gossip.Wake()
	return change, nil
}

// SetLanes selects the transport of data connections to a peer. It takes effect with the next run.
func (a *API) SetLanes(_ context.Context, req control.SetLanes) (control.LineChange, error) {
	policy, err := transfer.ParseKind(req.Lanes)
	if err != nil {
		return control.LineChange{}, fail.BadLanes(req.Lanes)
	}
	return a.changeTransferSettings(req.Appliance, req.Dry, func(p *state.Peer) string {
		was := peers.LanesOf(*p)
		p.Lanes = policy.String()
		return fmt.Sprintf("send data to %s over %s instead of %s", p.Name, policy, was)
	})
}

// SetLimit limits the total bandwidth to a peer. It also applies to active runs.
func (a *API) SetLimit(_ context.Context, req control.SetLimit) (control.LineChange, error) {
	if err := tasks.CheckRate("limit", req.LimitBytesPerSecond); err != nil {
		return control.LineChange{}, err
	}
	return a.changeTransferSettings(req.Appliance, req.Dry, func(p *state.Peer) string {
		was := control.IEC.Limit(p.LimitBytes)
		p.LimitBytes = req.LimitBytesPerSecond
		return fmt.Sprintf("set the bandwidth limit for %s to %s instead of %s", p.Name,
			control.IEC.Limit(p.LimitBytes), was)
	})
}

// changeTransferSettings applies fn to a peer's record. fn returns a description of the change for
// dry runs.
func (a *API) changeTransferSettings(
	given string, dry control.Dry, fn func(*state.Peer) string,
) (change control.LineChange, err error) {
	var p state.Peer
	err = a.svc.Change(dry.DryRun, func(tx *state.Tx) (err error) {
		if p, err = a.otherPeer(tx, given); err != nil {
			return err
		}
		before := p
		change.Plan = dry.Would("%s", fn(&p))
		change.Unchanged = peers.LanesOf(before) == peers.LanesOf(p) && before.LimitBytes == p.LimitBytes
		return tx.PutPeer(p)
	})
	if err != nil || dry.DryRun {
		return control.LineChange{Plan: change.Plan}, err
	}
	runs.SetRate(a.Limits.Peer(p.ID), p.LimitBytes)
	active := slices.DeleteFunc(a.Runs.All(), func(r *runs.Run) bool {
		return r.Stored().Side != state.Send || r.Stored().Peer != p.ID
	})
	change.Appliance, change.Lanes = p.Name, peers.LanesOf(p)
	change.LimitBytesPerSecond = view.UnlessZero(uint64(p.LimitBytes))
	change.Runs = int64(len(active))
	a.Log.Info("transfer settings changed", "peer", p.Name, "lanes", change.Lanes, "bytes_per_second", p.LimitBytes)
	return change, nil
}

// Ping measures the round-trip time to a peer.
func (a *API) Ping(ctx context.Context, req control.ApplianceRequest) (control.Ping, error) {
	p, err := state.Read(a.Store, func(tx *state.Tx) (state.Peer, error) { return a.otherPeer(tx, req.Appliance) })
	if err != nil {
		return control.Ping{}, err
	}
	var pong stream.Pong
	err = a.svc.AskPeer(ctx, p, func(ctx context.Context) (err error) {
		pong, err = a.Net.Ping(ctx, p.ID)
		return err
	})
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
