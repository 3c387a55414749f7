package api

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/text/apiview"
	"btrmesh/stream"
	"btrmesh/stream/gateway"
)

// The usual and the longest lifetime of a code that goes to another person.
const (
	codeLife    = 7 * 24 * time.Hour
	maxCodeLife = 30 * 24 * time.Hour
)

// Gateways describes this appliance's gateway and those that it uses.
func (a *API) Gateways(context.Context, control.None) (control.Gateways, error) {
	return a.showGateways(), nil
}

func (a *API) showGateways() control.Gateways {
	settings := a.svc.Gateways.Settings()
	shown := control.Gateways{
		On: settings.On, LimitBytesPerSecond: apiview.UnlessZero(uint64(settings.LimitBytes)), Port: int64(a.Peers.Port),
		Clients: []control.GatewayClient{}, Used: []control.UsedGateway{},
	}
	usage := a.svc.Gateways.Server().Usage()
	for _, m := range a.Peers.Others() {
		if settings.On {
			shown.Clients = append(shown.Clients, showClient(control.GatewayClient{Name: m.Name, IsMember: true}, m.ID, usage[m.ID]))
		}
	}
	for _, c := range settings.Clients {
		switch {
		case !c.ID.IsZero():
			shown.Clients = append(shown.Clients, showClient(control.GatewayClient{Name: c.Name}, c.ID, usage[c.ID]))
		case c.Ticket.IsOpen(a.Now()):
			shown.Clients = append(shown.Clients, control.GatewayClient{Name: c.Name, State: control.GatewayInvited, ExpiresAt: c.Ticket.Expires})
		}
	}
	slices.SortStableFunc(shown.Clients, func(a, b control.GatewayClient) int { return cmp.Compare(a.Name, b.Name) })
	for _, g := range a.svc.Gateways.Used() {
		used := control.UsedGateway{
			Name: a.svc.View.GatewayName(g), ID: g.ID.String(), IsMember: g.IsMember, Address: apiview.WithoutPort(g.Address),
			State: gatewayState(g.IsRegistered), Since: g.Since.UTC(),
		}
		if g.Problem != nil {
			used.Problem = apiview.GatewayProblem(g.Problem)
		}
		shown.Used = append(shown.Used, used)
	}
	return shown
}

func showClient(c control.GatewayClient, id certs.ID, usage gateway.Usage) control.GatewayClient {
	c.ID = id.String()
	c.State = gatewayState(usage.Address != "")
	c.Address = usage.Address
	c.Connections = int64(usage.Pipes)
	c.CarriedBytes = usage.Bytes
	return c
}

func gatewayState(isRegistered bool) control.GatewayState {
	if isRegistered {
		return control.GatewayConnected
	}
	return control.GatewayDisconnected
}

// gatewayAddresses returns the addresses at which the holder of a code can reach this appliance from anywhere.
func (a *API) gatewayAddresses() (addresses []string) {
	for _, g := range a.svc.Gateways.Used() {
		if g.IsRegistered {
			addresses = append(addresses, apiview.WithoutPort(g.Address))
		}
	}
	return addresses
}

func (a *API) gatewayChange(subject string, plan *control.Plan) control.GatewayChange {
	return control.GatewayChange{Subject: subject, Gateways: a.showGateways(), Plan: plan}
}

func (a *API) needTCP(who string) error {
	if a.Net.HasTCP() {
		return nil
	}
	return problem.Errorf(problem.CodePortTaken, "%s needs TCP port %d, on which this daemon could not listen. Free the port, and restart the daemon.",
		who, a.Peers.Port)
}

