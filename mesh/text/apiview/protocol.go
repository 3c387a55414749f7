package apiview

import (
	"cmp"
	"fmt"

	"btrmesh/certs"
	"btrmesh/mesh/core/control"
	"btrmesh/stream/wire"
)

// CodeIncompatible is the code of an IncompatibleCondition.
const CodeIncompatible = "appliance.incompatible"

// IsCompatible reports whether p may share a protocol with this daemon, as far as is known.
func IsCompatible(p control.Appliance) bool {
	tooOld := p.Protocol != 0 && p.Protocol < int64(wire.Protocol().Min)
	return p.State == control.Online || (p.State != control.Incompatible && !tooOld)
}

// IncompatibleCondition says which appliance to upgrade so that p and this one can replicate.
func IncompatibleCondition(p control.Appliance) control.Condition {
	ours := wire.Protocol()
	outdated, needed := p.Name, ours.Min
	if p.Protocol > int64(ours.Max) {
		outdated, needed = "this appliance", ours.Max
	}
	speaks := "speaks"
	if p.State == control.Offline {
		speaks = "last spoke"
	}
	return control.Condition{
		Code: CodeIncompatible, Subject: p.Name, Level: control.Degraded,
		Text: fmt.Sprintf("%s (last known version %s) %s protocol %d, this daemon needs %d: upgrade btrmesh on %s.",
			p.Name, cmp.Or(p.Version, "none"), speaks, p.Protocol, needed, outdated),
	}
}

// WithProtocol marks p as incompatible if the latest attempt to connect to it found no common
// protocol.
func (svc *Service) WithProtocol(p control.Appliance) control.Appliance {
	id, err := certs.ParseID(p.ID)
	if err != nil {
		return p // not a member, so never dialed
	}
	if theirs, ok := svc.Net.Incompatible(id); ok {
		p.State, p.Protocol = control.Incompatible, int64(theirs.Max)
	}
	return p
}
