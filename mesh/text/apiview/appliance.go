package apiview

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"

	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/internal/shell"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// maxSite limits the letters of a site that another member reports.
const maxSite = 63

// Appliances renders the members of the mesh, this appliance first.
func (svc *Service) Appliances() ([]control.Appliance, error) {
	u, err := state.Read(svc.Store, inventory.ReadUsage)
	list := []control.Appliance{svc.Self(u)}
	for _, m := range svc.Peers.Others() {
		list = append(list, svc.Appliance(m, u))
	}
	return list, err
}

// Transport names the transport of a connection.
func Transport(tcp bool) string {
	if tcp {
		return control.TCP
	}
	return control.UDP
}

// Address returns the address of this appliance, without a default port. It is empty if there
// is no network.
func (svc *Service) Address() string {
	if own := svc.Peers.ListenAddresses(); len(own) > 0 {
		return WithoutPort(own[0])
	}
	return ""
}

// Self renders this appliance.
func (svc *Service) Self(u inventory.Usage) control.Appliance {
	return control.Appliance{
		Name: svc.Name(), ID: svc.Me.String(), Self: true, State: control.Online, Version: svc.Build,
		Protocol: int64(wire.Protocol().Max), Address: svc.Address(), WebURL: svc.Peers.WebURL(svc.Me), Site: u.Site,
		LastSeenAt: svc.Now(), Sends: int64(len(u.Tasks)), Receives: int64(len(u.Replicas)), Removal: svc.Removal(svc.Me),
	}
}

// Appliance renders another member.
func (svc *Service) Appliance(m certs.Member, u inventory.Usage) control.Appliance {
	var p state.Peer
	if i := slices.IndexFunc(u.Peers, func(p state.Peer) bool { return p.ID == m.ID }); i >= 0 {
		p = u.Peers[i]
	}
	seen := svc.Peers.Get(m.ID)
	shown := control.Appliance{
		Name: m.Name, ID: m.ID.String(), State: control.Offline, Address: WithoutPort(cmp.Or(seen.Address, p.LastAddress)),
		Version: cmp.Or(m.Description.Version, p.Version), Protocol: int64(m.Description.ProtocolMax), LastSeenAt: p.LastSeen,
		PairedAt: m.Admitted, Removal: svc.Removal(m.ID), Draining: p.Draining, Trusted: p.Trust == state.TrustGiven,
		TrustWithdrawn: p.Trust == state.TrustWithdrawn,
		WebURL:         svc.Peers.WebURL(m.ID), Site: shell.Plain(fmt.Sprintf("%.*s", maxSite, seen.Info.Site)),
		Sends:    int64(len(seq.Filter(u.Replicas, func(r state.Replica) bool { return r.Source == m.ID }))),
		Receives: int64(len(seq.Filter(u.Tasks, func(t state.Task) bool { return t.Target == m.ID }))),
	}
	if m.AdmittedBy.IsZero() { // the founder has no admission time, so use ours
		shown.PairedAt = svc.Members.Snapshot().Members[svc.Me].Admitted
	}
	if seen.Seen.After(p.LastSeen) {
		shown.LastSeenAt = seen.Seen.UTC()
	}
	if seen.Online {
		shown.State, shown.RTTSeconds, shown.Transport = control.Online, new(seen.RTT.Seconds()), Transport(seen.TCP)
		shown.Path, shown.Via = svc.Path(seen.Via)
		if !seen.Info.Time.IsZero() {
			shown.ClockOffsetSeconds = new(seen.Offset.Seconds())
		}
	} else if seen.Unreachable {
		shown.State = control.Unreachable
	}
	return svc.WithProtocol(shown)
}

// Path describes a connection that the gateway via carries, or a direct one if via is zero.
func (svc *Service) Path(via certs.ID) (path, gateway string) {
	if via.IsZero() {
		return control.PathDirect, ""
	}
	return control.PathGateway, WithoutPort(svc.Peers.GatewayName(via))
}

// Removal returns who removed an appliance and why, or nil if it was not removed.
func (svc *Service) Removal(id certs.ID) *control.Removal {
	now := svc.Members.Snapshot()
	r, ok := now.Removed[id]
	if !ok {
		return nil
	}
	shown := &control.Removal{At: r.At, Reason: control.Reason(r.Reason.String()), Kept: r.Kept}
	if r.Reason == 0 || r.Reason == certs.Retired {
		shown.Reason = control.ReasonRemoved
	}
	if len(r.By) > 0 {
		shown.By = now.Name(r.By[0])
	}
	return shown
}

// WithoutPort omits the default port from an address.
func WithoutPort(address string) string {
	host, port, err := net.SplitHostPort(address)
	if err != nil || port != strconv.Itoa(peers.DefaultPort) {
		return address
	}
	return host
}

// Duplicates lists the keys that several machines use: this appliance's until an operator
// settles it, and other members' while both are connected.
func (svc *Service) Duplicates() []control.Duplicate {
	var list []control.Duplicate
	if d, open := svc.Members.Duplicate(); open {
		list = append(list, control.Duplicate{Appliance: svc.Name(), Self: true, Addresses: []string{d.Address}, HeardAt: d.Heard})
	}
	for _, m := range svc.Peers.Others() {
		if machines := svc.Members.Duplicates(m.ID); len(machines) > 0 {
			duplicate := control.Duplicate{Appliance: m.Name, HeardAt: svc.Peers.Get(m.ID).Seen}
			for _, one := range machines {
				duplicate.Addresses = append(duplicate.Addresses, one.Address)
			}
			list = append(list, duplicate)
		}
	}
	return list
}

// HeldRemovals lists the removals that await the operator's decision, grouped by their issuer.
func (svc *Service) HeldRemovals() []control.HeldRemoval {
	now := svc.Members.Snapshot()
	var list []control.HeldRemoval
	for _, r := range now.Held() {
		revoke, _ := r.Revoke()
		by, subject := now.Name(r.Issuer()), now.Name(revoke.Subject)
		i := slices.IndexFunc(list, func(h control.HeldRemoval) bool { return h.By == by })
		if i < 0 {
			i, list = len(list), append(list, control.HeldRemoval{By: by, Members: int64(len(now.Members)), Since: r.At()})
		}
		if !slices.Contains(list[i].Subjects, subject) {
			list[i].Subjects = append(list[i].Subjects, subject)
			slices.Sort(list[i].Subjects)
		}
	}
	return list
}