// SwitchGateway turns this appliance's gateway on or off. Off closes the connections that it carries.
func (a *API) SwitchGateway(_ context.Context, req control.SwitchGateway) (control.GatewayChange, error) {
	if err := setting.CheckRate(setting.LimitOption, *cmp.Or(req.LimitBytesPerSecond, new(int64))); err != nil {
		return control.GatewayChange{}, err
	}
	if err := a.needTCP("a gateway"); err != nil && req.On {
		return control.GatewayChange{}, err
	}
	if err := a.svc.Gateways.Switch(req.On, req.LimitBytesPerSecond, req.DryRun); err != nil {
		return control.GatewayChange{}, err
	}
	if !req.On {
		return a.gatewayChange("", req.Would("turn the gateway off, and close the connections that it carries")), nil
	}
	limit := *cmp.Or(req.LimitBytesPerSecond, new(a.svc.Gateways.Settings().LimitBytes))
	return a.gatewayChange("", req.Would("turn the gateway on; bandwidth limit: %s", quantity.IEC.Limit(limit))), nil
}

// InviteToGateway creates a code for one appliance outside the mesh. The code is never stored.
func (a *API) InviteToGateway(_ context.Context, req control.InviteToGateway) (control.GatewayInvite, error) {
	life, err := inviteLife(req.TTLSeconds, codeLife, maxCodeLife)
	if err != nil {
		return control.GatewayInvite{}, err
	}
	client, code, err := a.svc.Gateways.Invite(req.Name, life, req.DryRun)
	if err != nil {
		return control.GatewayInvite{}, err
	}
	invite := control.GatewayInvite{
		Name: client.Name, Address: a.svc.View.Address(), ExpiresAt: client.Ticket.Expires,
		Plan: req.Would("create a code that admits one appliance as %s", client.Name),
	}
	if !req.DryRun {
		invite.Code = code
	}
	return invite, nil
}

// RevokeGatewayClient ends the admission or the invite of a client.
func (a *API) RevokeGatewayClient(_ context.Context, req control.RevokeGatewayClient) (control.GatewayChange, error) {
	name, err := a.svc.Gateways.Revoke(req.Client, req.DryRun)
	if err != nil {
		return control.GatewayChange{}, err
	}
	return a.gatewayChange(name, req.Would("end the admission of %s, and close the connections to it", name)), nil
}

// UseGateway registers this appliance with a gateway outside its mesh.
func (a *API) UseGateway(ctx context.Context, req control.UseGateway) (control.GatewayChange, error) {
	invite, err := parseCode(certs.ForGateway, req.Code)
	if err != nil {
		return control.GatewayChange{}, err
	}
	address, err := peers.FullAddress(req.Address)
	if err != nil {
		return control.GatewayChange{}, err
	}
	name := apiview.WithoutPort(address)
	if err := a.svc.Gateways.Use(ctx, invite, address, req.DryRun); err != nil {
		return control.GatewayChange{}, explainUse(err, name)
	}
	return a.gatewayChange(name, req.Would("use the gateway at %s", name)), nil
}

func explainUse(err error, host string) error {
	silent, isSilent := errors.AsType[*stream.UnreachableError](err)
	other, isOther := errors.AsType[*certs.MismatchError](err)
	switch {
	case errors.Is(err, gateway.ErrBadInvite):
		return problem.Errorf(problem.CodeInviteRefused, "the gateway at %s does not accept this code. It is used, revoked or expired.", host).
			Hint(hint.GatewayInvite.ForOthers().Intro("on the gateway"))
	case isOther:
		return problem.Errorf(problem.CodeInviteMismatch, "%s is not the gateway that made this code: its ID is %s, not %s.",
			host, other.Shown.Short(), other.Want)
	case isSilent && silent.IsClosed():
		return problem.Errorf(problem.CodeGatewayOff, "%s is not a gateway.", host).Hint(hint.GatewayOn.ForOthers().Intro("on the gateway"))
	case isSilent || gateway.IsRefusal(err):
		return problem.Errorf(problem.CodePeerUnreachable, "the gateway cannot be used: %s.", apiview.GatewayProblem(err))
	}
	return err
}

// LeaveGateway stops using a gateway outside the mesh.
func (a *API) LeaveGateway(_ context.Context, req control.LeaveGateway) (control.GatewayChange, error) {
	address, err := a.svc.Gateways.Leave(req.Gateway, req.DryRun)
	if err != nil {
		return control.GatewayChange{}, err
	}
	name := apiview.WithoutPort(address)
	return a.gatewayChange(name, req.Would("stop using the gateway at %s, and close the connections through it", name)), nil
}
