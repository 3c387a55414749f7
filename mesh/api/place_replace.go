package api

import (
	"context"
	"path/filepath"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/problem"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/core/control"
)

// ReplacePlace sends the copies of a disk or vault, given as APPLIANCE:POOL, to another place instead. successor has the
// same form, or is a mount point. In the result, OtherTasks lists the tasks that still send to the old place.
func (a *API) ReplacePlace(ctx context.Context, old, successor string, dry control.Dry) (control.Protected, error) {
	resolved, disks, err := a.protectRequest(ctx, control.Protect{To: []string{successor}, Dry: dry})
	if err != nil {
		return control.Protected{}, err
	}
	swap := policy.Swap{Old: a.poolPlace(old), New: resolved.Targets[0], PlannedPools: disks.planned}
	swap.IsToDisk = filepath.IsAbs(successor) || (swap.New.Appliance == a.Me && !model.IsVault(swap.New.Pool))
	if swap.New.Pool == "" || swap.New == swap.Old {
		return control.Protected{}, problem.Usage("choose another disk, vault or pool.")
	}
	swapped, err := a.svc.Policies.ReplacePlace(ctx, swap, true) // a request that is refused must leave no vault behind
	if err != nil {
		return control.Protected{}, err
	}
	if _, err := a.addVaults(ctx, disks.moves, dry); err != nil {
		return control.Protected{}, err
	}
	vaults, err := a.addVaults(ctx, disks.vaults, dry)
	if err != nil {
		return control.Protected{}, err
	}
	if !dry.DryRun {
		swap.PlannedPools = nil
		if swapped, err = a.svc.Policies.ReplacePlace(ctx, swap, false); err != nil {
			return control.Protected{}, err
		}
	}
	return control.Protected{
		Placed: a.showPlaced(swapped.Placed),
		Vaults: vaults, OtherTasks: swapped.OtherTasks, OtherCopies: disks.others,
	}, nil
}
