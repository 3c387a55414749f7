package main

import (
	"cmp"

	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
)

func runApplianceLimit(s *session) error {
	rate, err := s.limitArgument()
	if err != nil {
		return err
	}
	req := control.SetLimit{Appliance: s.arg(0), LimitBytesPerSecond: rate, Dry: s.dry}
	return ask(s, control.RouteApplianceLimit, req, func(c control.LineChange) []string {
		return s.limitLines(limitChange{
			place: c.Appliance, limit: c.LimitBytesPerSecond, isUnchanged: c.Unchanged, runs: c.Runs,
			undo: shell.Command("sudo btrmesh appliance limit %s off", c.Appliance),
		})
	})
}

func runVaultLimit(s *session) error {
	rate, err := s.limitArgument()
	if err != nil {
		return err
	}
	req := control.LimitVault{Vault: s.arg(0), LimitBytesPerSecond: rate, Dry: s.dry}
	return ask(s, control.RouteVaultLimit, req, func(c control.VaultChange) []string {
		return s.limitLines(limitChange{
			place: "vault " + c.Vault.Name, limit: c.Vault.LimitBytesPerSecond, isUnchanged: c.Unchanged,
			undo: shell.Command("sudo btrmesh vault limit %s off", c.Vault.Name),
		})
	})
}

// limitArgument returns the rate that follows the name of a place, in bytes per second.
func (s *session) limitArgument() (int64, error) {
	rate, wrong := input.Rate("the limit", s.arg(1))
	wrong = cmp.Or(wrong, warnOfDoubt(s.line, "bwlimit", s.arg(1)))
	if wrong != nil {
		return 0, withUsage(s.line, problem.AsError(wrong))
	}
	return rate, nil
}

// limitChange is the new bandwidth limit of a place.
type limitChange struct {
	place, undo string
	limit       *int64 // nil: off
	isUnchanged bool
	runs        int64 // active ones
}

func (s *session) limitLines(c limitChange) []string {
	end := "."
	if c.runs > 0 {
		end = ". Applied to " + quantity.Count(c.runs, "active run") + "."
	}
	switch {
	case c.isUnchanged:
		return []string{"the limit to " + c.place + " is already " + s.Limit(c.limit) + "."}
	case c.limit == nil:
		return []string{"✓ removed the bandwidth limit to " + c.place + end}
	}
	return []string{"✓ total bandwidth to " + c.place + " is limited to " + s.Limit(c.limit) + end, "  Undo: " + c.undo}
}
