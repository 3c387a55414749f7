package roster

import (
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/bandwidth"
	"btrmesh/internal/fail"
	"btrmesh/internal/problem"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/core/setting"
	"btrmesh/state"
	"btrmesh/stream/transfer"
)

// maxSiteBytes limits the name of a site.
const maxSiteBytes = 63

// Rename gives this appliance a name that the caller has validated.
func (svc *Service) Rename(name string, dry bool) error {
	if slices.ContainsFunc(svc.Peers.Others(), func(m certs.Member) bool { return m.Name == name }) {
		return fail.NameTaken(name)
	}
	err := svc.Store.Change(dry, func(tx *state.Tx) error {
		return tx.ChangeAppliance(func(me *state.Appliance) { me.Name = name })
	})
	if err != nil || dry {
		return err
	}
	old := svc.Name()
	svc.SetName(name)
	event.ApplianceRenamed(old, name).Publish(svc.Log)
	return svc.Members.Describe()
}

// SetSite names the location of this appliance.
func (svc *Service) SetSite(site string, dry bool) error {
	if len(site) > maxSiteBytes {
		return problem.Usage("the name of a site has at most %d bytes.", maxSiteBytes)
	}
	return svc.Store.Change(dry, func(tx *state.Tx) error {
		return tx.ChangeAppliance(func(me *state.Appliance) { me.Site = site })
	})
}

// PeerChange is the record of a peer before and after a change.
type PeerChange struct{ Old, New state.Peer }

// ChangeAddress adds or removes a manually configured address of a peer. The address has a port.
func (svc *Service) ChangeAddress(peer state.Peer, address string, remove, dry bool) (PeerChange, error) {
	return svc.changeAddresses(peer, dry, func(p *state.Peer) error {
		at := slices.Index(p.SetByHand, address)
		switch {
		case remove && at < 0:
			return fail.AddressNotFound(p.Name, address, p.SetByHand)
		case remove:
			p.SetByHand = slices.Delete(slices.Clone(p.SetByHand), at, at+1)
		case at < 0 && len(p.SetByHand) >= peers.MostAddresses:
			return problem.Usage("%s has %d addresses already; remove one first.", p.Name, len(p.SetByHand))
		case at < 0:
			p.SetByHand = append(p.SetByHand, address)
		}
		return nil
	})
}

// SetAddresses replaces the manually configured addresses of a peer.
func (svc *Service) SetAddresses(peer state.Peer, addresses []string, dry bool) error {
	_, err := svc.changeAddresses(peer, dry, func(p *state.Peer) error {
		p.SetByHand = addresses
		return nil
	})
	return err
}

func (svc *Service) changeAddresses(peer state.Peer, dry bool, set func(*state.Peer) error) (PeerChange, error) {
	change, err := svc.changePeer(peer, dry, set)
	if err != nil {
		return PeerChange{}, err
	}
	if !dry {
		svc.Net.Redial(peer.ID)
		svc.Peers.Gossip.Wake()
	}
	return change, nil
}

// SetLanes selects the transport of data connections to a peer. It takes effect with the next run.
func (svc *Service) SetLanes(peer state.Peer, lanes string, dry bool) (PeerChange, error) {
	kind, err := transfer.ParseKind(lanes)
	if err != nil {
		return PeerChange{}, fail.BadLanes(lanes)
	}
	return svc.changeTransfer(peer, dry, func(p *state.Peer) { p.Lanes = kind.String() })
}

// SetLimit limits the total bandwidth to a peer. It also applies to active runs.
func (svc *Service) SetLimit(peer state.Peer, limit bandwidth.Limit, dry bool) (PeerChange, error) {
	if err := setting.CheckPlaceLimit(limit); err != nil {
		return PeerChange{}, err
	}
	return svc.changeTransfer(peer, dry, func(p *state.Peer) { p.SetLimit(limit.Normal()) })
}

func (svc *Service) changeTransfer(peer state.Peer, dry bool, set func(*state.Peer)) (PeerChange, error) {
	change, err := svc.changePeer(peer, dry, func(p *state.Peer) error {
		set(p)
		return nil
	})
	if err != nil {
		return PeerChange{}, err
	}
	if p := change.New; !dry {
		svc.Limits.SetPeer(p.ID, p.Limit())
		svc.Log.Info("transfer settings changed", "peer", p.Name, "lanes", peers.LanesOf(p), "limit", input.LimitText(p.Limit()))
	}
	return change, nil
}

// changePeer reads a peer's record again before it changes it, so that a concurrent change is not overwritten.
func (svc *Service) changePeer(peer state.Peer, dry bool, modify func(*state.Peer) error) (PeerChange, error) {
	var change PeerChange
	err := svc.Store.Change(dry, func(tx *state.Tx) error {
		stored, _, err := tx.Peer(peer.ID)
		if err != nil {
			return err
		}
		stored.ID = peer.ID
		stored.Name = peer.Name
		change = PeerChange{Old: stored, New: stored}
		if err := modify(&change.New); err != nil {
			return err
		}
		return tx.PutPeer(change.New)
	})
	if err != nil {
		return PeerChange{}, err
	}
	return change, nil
}
