package api

import (
	"cmp"
	"context"
	"fmt"

	"btrmesh/certs"
	"btrmesh/mesh/control"
	"btrmesh/stream/wire"
)

const (
	// stateIncompatible is the state of an appliance that is reachable but shares no protocol
	// with this one.
	stateIncompatible = "incompatible"
	codeIncompatible  = "appliance.incompatible"
)

// isCompatible reports whether p may share a protocol with this daemon, as far as is known.
func isCompatible(p control.Appliance) bool {
	tooOld := p.Protocol != 0 && p.Protocol < int64(wire.Protocol().Min)
	return p.State == control.Online || p.State != stateIncompatible && !tooOld
}

// incompatibleCondition says which appliance to upgrade so that p and this one can replicate.
func incompatibleCondition(p control.Appliance) control.Condition {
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
		Code: codeIncompatible, Subject: p.Name, Level: control.Degraded,
		Text: fmt.Sprintf("%s (last known version %s) %s protocol %d, this daemon needs %d: upgrade btrmesh on %s.",
			p.Name, cmp.Or(p.Version, "none"), speaks, p.Protocol, needed, outdated),
	}
}

// checkReach is the doctor's check that each appliance answers. A protocol mismatch is an
// answer, and checkVersions reports it.
func (a *API) checkReach(ctx context.Context, others []control.Appliance) []control.Condition {
	return ofEach(others, func(p control.Appliance) *control.Condition {
		failures := a.lookForOthers(ctx, []control.Appliance{p})
		if len(failures) == 0 || a.withProtocol(p).State == stateIncompatible {
			return nil
		}
		return &failures[0]
	})
}

// checkVersions is the doctor's check for appliances that need an upgrade.
func (a *API) checkVersions(ctx context.Context, others []control.Appliance) (list []control.Condition) {
	for _, p := range others {
		p = a.withProtocol(p) // checkReach may just have found a mismatch
		if isCompatible(p) {
			list = append(list, lookAtVersions(a, ctx, []control.Appliance{p})...)
			continue
		}
		failure := incompatibleCondition(p)
		failure.Level = control.Critical
		list = append(list, failure)
	}
	return list
}

// withProtocol marks p as incompatible if the latest attempt to connect to it found no common
// protocol.
func (a *API) withProtocol(p control.Appliance) control.Appliance {
	id, err := certs.ParseID(p.ID)
	if err != nil {
		return p // not a member, so never dialed
	}
	if theirs, ok := a.Net.Incompatible(id); ok {
		p.State, p.Protocol = stateIncompatible, int64(theirs.Max)
	}
	return p
}
