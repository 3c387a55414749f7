package web

import (
	"context"

	"btrmesh/mesh/core/control"
)

// checkRecoverable fails if no choice in the recovery form would restore a share from a vault.
func (s *Server) checkRecoverable(ctx context.Context, a vaultAccess) error {
	a.Dry = dryRun
	if _, err := s.sendVaultAccess(ctx, &a); err != nil { // its errors suit the form
		return err
	}
	pools, err := withoutVaults(s.API.Pools(ctx, control.Where{}))
	if err != nil {
		return err
	}
	choices := []string{""}
	for _, pool := range pools {
		choices = append(choices, pool.Name)
	}
	scope := &control.RecoveryScope{Vault: new(a.request())}
	var plan control.RecoveryPlan
	for _, pool := range choices {
		plan, err = s.API.RecoveryPlan(ctx, control.Recover{Pool: pool, AllowMissing: true, SkipDamaged: true, Scope: scope})
		if err != nil || !plan.Blocked {
			return err
		}
	}
	return control.NothingToRecover(plan)
}
