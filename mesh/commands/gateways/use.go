package gateways

import (
	"context"
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/state"
	"btrmesh/stream/gateway"
)

// Limits that keep the announcements within a membership record.
const (
	maxUsed    = 2
	maxAddress = 100 // bytes
)

// Use redeems the invite of a gateway, and registers there from now on. Repeating it changes the gateway's address.
// Besides errors for users, it returns those of stream.Endpoint.Enroll.
func (svc *Service) Use(ctx context.Context, invite certs.Invite, address string, isDry bool) error {
	if invite.Matches(svc.Me) {
		return problem.Usage("this appliance is the gateway that made the code. Use it on an appliance behind NAT.")
	}
	if _, err := gateway.Announcement(svc.Me, address); err != nil || len(address) > maxAddress {
		return fail.BadAddress(address)
	}
	add := func(id certs.ID) func(*state.Gateways) error {
		return func(g *state.Gateways) error {
			g.Used = slices.DeleteFunc(g.Used, func(u state.UsedGateway) bool { return invite.Matches(u.ID) || u.Address == address })
			if len(g.Used) >= maxUsed {
				return problem.Usage("an appliance uses at most %d gateways outside its mesh. Leave one first.", maxUsed).
					Hint(hint.GatewayStatus)
			}
			g.Used = append(g.Used, state.UsedGateway{ID: id, Address: address})
			return nil
		}
	}
	if err := svc.change("", true, add(certs.ID{})); err != nil || isDry { // before the invite is used up
		return err
	}
	id, err := svc.Net.Enroll(ctx, address, invite)
	if err != nil {
		return err
	}
	if err := svc.change("uses "+address, false, add(id)); err != nil {
		return err
	}
	return svc.awaitRegistration(ctx, id)
}

// Leave stops using a gateway outside the mesh, and closes the connections that pass it. It returns its address.
func (svc *Service) Leave(addressOrID string, isDry bool) (string, error) {
	address, _ := peers.FullAddress(addressOrID) // empty unless it is an address
	var left state.UsedGateway
	err := svc.change("left a gateway", isDry, func(g *state.Gateways) error {
		i := slices.IndexFunc(g.Used, func(u state.UsedGateway) bool { return u.Address == address || isID(u.ID, addressOrID) })
		if i < 0 {
			return problem.Errorf(problem.CodeGatewayNotFound, "this appliance uses no gateway at %.100s.", addressOrID).
				Hint(hint.GatewayOff.ForOthers().Intro("to stop a member from being a gateway, there"), hint.GatewayStatus)
		}
		left = g.Used[i]
		g.Used = slices.Delete(g.Used, i, i+1)
		return nil
	})
	if err == nil && !isDry {
		svc.Net.LeaveGateway(left.ID)
	}
	return left.Address, err
}
