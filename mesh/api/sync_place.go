package api

import (
	"context"
	"path/filepath"
	"slices"
	"strings"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/placement"
	"btrmesh/state"
)

// syncPlace selects the place to sync. The zero value selects all, and one without a pool all those of an appliance.
type syncPlace struct {
	state.PolicyTarget
	given string
}

func (p syncPlace) isAll() bool { return p.given == "" }

func (p syncPlace) has(to state.PolicyTarget) bool {
	return p.isAll() || (to.Appliance == p.Appliance && (p.Pool == "" || to.Pool == p.Pool))
}

func (p syncPlace) hasTask(t state.Task) bool {
	return p.has(state.PolicyTarget{Appliance: t.Target, Pool: t.TargetPool}) && (p.isAll() || !t.LocalOnly)
}

// lacks reports whether a share that is short of copies should have one in p, and has no task for it.
func (p syncPlace) lacks(g placement.Goal, policies []state.Policy) bool {
	isMeant := slices.ContainsFunc(policies, func(policy state.Policy) bool {
		return policy.Name == g.Policy && slices.ContainsFunc(policy.Targets, p.has)
	})
	isSent := slices.ContainsFunc(g.Tasks, func(t placement.Task) bool { return p.has(state.PolicyTarget{Appliance: t.Target, Pool: t.TargetPool}) })
	return p.isAll() || (isMeant && !isSent)
}

// findSyncPlace resolves control.SyncShares.To.
func (a *API) findSyncPlace(ctx context.Context, given string) (syncPlace, error) {
	local := func(pool string) syncPlace { return syncPlace{state.PolicyTarget{Appliance: a.Me, Pool: pool}, given} }
	if given == "" {
		return syncPlace{}, nil
	}
	if filepath.IsAbs(given) {
		pool, err := a.placeAt(ctx, given)
		return local(pool), err
	}
	appliance, pool := a.splitTarget(given)
	peer, notFound := a.resolvePeer(appliance)
	if notFound == nil {
		return syncPlace{state.PolicyTarget{Appliance: peer.ID, Pool: pool}, given}, nil
	}
	all, err := state.Read(a.Store, (*state.Tx).Tasks)
	if err != nil {
		return syncPlace{}, err
	}
	if _, isListed := a.Engine.Pools.Named(given); isListed || slices.ContainsFunc(all, local(given).hasTask) { // an unplugged disk is not listed
		return local(given), nil
	}
	return syncPlace{}, notFound
}

// placeAt returns the pool, or the pool of this appliance's vault, on the disk that is mounted at a path.
func (a *API) placeAt(ctx context.Context, path string) (string, error) {
	disk, err := a.inspectDisk(ctx, path)
	switch {
	case err != nil:
		return "", err
	case disk.vault != nil && !disk.isCopy:
		return disk.vault.PoolName(), nil
	case disk.pool.Name != "":
		return disk.pool.Name, nil
	case disk.mount.Type == "":
		return "", errNoDisk(disk.path)
	}
	return "", errNothingSent(disk.path)
}

func errNothingSent(place string) error {
	return problem.Errorf(problem.CodeTaskNotFound, "no enabled task sends copies to %s.", phrase.PlaceAt(place)).
		Hint(hint.TaskList).Hint(hint.Protect.With("--to", place).Intro("to start"))
}

// failAway fails the copies whose place is away. The owner has asked for that very place.
func (a *API) failAway(copies []control.SyncCopy) {
	for i, c := range copies {
		switch {
		case c.Result != control.ResultAway:
		case strings.HasPrefix(c.Place, a.Name()+":"):
			copies[i].Error = problem.Errorf(problem.CodePoolAbsent, "the disk is not mounted.").
				Hint(hint.Say("plug it in and mount it, then repeat the command"))
		default:
			copies[i].Error = problem.Errorf(problem.CodePoolAbsent, "its appliance is off, or the disk is not mounted there.").
				Hint(hint.Say("bring it back, then repeat the command"))
		}
	}
}

// sharesOf returns the assessments of the shares that some tasks copy.
func sharesOf(tasks []state.Task, assessed []health.Protection) []health.Protection {
	return seq.Filter(assessed, func(p health.Protection) bool {
		return slices.ContainsFunc(tasks, func(t state.Task) bool { return t.ShareUUID == p.Share.Subvolume })
	})
}

// awaitIdle waits until the local places of some tasks have had their checks and are no longer in use. It returns those
// that are disks.
func (a *API) awaitIdle(ctx context.Context, tasks []state.Task) (disks []string, err error) {
	for _, view := range a.Engine.Pools.Places() {
		if !slices.ContainsFunc(tasks, func(t state.Task) bool { return t.Target == a.Me && t.TargetPool == view.Name }) {
			continue
		}
		if v, notVault := a.svc.Vaults.OfPool(view.Name); notVault == nil {
			if err := a.svc.VaultJobs.Settle(ctx, v); err != nil {
				return nil, err
			}
		}
		err := operation.Poll(ctx, a.Runs.Turned, func() (bool, error) {
			if now, _ := a.Engine.Pools.Place(view.Name); now.IsSilent() {
				return false, &pools.Error{View: now}
			}
			return !a.Engine.Pools.IsBusy(ctx, view), nil
		})
		if err != nil {
			return nil, err
		}
		if filepath.IsAbs(view.Path) {
			disks = append(disks, a.Name()+":"+view.Name)
		}
	}
	return disks, nil
}
