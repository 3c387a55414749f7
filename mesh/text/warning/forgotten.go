package warning

import (
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/advice"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
)

// SetForgotten ends or resumes the warnings about the shares of a former member.
func (svc *Service) SetForgotten(id certs.ID, isForgotten bool) error {
	d := dismissalOf(svc.forgottenNotice(id))
	defer svc.View.Inventory.Expire()
	return svc.Store.Update(func(tx *state.Tx) error {
		return tx.ChangeAppliance(func(me *state.Appliance) {
			me.Dismissed = slices.DeleteFunc(me.Dismissed, func(old state.Alert) bool { return old == d })
			if isForgotten {
				me.Dismissed = append(me.Dismissed, d)
			}
		})
	})
}

func (svc *Service) forgottenNotice(id certs.ID) control.Condition {
	notice := apiview.Condition(warncode.ApplianceForgotten, phrase.Of(id.Short()), nil,
		"%s was forgotten; the copies of its shares stay, and cause no warnings.", svc.Peers.NameOf(id))
	notice.Scope.Evidence = id.String()
	return notice
}

// withoutForgotten returns the shares without the lost ones of forgotten appliances, and a notice for each of those appliances.
func (svc *Service) withoutForgotten(me state.Appliance, all []health.Protection) (rest []health.Protection, notices []control.Condition) {
	for _, p := range all {
		if p.Status != health.Orphaned || advice.AwaitsRecovery(p) || svc.Members.Has(p.Share.Appliance) {
			rest = append(rest, p)
			continue
		}
		switch notice := svc.forgottenNotice(p.Share.Appliance); {
		case !isDismissed(me, notice):
			rest = append(rest, p)
		case !slices.ContainsFunc(notices, func(c control.Condition) bool { return c.Subject == notice.Subject }):
			notices = append(notices, notice)
		}
	}
	return rest, notices
}
