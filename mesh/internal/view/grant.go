package view

import (
	"time"

	"btrmesh/mesh/control"
	"btrmesh/state"
)

// Grant renders a grant. usedBytes is nil if it was not measured.
func (svc *Service) Grant(g state.Grant, usedBytes *int64) control.Grant {
	return control.Grant{
		Appliance: svc.Peers.NameOf(g.Peer), QuotaBytes: UnlessZero(g.QuotaBytes), UsedBytes: usedBytes,
		Shares: g.Shares, GivenAt: g.Given, GuardPercent: g.GuardPercent, GuardOff: g.GuardOff,
		MinKeepSeconds: UnlessZero(uint64(g.MinKeep / time.Second)),
	}
}
