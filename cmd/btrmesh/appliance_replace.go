package main

import (
	"fmt"

	"btrmesh/btrfs"
	"btrmesh/internal/text/step"
	"btrmesh/mesh/control"
	"btrmesh/mesh/say"
)

func runApplianceReplace(s *session) error {
	var lost control.Replacement
	req := func(dry control.Dry) control.ReplaceAppliance {
		return control.ReplaceAppliance{Appliance: s.arg(0), Successor: s.arg(1), Dry: dry}
	}
	lines := func(r control.Replacement) []string {
		lost = r
		if r.Successor == "" {
			return []string{fmt.Sprintf(
				"✓ %s is removed. The appliance that uses this invite gets its replicas and grants.", r.Appliance)}
		}
		return []string{
			fmt.Sprintf("✓ %s replaces %s and now owns its replicas here%s.",
				r.Successor, r.Appliance, say.Prefixed(": ", btrfs.Some(r.Shares))),
			"  " + step.Recover().On(r.Successor).Intro("next,").String(),
		}
	}
	err := askConfirmed(s, control.RouteApplianceReplace, req, func(r control.Replacement) error {
		return s.confirm("lost appliance's", r.Appliance, "This will "+r.Plan.Would+", which can then read them. It cannot be undone.")
	}, lines)
	if err != nil || s.dry.DryRun || lost.Successor != "" {
		return err
	}
	return s.invite(control.CreateInvite{Replaces: lost.ApplianceID}, func(used control.Answer[control.Invite]) error {
		replace := control.ReplaceAppliance{Appliance: lost.ApplianceID, Successor: used.Value.UsedBy.ID}
		return ask(s, control.RouteApplianceReplace, replace, lines) // the daemon does this too, but tells nobody
	})
}
