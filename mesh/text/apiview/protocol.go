package apiview

import (
	"cmp"

	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/stream/wire"
)

// IncompatibleCondition says which appliance to upgrade so that p and this one can replicate.
func IncompatibleCondition(p control.Appliance) control.Condition {
	hints := hint.List{hint.Version.Switch("--all")}
	if ours := wire.Protocol().Max; p.Protocol > int64(ours) {
		return Condition(warncode.ApplianceIncompatible, phrase.Of(p.Name), hints,
			"%s speaks protocol %d, this daemon needs %d: upgrade btrmesh on this appliance.", p.Name, p.Protocol, ours)
	}
	return Condition(warncode.ApplianceIncompatible, phrase.Of(p.Name), hints,
		"%s (last known version %s) is too old to replicate with this appliance: upgrade btrmesh on %s.",
		p.Name, cmp.Or(p.Version, "none"), p.Name)
}

// WithProtocol marks p as incompatible if its latest greeting was refused.
func (svc *Service) WithProtocol(p control.Appliance) control.Appliance {
	id, err := certs.ParseID(p.ID)
	if err != nil {
		return p // not a member, so never dialed
	}
	if mismatch := svc.Net.Incompatible(id); mismatch != nil {
		p.State = control.Incompatible
		p.Protocol = cmp.Or(int64(mismatch.Theirs.Max), p.Protocol)
		p.Version = cmp.Or(shell.Plain(mismatch.Version), p.Version)
	}
	return p
}
