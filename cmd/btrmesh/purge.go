package main

import (
	"slices"

	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

func purgeCommand() command {
	return leaf{
		name: "purge", dry: true, slow: true, long: true, run: runPurge,
		help: commandDoc{
			summary: "Remove all of btrmesh's data from this appliance",
			details: "It removes the policies and grants, archives the tasks, and deletes .btrmesh with all snapshots and replicas from " +
				"each pool, including pinned ones. Shares and the copies on other appliances are not changed. " +
				"If it is interrupted, run it again.",
			examples: []string{"sudo btrmesh purge --dry-run", "sudo btrmesh purge"},
		},
	}.command()
}

func runPurge(s *session) error {
	if !s.dry.DryRun && !s.has(flagYes) {
		if err := s.confirmPurge(); err != nil {
			return err
		}
	}
	a, err := call(s, control.RoutePurge, control.Purge{Dry: s.dry})
	if err != nil {
		return err
	}
	switch {
	case s.json:
		err = s.raw(a.Raw)
	case s.dry.DryRun:
		err = s.block(purgeLines("Would permanently remove from "+a.Value.Appliance+" (nothing changed):", a.Value)...)
	default:
		err = s.block(purgeLines("✓ Removed from "+a.Value.Appliance+":", a.Value)...)
	}
	if err == nil && a.Value.Error != nil {
		return a.Value.Error
	}
	return err
}

// confirmPurge shows the plan and asks for the name of the appliance.
func (s *session) confirmPurge() error {
	a, err := call(s, control.RoutePurge, control.Purge{DryRun: true})
	if err != nil {
		return err
	}
	plan := a.Value
	if plan.Blocked {
		return plan.Error
	}
	lines := purgeLines("This permanently removes from "+plan.Appliance+":", plan)
	if plan.Error != nil {
		lines = append(lines, phrase.Strings(plan.Error.Facts)...)
	}
	return s.confirm("appliance", plan.Appliance, lines...)
}

func purgeLines(heading string, p control.Purged) []string {
	facts := say.Purged(p)
	if len(facts) == 0 {
		heading = "There is nothing to remove from " + p.Appliance + "."
	}
	return slices.Concat([]string{heading}, factLines(facts), say.AfterPurge(p))
}
