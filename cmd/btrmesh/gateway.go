package main

import (
	"cmp"
	"fmt"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/hint"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

func gatewayCommand() command {
	return group("gateway",
		commandDoc{
			summary: "Connect appliances that are behind NAT",
			details: "A gateway is any btrmesh daemon that both appliances can reach. It needs no btrfs, and cannot read what it carries. " +
				"The appliances connect directly whenever their routers allow it.",
		},
		leaf{
			name: "status", run: runGatewayStatus, reach: reachEach,
			help: commandDoc{
				summary:  "Show the clients of this gateway, and the gateways in use",
				examples: []string{"btrmesh gateway status"},
			},
		},
		leaf{
			name: "on", dry: true, run: runGatewayOn,
			flags: []cli.Flag{flagBandwidth.define("carry at most `RATE` in total (10M, 50Mbit, off)")},
			help: commandDoc{
				summary:  "Make this daemon a gateway",
				details:  "It uses the daemon's port, over TCP and UDP. Members of its mesh use it automatically. Repeat the command to change the limit.",
				examples: []string{"sudo btrmesh gateway on --bwlimit 10M"},
			},
		},
		leaf{
			name: "off", dry: true, run: runGatewayOff,
			help: commandDoc{
				summary:  "Stop being a gateway",
				examples: []string{"sudo btrmesh gateway off"},
			},
		},
		leaf{
			name: "invite", args: []string{"[NAME]"}, dry: true, run: runGatewayInvite,
			flags: []cli.Flag{flagTTL.define("expire the code after `DURATION` (default: 7d)")},
			help: commandDoc{
				summary:  "Print a code that lets an appliance outside the mesh use this gateway",
				details:  "Each code works for one appliance. NAME is only a label for this gateway's list.",
				examples: []string{"sudo btrmesh gateway invite nas-a"},
			},
		},
		leaf{
			name: "revoke", args: []string{"NAME"}, dry: true, run: runGatewayRevoke,
			help: commandDoc{
				summary:  "End the admission of an invited appliance",
				details:  "Nobody can reach it through this gateway any more. It can still call an admitted appliance that accepts it.",
				examples: []string{"sudo btrmesh gateway revoke nas-a"},
			},
		},
		leaf{
			name: "use", args: []string{"CODE"}, dry: true, slow: true, takesSecret: true, run: runGatewayUse, needs: []namedFlag{flagAt},
			flags: []cli.Flag{flagAt.define("`HOST[:PORT]` of the gateway")},
			help: commandDoc{
				summary:  "Register this appliance with a gateway outside its mesh",
				details:  "The gateway sees keys, addresses and byte counts. It does not become a member.",
				examples: []string{"sudo btrmesh gateway use CODE --at gateway.example.org"},
			},
		},
		leaf{
			name: "leave", args: []string{"HOST"}, dry: true, run: runGatewayLeave,
			help: commandDoc{
				summary:  "Stop using a gateway outside the mesh",
				examples: []string{"sudo btrmesh gateway leave gateway.example.org"},
			},
		})
}

func runGatewayStatus(s *session) error {
	return ask(s, control.RouteGateways, control.None{}, func(g control.Gateways) []string {
		lines := []string{"This appliance is not a gateway."}
		if g.On {
			lines = []string{s.gatewaySettings(g)}
		}
		for _, c := range g.Clients {
			lines = append(lines, detail(c.Name, s.clientState(c)))
		}
		if len(g.Used) == 0 {
			return append(lines, "It uses no gateway.")
		}
		lines = append(lines, "It uses:")
		for _, used := range g.Used {
			lines = append(lines, detail(used.Name, usedGatewayState(used)))
		}
		return lines
	})
}

func (s *session) gatewaySettings(g control.Gateways) string {
	return fmt.Sprintf("This appliance is a gateway on port %d (TCP and UDP). Bandwidth limit: %s.", g.Port, s.Limit(g.LimitBytesPerSecond))
}

func (s *session) clientState(c control.GatewayClient) string {
	if c.State == control.GatewayInvited {
		return "invited; the code expires in " + quantity.InWords(c.ExpiresAt.Sub(s.now))
	}
	return fmt.Sprintf("%s%s, ID %s; %s to it, %s carried", c.State, say.Prefixed(" from ", c.Address), shortID(c.ID).text,
		quantity.Count(c.Connections, "connection"), s.Size("%s", &c.CarriedBytes))
}

func usedGatewayState(g control.UsedGateway) string {
	return string(g.State) + say.Prefixed(": ", g.Problem)
}

func runGatewayOn(s *session) error {
	req := control.SwitchGateway{On: true, LimitBytesPerSecond: s.optional(flagBandwidth), Dry: s.dry}
	return ask(s, control.RouteGatewaySwitch, req, func(c control.GatewayChange) []string {
		return []string{
			"✓ " + s.gatewaySettings(c.Gateways),
			"  " + hint.GatewayInvite.Intro("Members of its mesh use it automatically. For any other appliance").String(),
		}
	})
}

func runGatewayOff(s *session) error {
	return ask(s, control.RouteGatewaySwitch, control.SwitchGateway{Dry: s.dry}, func(control.GatewayChange) []string {
		return []string{"✓ The gateway is off. Its clients stay admitted for when it is on again."}
	})
}

func runGatewayInvite(s *session) error {
	req := control.InviteToGateway{Name: s.arg(0), TTLSeconds: s.seconds(flagTTL), Dry: s.dry}
	return ask(s, control.RouteGatewayInvite, req, func(i control.GatewayInvite) []string {
		return []string{
			fmt.Sprintf("This code admits one appliance as %s, until %s. On that appliance run:", i.Name, s.Day(i.ExpiresAt)), "",
			"    " + hint.GatewayUse.For(i.Code).With("--at", cmp.Or(i.Address, "HOST")).ForOthers().String(), "",
			"After --at, give the name or address under which the Internet reaches this gateway.",
		}
	})
}

func runGatewayRevoke(s *session) error {
	return ask(s, control.RouteGatewayRevoke, control.RevokeGatewayClient{Client: s.arg(0), Dry: s.dry}, func(c control.GatewayChange) []string {
		return []string{"✓ " + c.Subject + " can no longer be reached through this gateway."}
	})
}

func runGatewayUse(s *session) error {
	req := control.UseGateway{Code: s.arg(0), Address: s.text(flagAt), Dry: s.dry}
	return ask(s, control.RouteGatewayUse, req, func(c control.GatewayChange) []string {
		for _, used := range c.Gateways.Used {
			if used.Name == c.Subject && used.State != control.GatewayConnected {
				return []string{"The gateway " + c.Subject + " has admitted this appliance, but is " + usedGatewayState(used) + "."}
			}
		}
		return []string{"✓ Members, invited appliances and guests can now reach this appliance through " + c.Subject + "."}
	})
}

func runGatewayLeave(s *session) error {
	return ask(s, control.RouteGatewayLeave, control.LeaveGateway{Gateway: s.arg(0), Dry: s.dry}, func(c control.GatewayChange) []string {
		return []string{"✓ This appliance no longer uses the gateway " + c.Subject + "."}
	})
}
