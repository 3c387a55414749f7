package main

import (
	"cmp"
	"slices"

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
		first := "✓ The drain of " + d.Appliance + " is finished. Its copies and their history are in other places, and nothing was deleted."
		isUnmoved := func(share control.DrainedShare) bool { return share.State != control.DrainMoved }
		isMoving := func(share control.DrainedShare) bool { return share.State == control.DrainCopyingHistory }
		switch {
		case req.Undo:
			return []string{"✓ Policies may place copies on " + d.Appliance + " again."}
		case len(d.Remaining) > 0:
			first = "Draining " + d.Appliance + ". Each task stops once its replacement has a copy. " +
				"Repeat this command to see the progress."
		case slices.ContainsFunc(d.Shares, isMoving):
			first = "Draining " + d.Appliance + ". No task sends to it, but its history has not moved yet. " +
				"Repeat this command to see the progress."
		case slices.ContainsFunc(d.Shares, isUnmoved):
			first = "The drain of " + d.Appliance + " is waiting, because some copies or their history cannot move at present."
		case !d.Complete:
			first = "✓ This appliance no longer needs " + d.Appliance + ". Its copies and their history are in other places."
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
