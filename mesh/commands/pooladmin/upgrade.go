package pooladmin

import (
	"fmt"

	"btrmesh/state"
)

// UpgradeGrants decides for each list of shares from an earlier release whether it includes nested subvolumes. It must
// run before the first reading of the clock is stored.
//
// The release that began to include them also began to store that reading. An older list therefore stays exact, and
// gains only the nested subvolumes that already have a replica.
func (svc *Service) UpgradeGrants() error {
	return svc.Store.Update(func(tx *state.Tx) error {
		me, err := tx.Appliance()
		if err != nil {
			return fmt.Errorf("read appliance: %w", err)
		}
		grants, err := tx.Grants()
		if err != nil {
			return fmt.Errorf("read grants: %w", err)
		}
		for _, g := range grants {
			if len(g.Shares) == 0 || g.Scope != state.ScopeUnrecorded {
				continue
			}
			g.Scope = state.ScopeNested
			isOlder := me.ClockSteadySince.IsZero() || g.Given.Before(me.ClockSteadySince)
			if isOlder && !g.IsForAll() { // no older release has grants for all members
				if g, err = madeExact(tx, g); err != nil {
					return err
				}
			}
			if err := tx.PutGrant(g); err != nil {
				return fmt.Errorf("store grant: %w", err)
			}
		}
		return nil
	})
}

// madeExact returns g limited to the names in its list, which gains the existing replicas that g allows.
func madeExact(tx *state.Tx, g state.Grant) (state.Grant, error) {
	replicas, err := tx.Replicas()
	if err != nil {
		return state.Grant{}, fmt.Errorf("read replicas: %w", err)
	}
	var existing Terms
	for _, r := range replicas {
		if r.Source == g.Peer && r.Pool == g.Pool && g.Allows(r.Share) {
			existing.AddShares = append(existing.AddShares, r.Share)
		}
	}
	g = existing.apply(g)
	g.Scope = state.ScopeExact
	return g, nil
}
