package apiview

import (
	"slices"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/state"
)

// Grant renders a grant. usedBytes is nil if it was not measured.
func (svc *Service) Grant(g state.Grant, usedBytes *int64) control.Grant {
	shown := control.Grant{
		Appliance: svc.Grantee(g), QuotaBytes: UnlessZero(g.QuotaBytes), UsedBytes: usedBytes,
		Shares: g.Shares, GivenAt: g.Given, GuardPercent: g.GuardPercent, GuardOff: g.GuardOff,
		MinKeepSeconds: UnlessZero(uint64(g.MinKeep / time.Second)), AllMembers: g.IsForAll(),
	}
	for _, m := range svc.Peers.Others() {
		if slices.Contains(g.Except, m.ID) {
			shown.Except = append(shown.Except, m.Name)
		}
	}
	return shown
}

// Grantee names the appliance or appliances that a grant is for.
func (svc *Service) Grantee(g state.Grant) string {
	if g.IsForAll() {
		return control.AllMembers
	}
	return svc.Peers.NameOf(g.Peer)
}
