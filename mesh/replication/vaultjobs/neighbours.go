package vaultjobs

import (
	"context"
	"errors"
	"path/filepath"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/files/ondisk"
	"btrmesh/internal/seq"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/state"
)

// Neighbours returns the other vaults on the disk of a location: those beside it, and those at the top of the disk.
// The error may accompany some.
func (svc *Service) Neighbours(ctx context.Context, at vaultpool.Location) (others []ondisk.Vault, err error) {
	disk := mountUnder(svc.mounted(), at)
	if disk.Path == "" || disk.IsSystem || disk.Path == string(at) {
		return nil, nil
	}
	for _, dir := range slices.Compact([]string{disk.Path, filepath.Dir(string(at))}) {
		found, inspectErr := svc.Inspect(ctx, dir)
		others = append(others, found.Vaults...)
		err = errors.Join(err, inspectErr)
	}
	return slices.DeleteFunc(others, func(v ondisk.Vault) bool { return v.Dir == string(at) }), err
}

// LeftBehind returns the directories of the foreign vaults that seem to have given way to one of this appliance on their
// disk. They are from an appliance of this name, or are anonymous and have rested since. It reads each disk once.
func (svc *Service) LeftBehind(ctx context.Context) (dirs []string) {
	for _, own := range svc.Vaults.All() {
		stored := own.State()
		if !stored.Location.IsDirectory() || !own.View().IsOpen() {
			continue
		}
		disk := localDiskUnder(svc.mounted(), stored.Location)
		if disk.Path == "" {
			continue
		}
		for _, v := range svc.InspectOnce(ctx, disk).Vaults {
			if !v.IsForeign() || v.Dir == string(stored.Location) {
				continue
			}
			hasSameName := v.RelationTo(ondisk.Installation{Name: svc.Name()}) == ondisk.SameName
			hasRested := v.IsAnonymous() && v.Exterior.WrittenAt.Before(stored.CreatedAt)
			if hasSameName || hasRested {
				dirs = append(dirs, v.Dir)
			}
		}
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}

// Doubled returns a vault that this appliance has taken over and another one on the same disk, if a policy copies to the
// other one and both get the same shares. tasks may lack those that the policy has yet to create.
func (svc *Service) Doubled(p state.Policy, tasks []state.Task) (recovered, other *vaultpool.Vault, found bool) {
	open := seq.Filter(svc.Vaults.All(), func(v *vaultpool.Vault) bool { return v.View().IsOpen() })
	if p.Disabled || len(open) < 2 {
		return nil, nil, false
	}
	isTarget := func(v *vaultpool.Vault) bool {
		return slices.Contains(p.Targets, state.PolicyTarget{Appliance: svc.Me, Pool: v.PoolName()})
	}
	mounted := svc.mounted()
	for _, recovered := range open {
		at := recovered.State().Location
		disk := localDiskUnder(mounted, at)
		isTakenOver := recovered.State().Epoch > 1
		if !isTakenOver || disk.Path == "" {
			continue
		}
		for _, other := range seq.Filter(open, isTarget) {
			beside := other.State().Location
			isNeighbour := beside != at && localDiskUnder(mounted, beside) == disk
			if isNeighbour && (isTarget(recovered) || svc.haveCommonShare(recovered, other, tasks)) {
				return recovered, other, true
			}
		}
	}
	return nil, nil, false
}

// haveCommonShare reports whether enabled tasks copy one share to both vaults.
func (svc *Service) haveCommonShare(v, w *vaultpool.Vault, tasks []state.Task) bool {
	inFirst := map[btrfs.UUID]bool{}
	for _, t := range tasks {
		if t.Enabled && svc.writesTo(t, v) {
			inFirst[t.ShareUUID] = true
		}
	}
	return slices.ContainsFunc(tasks, func(t state.Task) bool { return t.Enabled && svc.writesTo(t, w) && inFirst[t.ShareUUID] })
}
