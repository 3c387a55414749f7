package apiview

import (
	"errors"
	"fmt"
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
	"btrmesh/mesh/commands/gateways"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/stream"
	"btrmesh/stream/gateway"
)

// Unreachable explains why a member that answers the others cannot be reached from here. It has at least one hint.
func (svc *Service) Unreachable(id certs.ID) control.Condition {
	name := svc.Peers.NameOf(id)
	c := Condition(warncode.ApplianceUnreachable, phrase.Of(name), nil, "%s answers other members but cannot be reached from %s.",
		name, svc.Name())
	isBehindNAT := svc.Peers.IsLikelyBehindNAT(id)
	if isBehindNAT {
		c.Text += " Both are probably behind NAT."
	} else {
		c.Text += " A firewall or a missing route may separate them."
	}

	candidate, hasCandidate := svc.Peers.PossibleGateway()
	switch {
	case len(svc.Peers.GatewaysOf(id)) > 0:
		c.Text += phrase.Sprintf(" No gateway connects them: its TCP port may be closed, or %s may need an upgrade.", name)
		c.Hints = hint.List{hint.GatewayStatus, svc.On(id, hint.GatewayStatus)}
	case hasCandidate:
		c.Hints = hint.List{svc.On(candidate, hint.GatewayOn)}
	}
	c.Hints = append(c.Hints, hint.ApplianceAddress.For(name, "add").ForBlank("HOST").Intro("if it has a forwarded port or a VPN address"))
	return c
}

// SilentHints returns the hints for a member that does not answer.
func SilentHints(name string) hint.List {
	return hint.List{hint.Ping.For(name), hint.MovedAddress(name)}
}

// ExplainUnreachable gives the error of a request the cause and the hints of Unreachable, if that applies.
func (svc *Service) ExplainUnreachable(id certs.ID, err error) error {
	failure := *problem.AsError(err)
	if failure.Code != problem.CodePeerUnreachable || !svc.Peers.Get(id).Unreachable {
		return err
	}
	c := svc.Unreachable(id)
	failure.Facts = append(slices.Clone(failure.Facts), c.Text)
	failure.Hints = c.Hints
	return &failure
}

// GatewayName returns the name of a gateway that is a member, or else its address.
func (svc *Service) GatewayName(g gateways.Used) string {
	if g.IsMember {
		return svc.Peers.NameOf(g.ID)
	}
	return WithoutPort(g.Address)
}

// GatewayLost warns that this appliance cannot register at a gateway.
func (svc *Service) GatewayLost(g gateways.Used) control.Condition {
	name := svc.GatewayName(g)
	hints := hint.List{hint.GatewayStatus}
	if errors.Is(g.Problem, gateway.ErrNotAdmitted) && !g.IsMember {
		hints = hint.List{hint.GatewayInvite.ForOthers().Intro("for a new code, ask its operator to run")}
	}
	if !g.IsMember {
		hints = append(hints, hint.GatewayLeave.For(name).AsLastResort())
	}
	return Condition(warncode.GatewayLost, phrase.Of(name), hints, "the gateway %s cannot be used: %s.", name, GatewayProblem(g.Problem))
}

// GatewayProblem says why a request to a gateway failed.
func GatewayProblem(err error) string {
	silent, isSilent := errors.AsType[*stream.UnreachableError](err)
	other, isOther := errors.AsType[*certs.MismatchError](err)
	switch {
	case isSilent && silent.IsClosed():
		return "its daemon answers, but the gateway is off"
	case isSilent && len(silent.Tried) > 0:
		return fmt.Sprintf("it does not answer at %s over TCP (%s)", silent.Tried[0].Addr, shell.Plain(silent.Tried[0].Why))
	case isSilent:
		return "it has no known address"
	case isOther:
		return "another appliance, " + other.Shown.Short() + ", answers at its address"
	case gateway.IsRefusal(err):
		return err.Error()
	}
	return "the connection ended"
}
