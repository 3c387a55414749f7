package warning

import (
	"slices"

	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
)

// withoutDiskSharers returns a notice for each unknown appliance that has copies here, and the shares without those of the
// appliances whose notices are dismissed. Those look after their own shares.
func (svc *Service) withoutDiskSharers(me state.Appliance, shares []health.Protection) (rest []health.Protection, notices []control.Condition) {
	for _, p := range shares {
		if !svc.View.Adviser.HasUnknownOwner(p) {
			rest = append(rest, p)
			continue
		}
		owner := p.Share.Appliance
		notice := apiview.Condition(warncode.ApplianceUnknown, phrase.Of(owner.Short()), nil,
			"%s is not paired with this appliance; if it only shares a disk, dismiss this notice to end the warnings about its shares.",
			svc.View.SourceName(p))
		notice.Scope.Evidence = owner.String()
		if !slices.ContainsFunc(notices, func(c control.Condition) bool { return c.Subject == notice.Subject }) {
			notices = append(notices, notice)
		}
		if !isDismissed(me, notice) {
			rest = append(rest, p)
		}
	}
	return rest, notices
}
