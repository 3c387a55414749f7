package api

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/commands/roster"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// Appliances lists the known members, starting with this appliance. With req.All it includes
// removed appliances.
func (a *API) Appliances(_ context.Context, req control.AppliancesRequest) ([]control.Appliance, error) {
	list, err := a.svc.View.Appliances()
	if req.All {
		list = append(list, a.removedAppliances()...)
	}
	return list, err
}

// WebURL returns the URL of the web UI of the member with a name. It is empty if none works from here.
func (a *API) WebURL(appliance string) string {
	for _, m := range a.Peers.Others() {
		if m.Name == appliance {
			return a.Peers.WebURL(m.ID)
		}
	}
	return ""
}

// removedAppliances lists the former members, sorted by name.
func (a *API) removedAppliances() []control.Appliance {
	now := a.Members.Snapshot()
	var list []control.Appliance
	for id := range now.Removed {
		if !now.Has(id) {
			list = append(list, control.Appliance{
				Name: now.Name(id), ID: id.String(), State: control.Removed, Removal: a.svc.View.Removal(id),
			})
		}
	}
	slices.SortFunc(list, func(a, b control.Appliance) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	return list
}

// ShowAppliance returns the details of one appliance.
func (a *API) ShowAppliance(ctx context.Context, req control.ApplianceRequest) (control.Appliance, error) {
	p, err := a.resolvePeer(req.Appliance)
	shown, isRemoved := control.Appliance{}, false
	if err != nil {
		if shown, _, isRemoved = a.resolveRemoved(req.Appliance); !isRemoved {
			return shown, err
		}
	}
	m := a.Members.Snapshot().Members[p.ID]
	a.Peers.AskMembers(ctx, []certs.Member{m})
	u, err := state.Read(a.Store, inventory.ReadUsage)
	if !isRemoved {
		shown = a.svc.View.Self(u)
		if p.ID != a.Me {
			shown = a.svc.View.Appliance(m, u)
		}
		a.fillAppliance(&shown, m)
	}
	shown.AddTasks = a.lostTasks(shown, u.Replicas)
	return shown, err
}

// lostTasks returns commands that recreate an appliance's tasks from the local replica records. It
// covers an appliance that is not online, and a removed predecessor with the same name.
func (a *API) lostTasks(of control.Appliance, replicas []state.Replica) (commands hint.List) {
	removed := a.Members.Snapshot().Removed
	for _, r := range replicas {
		isOwn := r.Source.String() == of.ID
		recreated := slices.ContainsFunc(replicas, func(s state.Replica) bool {
			return s.Source.String() == of.ID && cmp.Or(s.Called, s.Share) == cmp.Or(r.Called, r.Share)
		})
		stillOnline := isOwn && (of.State == control.Online || of.State == control.Unreachable)
		inherited := !recreated && removed[r.Source].Name == of.Name
		if r.EverySeconds == 0 || stillOnline || !isOwn && !inherited {
			continue
		}
		command := hint.TaskAdd.For(cmp.Or(r.Called, r.Share)).With("--to", a.Name()).With("--pool", r.PoolName).
			With("--every", input.SecondsText(int64(r.EverySeconds)))
		if r.Keep != "" {
			command = command.With("--keep-target", input.KeepText(r.Keep))
		}
		if r.VerifyEverySeconds > 0 {
			command = command.With("--verify-every", input.SecondsText(int64(r.VerifyEverySeconds)))
		}
		commands = append(commands, command)
	}
	return commands
}

// fillAppliance adds the details that only "appliance show" displays.
func (a *API) fillAppliance(shown *control.Appliance, m certs.Member) {
	now := a.Members.Snapshot()
	shown.Admitted = roster.NamesOf(now.AdmittedBy(m.ID))
	if !m.AdmittedBy.IsZero() {
		shown.AdmittedBy = now.Name(m.AdmittedBy)
	}
	if shown.Self {
		if on, err := a.Store.ServiceOn(); err == nil {
			shown.ServiceOn = &on
		}
		for _, own := range a.Peers.ListenAddresses() {
			shown.Addresses = append(shown.Addresses, control.Address{Address: own, From: control.AddressAnnounced})
		}
		return
	}
	grants, err := state.Read(a.Store, func(tx *state.Tx) ([]state.Grant, error) { return tx.GrantsFor(m.ID) })
	if err != nil {
		a.Log.Error("grants not read", "peer", m.Name, "err", err)
	}
	for _, g := range grants {
		shown.MayWrite = append(shown.MayWrite, control.PoolUse{Pool: g.PoolName, QuotaBytes: apiview.UnlessZero(g.QuotaBytes)})
	}
	shown.Addresses = a.Peers.KnownAddresses(m.ID)
	shown.Lanes = a.Peers.LanePolicy(m.ID).String()
	limit := a.Limits.OfPeer(m.ID)
	shown.LimitBytesPerSecond = apiview.UnlessZero(uint64(limit.BytesPerSecond))
	shown.LimitHours = limit.Hours
	if info := a.Peers.Get(m.ID).Info; !info.Time.IsZero() {
		shown.ServiceOn = &info.ServiceOn
		for _, p := range info.Pools {
			if p.Grant.Granted {
				shown.MayReceive = append(shown.MayReceive, control.PoolUse{
					Pool: p.Name, QuotaBytes: apiview.UnlessZero(p.Grant.Quota),
				})
			}
		}
	}
}

// Versions returns the software and protocol versions of every member.
func (a *API) Versions(ctx context.Context, _ control.None) ([]control.ApplianceVersion, error) {
	p := wire.Protocol()
	list := []control.ApplianceVersion{{
		Appliance: a.Name(), Self: true, State: control.Online, Version: a.Build, Protocol: int64(p.Max),
		LeastProtocol: int64(p.Min),
	}}
	a.Peers.AskMembers(ctx, a.Peers.Others())
	for _, m := range a.Peers.Others() {
		view := a.Peers.Get(m.ID)
		v := control.ApplianceVersion{Appliance: m.Name, State: control.Online, Version: m.Description.Version}
		if !view.Info.Time.IsZero() {
			v.Version, v.Protocol, v.LeastProtocol = view.Info.Version, int64(view.Info.Protocol.Max), int64(view.Info.Protocol.Min)
		}
		if !view.Online {
			v.State, v.AsOf = absenceOf(view), view.Seen.UTC()
		}
		if mismatch := a.Net.Incompatible(m.ID); mismatch != nil {
			v.State, v.Protocol, v.LeastProtocol = control.Incompatible, int64(mismatch.Theirs.Max), int64(mismatch.Theirs.Min)
			v.Version = cmp.Or(shell.Plain(mismatch.Version), v.Version)
		}
		list = append(list, v)
	}
	return list, nil
}

// resolveRemoved finds a former member by its full name or ID.
func (a *API) resolveRemoved(given string) (gone control.Appliance, id certs.ID, isKnown bool) {
	for _, one := range a.removedAppliances() {
		if one.Name == given || namedByID(one.ID, given) {
			id, err := certs.ParseID(one.ID)
			return one, id, err == nil
		}
	}
	return gone, id, false
}

// findPeer returns the stored record of a member, which may be this appliance. It accepts a name,
// a unique name prefix or an ID.
func (a *API) findPeer(tx *state.Tx, given string) (state.Peer, error) {
	all := append([]certs.Member{{ID: a.Me, Name: a.Name()}}, a.Peers.Others()...)
	i := slices.IndexFunc(all, func(m certs.Member) bool { return namedByID(m.ID.String(), given) })
	if i < 0 {
		name, err := problem.Resolve("appliance", given, roster.NamesOf(all))
		if err != nil {
			return state.Peer{}, err
		}
		var ids []string
		for at, m := range all {
			if m.Name == name {
				i, ids = at, append(ids, m.ID.Short())
			}
		}
		if len(ids) > 1 {
			return state.Peer{}, fail.AmbiguousName(given, "appliance", ids)
		}
	}
	p, _, err := tx.Peer(all[i].ID)
	p.ID, p.Name = all[i].ID, all[i].Name
	return p, err
}

// resolvePeer calls findPeer in a new read transaction.
func (a *API) resolvePeer(given string) (state.Peer, error) {
	return state.Read(a.Store, func(tx *state.Tx) (state.Peer, error) { return a.findPeer(tx, given) })
}

// shortIDLength is the length of an abbreviated appliance ID.
const shortIDLength = 7

// namedByID reports whether given is a prefix of id that is at least as long as
// an abbreviated ID.
func namedByID(id, given string) bool {
	return len(given) >= shortIDLength && strings.HasPrefix(id, strings.ToUpper(given))
}

// otherPeer is like resolvePeer but rejects this appliance.
func (a *API) otherPeer(given string) (state.Peer, error) {
	p, err := a.resolvePeer(given)
	if err == nil && p.ID == a.Me {
		return p, fail.SelfTarget(a.Name())
	}
	return p, err
}

// absenceOf names the state of a peer that is not online.
func absenceOf(seen peers.View) string {
	if seen.Unreachable {
		return control.Unreachable
	}
	return control.Offline
}
