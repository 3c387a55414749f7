package verify

import (
	"context"
	"errors"
	"fmt"

	"btrmesh/internal/fail"
	"btrmesh/internal/nesting"
	"btrmesh/mesh/internal/facts/inventory"
)

// tryAssembly puts the newest snapshots of a replica and its parts together as a restore does, and discards the tree.
func (svc *Service) tryAssembly(ctx context.Context, r inventory.Replica, parts []part, scope Scope) (err error) {
	pool, leave, err := svc.Pools.Look(ctx, r.Pool)
	if err != nil {
		return err
	}
	defer leave()
	assembly, err := pool.Assemble()
	if err != nil {
		return fmt.Errorf("prepare the test restore: %w", err)
	}
	defer func() { err = errors.Join(err, assembly.Close()) }()
	add := func(from inventory.Replica, at string) error {
		defer svc.Catalog.InUse.Acquire(from.Newest().UUID)()
		_, err := assembly.Add(ctx, from.Newest(), at)
		return err
	}
	if err := add(r, "."); err != nil {
		return err
	}
	var occupied []string
	for _, p := range parts {
		inner, found, err := svc.reread(ctx, p)
		if err != nil {
			return err
		}
		if !found || p.Tentative { // a restore uses a tentative part only where it finds a placeholder
			continue
		}
		isFree, err := nesting.MakePlace(assembly, p.Path)
		switch {
		case err != nil:
			return err
		case !isFree:
			occupied = append(occupied, p.Path)
		case inner.ID.Pool == r.ID.Pool:
			if err := add(inner, p.Path); err != nil {
				return err
			}
		}
	}
	if len(occupied) > 0 && !scope.AllowMissing {
		return fail.PartsNotPlaced("the test copy of "+r.Address, occupied)
	}
	return nil
}
