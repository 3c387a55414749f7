package main

import (
	"cmp"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

func runApplianceSite(s *session) error {
	lines := func(site control.Site) []string {
		return []string{cmp.Or(say.Prefixed("This appliance is at site ", site.Site), "No site is set") + "."}
	}
	switch s.arg(0) {
	case "":
		return ask(s, control.RouteSite, control.None{}, lines)
	case off:
		return ask(s, control.RouteSiteSet, control.Site{}, lines)
	}
	return ask(s, control.RouteSiteSet, control.Site{Site: s.arg(0)}, lines)
}

func runApplianceDrain(s *session) error {
	if err := s.rejectEmpty(flagTo); err != nil {
		return err
	}
	req := control.DrainAppliance{Appliance: s.arg(0), To: s.text(flagTo), Undo: s.has(flagUndo), Dry: s.dry}
	return ask(s, control.RouteDrain, req, func(d control.Drain) []string {
		first := "✓ This appliance no longer sends to " + d.Appliance + ". The replicas there are kept, with their history."
		switch {
		case req.Undo:
			return []string{"✓ Policies may place copies on " + d.Appliance + " again."}
		case len(d.Remaining) > 0:
			first = "Draining " + d.Appliance + ". Each task stops once its replacement has a copy. " +
				"Repeat this command to see the progress."
		}
		return append([]string{first}, factLines(s.Drain(d))...)
	})
}

func runApplianceTrust(s *session) error {
	req := control.TrustAppliance{Appliance: s.arg(0), Undo: s.has(flagUndo), Dry: s.dry}
	return ask(s, control.RouteTrust, req, func(c control.TrustChange) []string {
		first := "✓ Policies may put copies on " + c.Appliance + "."
		if !c.Trusted {
			first = "✓ Policies no longer choose " + c.Appliance + ". It keeps the replicas that it has."
		}
		return append([]string{first}, factLines(s.TrustChange(c))...)
	})
}
