package main

import (
	"btrmesh/internal/bandwidth"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
)

func runApplianceLimit(s *session) error {
	limit, err := s.limitArgument()
	if err != nil {
		return err
	}
	req := control.SetLimit{Appliance: s.arg(0), LimitBytesPerSecond: limit.BytesPerSecond, LimitHours: limit.Hours, Dry: s.dry}
	return ask(s, control.RouteApplianceLimit, req, func(c control.LineChange) []string {
		return s.limitLines(limitChange{
			place: c.Appliance, limit: c.Limit(), isUnchanged: c.Unchanged, runs: c.Runs,
			undo: hint.ApplianceLimit.For(c.Appliance, "off").String(),
		})
	})
}

func runVaultLimit(s *session) error {
	limit, err := s.limitArgument()
	if err != nil {
		return err
	}
	req := control.LimitVault{Vault: s.arg(0), LimitBytesPerSecond: limit.BytesPerSecond, LimitHours: limit.Hours, Dry: s.dry}
	return ask(s, control.RouteVaultLimit, req, func(c control.VaultChange) []string {
		return s.limitLines(limitChange{
			place: "vault " + c.Vault.Name, limit: c.Vault.Limit(), isUnchanged: c.Unchanged,
			undo: hint.VaultLimit.For(c.Vault.Name, "off").String(),
		})
	})
}

// limitHelp describes the argument of the commands that limit a place.
const limitHelp = "RATE is in bytes per second and is shared by all runs. It may have weekdays and hours, by this appliance's clock, " +
	"and a rate for all other times: '1M on mon-fri 08:00-18:00, else 5M'. Without that rate, the other times have no limit."

// limitArgument returns the limit that follows the name of a place.
func (s *session) limitArgument() (bandwidth.Limit, error) {
	limit, err := input.Limit("the limit", s.arg(1))
	if err != nil {
		return bandwidth.Limit{}, withUsage(s.line, problem.AsError(err))
	}
	return limit, nil
}

// limitChange is the new bandwidth limit of a place.
type limitChange struct {
	place, undo string
	limit       bandwidth.Limit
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
		return []string{"the limit to " + c.place + " is already " + s.PlaceLimit(c.limit) + "."}
	case c.limit == bandwidth.Limit{}:
		return []string{"✓ removed the bandwidth limit to " + c.place + end}
	}
	return []string{"✓ total bandwidth to " + c.place + " is limited to " + s.PlaceLimit(c.limit) + end, "  Undo: " + c.undo}
}
