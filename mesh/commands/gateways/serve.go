package gateways

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/state"
	"btrmesh/stream/gateway"
)

// maxClients limits the non-members of a gateway, including those that have not used their invite.
const maxClients = 256

// IsOn implements gateway.Policy.
func (svc *Service) IsOn() bool { return svc.settings.Load().On }

// Admits implements gateway.Policy.
func (svc *Service) Admits(id certs.ID) bool {
	return svc.Members.Has(id) || slices.ContainsFunc(svc.settings.Load().Clients, func(c state.GatewayClient) bool { return c.ID == id })
}

// Enroll implements gateway.Policy. An appliance that was admitted before keeps only its new name.
func (svc *Service) Enroll(id certs.ID, key certs.ProofKey) error {
	isValid := func(c state.GatewayClient) bool {
		return c.Ticket.Matches(key) && (c.ID == id || c.ID.IsZero() && c.Ticket.IsOpen(svc.Now()))
	}
	if !slices.ContainsFunc(svc.settings.Load().Clients, isValid) { // strangers do not queue for the store
		return gateway.ErrBadInvite
	}
	return svc.change("admitted "+id.Short(), false, func(g *state.Gateways) error {
		i := slices.IndexFunc(g.Clients, isValid)
		if i < 0 {
			return gateway.ErrBadInvite
		}
		admitted := g.Clients[i]
		admitted.ID = id
		g.Clients = slices.DeleteFunc(g.Clients, func(c state.GatewayClient) bool { return c.ID == id || c.Name == admitted.Name })
		g.Clients = append(g.Clients, admitted)
		return nil
	})
}

// Switch turns the gateway on or off. limitBytes is per second; nil keeps the limit, and zero removes it.
func (svc *Service) Switch(on bool, limitBytes *int64, isDry bool) error {
	what := "off"
	if on {
		what = "on"
	}
	return svc.change(what, isDry, func(g *state.Gateways) error {
		g.On = on
		if limitBytes != nil {
			g.LimitBytes = *limitBytes
		}
		return nil
	})
}

// Invite returns the code that admits one appliance under a name. An empty name chooses one. Inviting a name again
// replaces its unused code.
func (svc *Service) Invite(name string, life time.Duration, isDry bool) (client state.GatewayClient, code string, err error) {
	if err := certs.CheckName(name); err != nil && name != "" {
		return client, "", fail.BadName("a client", name, nil, hint.GatewayInvite.Help())
	}
	invite, err := certs.NewInvite(svc.Me)
	if err != nil {
		return client, "", err
	}
	client.Ticket, err = state.NewTicket(invite.Key(), svc.Now().Add(life))
	if err != nil {
		return client, "", err
	}
	err = svc.change("invited a client", isDry, func(g *state.Gateways) error {
		g.Clients = slices.DeleteFunc(g.Clients, func(c state.GatewayClient) bool {
			return c.ID.IsZero() && (c.Name == name || !c.Ticket.IsOpen(svc.Now()))
		})
		client.Name = name
		for n := 1; client.Name == "" || name == "" && hasClient(g, client.Name); n++ {
			client.Name = fmt.Sprintf("client-%d", n)
		}
		if err := checkNewClient(g, client.Name); err != nil {
			return err
		}
		g.Clients = append(g.Clients, client)
		return nil
	})
	return client, invite.CodeFor(certs.ForGateway), err
}

func hasClient(g *state.Gateways, name string) bool {
	return slices.ContainsFunc(g.Clients, func(c state.GatewayClient) bool { return c.Name == name })
}

func checkNewClient(g *state.Gateways, name string) error {
	switch {
	case !g.On:
		return problem.Errorf(problem.CodeGatewayOff, "this appliance is not a gateway.").Hint(hint.GatewayOn)
	case hasClient(g, name):
		return problem.Errorf(problem.CodeNameTaken, "the gateway has a client called %s. Choose another name, or revoke that one.", name).
			Hint(hint.GatewayStatus)
	case len(g.Clients) >= maxClients:
		return problem.Usage("a gateway has at most %d clients.", maxClients).Hint(hint.GatewayStatus)
	}
	return nil
}

// Revoke ends the admission or the invite of a client, and closes the connections to it. It returns the client's name.
func (svc *Service) Revoke(nameOrID string, isDry bool) (name string, err error) {
	err = svc.change("revoked a client", isDry, func(g *state.Gateways) error {
		i := slices.IndexFunc(g.Clients, func(c state.GatewayClient) bool { return c.Name == nameOrID || isID(c.ID, nameOrID) })
		if i < 0 {
			return problem.Errorf(problem.CodeGatewayNotFound, "the gateway has no client called %.64s.", nameOrID).
				Fact("members use the gateway until they are removed from the mesh").Hint(hint.GatewayStatus)
		}
		name = g.Clients[i].Name
		g.Clients = slices.Delete(g.Clients, i, i+1)
		return nil
	})
	return name, err
}

// isID reports whether text is id, in full or in short form.
func isID(id certs.ID, text string) bool {
	return !id.IsZero() && (strings.EqualFold(text, id.String()) || strings.EqualFold(text, id.Short()))
}
