package roster

import (
	"fmt"
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/setting"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/event"
	"btrmesh/mesh/internal/view"
	"btrmesh/mesh/peers"
	"btrmesh/mesh/runs"
	"btrmesh/state"
	"btrmesh/stream/transfer"
)

// Rename gives this appliance a name that the caller has validated.
func (svc *Service) Rename(req control.RenameAppliance) (control.Renamed, error) {
	change := control.Renamed{Old: svc.Name(), Name: req.Name, Unchanged: req.Name == svc.Name()}
	if slices.ContainsFunc(svc.Peers.Others(), func(m certs.Member) bool { return m.Name == req.Name }) {
		return change, fail.NameTaken(req.Name)
	}
	change.Plan = req.Would("rename %s to %s", change.Old, req.Name)
	err := svc.Store.Change(req.DryRun, func(tx *state.Tx) error {
		return tx.ChangeAppliance(func(me *state.Appliance) { me.Name = req.Name })
	})
	if err != nil || req.DryRun {
		return change, err
	}
	svc.SetName(req.Name)
	event.ApplianceRenamed(change.Old, req.Name).Publish(svc.Log)
	return change, svc.Members.Describe()
}

// ChangeAddress adds or removes a manually configured address of a peer.
func (svc *Service) ChangeAddress(peer state.Peer, req control.ChangeAddress) (control.AddressChange, error) {
	address, err := peers.FullAddress(req.Address)
	if err != nil {
		return control.AddressChange{}, err
	}
	change := control.AddressChange{Address: address, Removed: req.Remove}
	err = svc.Store.Change(req.DryRun, func(tx *state.Tx) (err error) {
		if peer, err = reload(tx, peer); err != nil {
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
	change.Addresses = svc.Peers.KnownAddresses(peer.ID)
	svc.Net.Redial(peer.ID)
	svc.Peers.Gossip.Wake()
	return change, nil
}

// SetLanes selects the transport of data connections to a peer. It takes effect with the next run.
func (svc *Service) SetLanes(peer state.Peer, req control.SetLanes) (control.LineChange, error) {
	policy, err := transfer.ParseKind(req.Lanes)
	if err != nil {
		return control.LineChange{}, fail.BadLanes(req.Lanes)
	}
	return svc.changeTransferSettings(peer, req.Dry, func(p *state.Peer) string {
		was := peers.LanesOf(*p)
		p.Lanes = policy.String()
		return fmt.Sprintf("send data to %s over %s instead of %s", p.Name, policy, was)
	})
}

// SetLimit limits the total bandwidth to a peer. It also applies to active runs.
func (svc *Service) SetLimit(peer state.Peer, req control.SetLimit) (control.LineChange, error) {
	if err := setting.CheckRate("limit", req.LimitBytesPerSecond); err != nil {
		return control.LineChange{}, err
	}
	return svc.changeTransferSettings(peer, req.Dry, func(p *state.Peer) string {
		was := control.IEC.Limit(p.LimitBytes)
		p.LimitBytes = req.LimitBytesPerSecond
		return fmt.Sprintf("set the bandwidth limit for %s to %s instead of %s", p.Name,
			control.IEC.Limit(p.LimitBytes), was)
	})
}

// changeTransferSettings applies fn to a peer's record. fn returns a description of the change for
// dry runs.
func (svc *Service) changeTransferSettings(
	p state.Peer, dry control.Dry, fn func(*state.Peer) string,
) (change control.LineChange, err error) {
	err = svc.Store.Change(dry.DryRun, func(tx *state.Tx) (err error) {
		if p, err = reload(tx, p); err != nil {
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
	runs.SetRate(svc.Limits.Peer(p.ID), p.LimitBytes)
	active := slices.DeleteFunc(svc.Runs.All(), func(r *runs.Run) bool {
		return r.Stored().Side != state.Send || r.Stored().Peer != p.ID
	})
	change.Appliance, change.Lanes = p.Name, peers.LanesOf(p)
	change.LimitBytesPerSecond = view.UnlessZero(uint64(p.LimitBytes))
	change.Runs = int64(len(active))
	svc.Log.Info("transfer settings changed", "peer", p.Name, "lanes", change.Lanes, "bytes_per_second", p.LimitBytes)
	return change, nil
}

// reload reads a peer's record again within tx, so that a concurrent change is not overwritten.
func reload(tx *state.Tx, peer state.Peer) (state.Peer, error) {
	stored, _, err := tx.Peer(peer.ID)
	stored.ID, stored.Name = peer.ID, peer.Name
	return stored, err
}
