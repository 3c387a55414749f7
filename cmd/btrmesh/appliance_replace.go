package main

import (
	"fmt"

	"btrmesh/btrfs"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/control"
)

func runApplianceReplace(s *session) error {
	var lost control.Replacement
	req := func(dry control.Dry) control.ReplaceAppliance {
		return control.ReplaceAppliance{Appliance: s.arg(0), Successor: s.arg(1), Dry: dry}
	}
	lines := func(r control.Replacement) []string {
		lost = r
		return replacementLines(r)
	}
	err := askConfirmed(s, control.RouteApplianceReplace, req, func(r control.Replacement) error {
		return s.confirm("lost appliance's", r.Appliance, "This will "+r.Plan.Would.String()+", which can then read them. It cannot be undone.")
	}, lines)
	if err != nil || s.dry.DryRun || lost.Successor != "" {
		return err
	}
	return s.invite(control.CreateInvite{Replaces: lost.ApplianceID}, func(used control.Answer[control.Invite]) error {
		replace := control.ReplaceAppliance{Appliance: lost.ApplianceID, Successor: used.Value.UsedBy.ID}
		return ask(s, control.RouteApplianceReplace, replace, lines) // the daemon does this too, but tells nobody
	})
}

// replacementLines describes the result of appliance replace.
func replacementLines(r control.Replacement) []string {
	isTarget := len(r.Tasks) > 0
	switch {
	case r.Successor == "" && isTarget:
		return []string{fmt.Sprintf("✓ %s is removed. The appliance that uses this invite takes its place.", r.Appliance)}
	case r.Successor == "":
		return []string{fmt.Sprintf("✓ %s is removed. The appliance that uses this invite gets its replicas and grants.", r.Appliance)}
	}
	result := fmt.Sprintf("✓ %s replaces %s", r.Successor, r.Appliance)
	next := step.Recover()
	if len(r.Shares) > 0 {
		result += " and now owns its replicas here: " + btrfs.Some(r.Shares)
	}
	lines := []string{result + "."}
	if isTarget {
		lines = append(lines, "  These tasks send to it from now on: "+btrfs.Some(r.Tasks)+".")
	}
	if r.Sender != "" && (isTarget || len(r.Shares) == 0) {
		next = step.RecoverFrom(r.Sender)
	}
	return append(lines, "  "+next.On(r.Successor).Intro("next,").String())
}
