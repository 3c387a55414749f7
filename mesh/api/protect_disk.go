package api

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/files/ondisk"
	"btrmesh/internal/hint"
	"btrmesh/internal/machine/blockdev"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/shell"
	"btrmesh/internal/stall"
	"btrmesh/internal/step"
	"btrmesh/mesh/commands/roster"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/state"
)

// diskTargets are the disks that a request names by their mount points.
type diskTargets struct {
	targets []state.PolicyTarget
	vaults  []control.AddVault // that are new or unconfirmed
	moves   []control.AddVault // of missing vaults to their copies
	planned []string           // the pools of the new ones
	rooms   map[string]*int64  // the bytes that each of those can take; nil if unknown
	others  []phrase.Text      // see control.Protected.OtherCopies
}

// resolveDisks finds the pool or vault on each disk, or plans a vault for it.
func (a *API) resolveDisks(ctx context.Context, paths []string) (diskTargets, error) {
	found := diskTargets{rooms: map[string]*int64{}}
	var seen []string
	for _, given := range paths {
		disk, err := a.inspectDisk(ctx, given)
		if err != nil {
			return diskTargets{}, err
		}
		if slices.Contains(seen, disk.path) {
			return diskTargets{}, problem.Usage("the disk at %s is named twice.", disk.path)
		}
		seen = append(seen, disk.path)
		fresh := control.AddVault{Name: a.freeVaultName(filepath.Base(disk.path), found.planned), Location: a.freeVaultDirectory(disk)}
		if err := a.checkNoEarlierVault(ctx, disk, fresh); err != nil {
			return diskTargets{}, err
		}
		pool, vault, err := a.targetOn(ctx, disk)
		if err != nil {
			return diskTargets{}, err
		}
		if pool == "" {
			vault = fresh
			pool = model.VaultPool(vault.Name)
			found.planned = append(found.planned, pool)
			found.rooms[pool] = a.roomForVault(ctx, disk.path)
		}
		switch {
		case disk.isCopy:
			found.moves = append(found.moves, vault)
			found.others = append(found.others,
				phrase.Sprintf("%s is a copy of vault %s, which continues there, and counts once it has been checked", vault.Location, vault.Name))
		case vault.Name != "":
			found.vaults = append(found.vaults, vault)
		}
		found.targets = append(found.targets, state.PolicyTarget{Appliance: a.Me, Pool: pool})
		found.others = append(found.others, a.otherCopies(ctx, disk)...)
	}
	return found, nil
}

// roomForVault returns the bytes that a new vault on a disk can take, or nil if the disk does not tell.
func (a *API) roomForVault(ctx context.Context, path string) *int64 {
	room, err := stall.Do(ctx, a.Engine.Pools.Mounts.At(path), func() (*int64, error) { return vaultpool.FreeForDataAt(path) })
	if err != nil {
		a.Log.Warn("space not measured", "path", path, "err", err)
	}
	return room
}

// targetOn returns the pool or the vault's pool on a disk, or "" if the disk needs a vault. add is zero unless that
// vault must be added again, for its sheet or because only a copy of it is here.
func (a *API) targetOn(ctx context.Context, disk namedDisk) (pool string, add control.AddVault, err error) {
	if disk.mount.IsSystem {
		return "", add, problem.Errorf(problem.CodeBadDestination, "%s is on the system's own disk. Name the mount point of another one.", disk.path)
	}
	switch v := disk.vault; {
	case v != nil && disk.isCopy && !v.IsMissing():
		return "", add, problem.Errorf(problem.CodeVaultExists, "%s is a copy of vault %s, which is in use at %s. Nothing was changed.",
			disk.vaultDir, v.Name(), v.State().Location).
			Hint(hint.VaultAdd.For(v.Name(), disk.vaultDir).Intro("to use the copy instead"))
	case v != nil && disk.isCopy:
		return v.PoolName(), control.AddVault{Name: v.Name(), Location: disk.vaultDir}, nil
	case v != nil && !v.View().IsOpen():
		return "", add, &pools.Error{View: v.View()}
	case v != nil && !v.State().IsConfirmed():
		return v.PoolName(), control.AddVault{Name: v.Name(), Location: string(v.State().Location)}, nil
	case v != nil:
		return v.PoolName(), add, nil
	case disk.pool.Path != "" || disk.mount.Type == "btrfs":
		pool, err = a.poolOn(ctx, disk)
		return pool, add, err
	case disk.mount.Type == "":
		return "", add, a.withDestinations(ctx, errNoDisk(disk.path))
	}
	return "", add, nil
}

// poolOn returns the pool on a btrfs disk if readable copies there expose nothing new, and "" if the disk needs a vault.
func (a *API) poolOn(ctx context.Context, disk namedDisk) (string, error) {
	hasReplicas, err := a.hasReplicas(ctx, disk)
	if err != nil {
		return "", err
	}
	isPool := disk.pool.Path != "" && disk.pool.State != pools.LeftOut
	switch {
	case isPool && (hasReplicas || blockdev.IsEncrypted(disk.pool.There.UUID.String())):
		return disk.pool.Name, a.checkTargetPool(disk.pool)
	case isPool:
		return "", a.checkTargetPool(disk.pool)
	case hasReplicas && disk.pool.Path != "":
		return "", a.checkTargetPool(disk.pool)
	case hasReplicas || a.isPartOfPool(disk):
		return "", problem.Errorf(problem.CodePoolNotFound, "the btrfs at %s is not a pool.", disk.path).
			Fact("if the configuration lists the pools, add it there").Hint(hint.PoolList)
	}
	return "", nil
}

// hasReplicas reports whether a btrfs disk has readable copies, or a task of this appliance is about to make some.
func (a *API) hasReplicas(ctx context.Context, disk namedDisk) (bool, error) {
	tasks, err := state.Read(a.Store, (*state.Tx).Tasks)
	if err != nil {
		return false, fmt.Errorf("read tasks: %w", err)
	}
	sendsThere := func(t state.Task) bool { return t.Enabled && t.Target == a.Me && t.TargetPool == disk.pool.Name }
	if slices.ContainsFunc(tasks, sendsThere) {
		return true, nil
	}
	if disk.pool.IsOpen() {
		pool, leave, err := a.Engine.Pools.Look(ctx, disk.pool)
		if err != nil {
			return false, err
		}
		defer leave()
		replicas, err := pool.Replicas.Replicas(ctx)
		return len(replicas) > 0, err
	}
	if disk.contents.Pool == nil {
		return false, nil
	}
	owners, err := stall.Do(ctx, a.Engine.Pools.Mounts.At(disk.path), func() ([]ondisk.Owner, error) { return disk.contents.Pool.Owners(ctx) })
	if err != nil {
		return false, fmt.Errorf("list the copies at %s: %w", disk.path, err)
	}
	return slices.ContainsFunc(owners, func(o ondisk.Owner) bool { return len(o.Shares) > 0 }), nil
}

// isPartOfPool reports whether a mount shows a pool that has another path, or a part of a file system without its top.
func (a *API) isPartOfPool(disk namedDisk) bool {
	mount := btrfs.MountAt(disk.path)
	return !mount.Top || slices.ContainsFunc(a.Engine.Pools.List(), func(v pools.View) bool { return v.UUID == mount.UUID })
}

func errNoDisk(path string) *problem.Error {
	return problem.Errorf(problem.CodePoolAbsent, "no disk is mounted at %s. Nothing was changed.", path).
		Fact("mount the disk, and name its mount point")
}

// freeVaultDirectory returns the directory for a new vault on a disk. If another appliance has the usual one, its name
// includes that of this appliance.
func (a *API) freeVaultDirectory(disk namedDisk) string {
	taken := ondisk.Contents{Vaults: disk.foreignVaults()}.Dirs()
	usual := filepath.Join(disk.path, ondisk.VaultDirectory)
	if !slices.Contains(taken, usual) {
		return usual
	}
	named := filepath.Join(disk.path, ondisk.DirectoryFor(a.Name()))
	dir := named
	for n := 2; slices.Contains(taken, dir); n++ {
		dir = fmt.Sprintf("%s-%d", named, n)
	}
	return dir
}

// otherCopies says whose copies a disk has besides those of this appliance.
func (a *API) otherCopies(ctx context.Context, disk namedDisk) (sentences []phrase.Text) {
	for _, v := range disk.foreignVaults() {
		sentences = append(sentences, phrase.Sprintf("%s holds a vault that this appliance does not know, which stays as it is; %s",
			v.Dir, step.RecoverFrom(v.Dir).Intro("to get its shares back").Clause("a recovery from it returns its shares")))
	}
	if disk.contents.Pool == nil {
		return sentences
	}
	owners, err := stall.Do(ctx, a.Engine.Pools.Mounts.At(disk.path), func() ([]ondisk.Owner, error) { return disk.contents.Pool.Owners(ctx) })
	if err != nil {
		return append(sentences, phrase.Sprintf("the copies that %s has already were not listed: %v", disk.path, err))
	}
	for _, o := range seq.Filter(owners, func(o ondisk.Owner) bool { return o.ID != a.Me && len(o.Shares) > 0 }) {
		text := phrase.Sprintf("%s also has copies of %s from %s (%s), which stay",
			disk.path, shell.Plain(btrfs.Some(o.Shares)), shell.Plain(o.Name), o.ID.Short())
		if !a.Members.Has(o.ID) {
			text += step.RecoverFrom(disk.path).After("; if that appliance is lost: ")
		}
		sentences = append(sentences, text)
	}
	return sentences
}

// checkTargetPool fails unless a mounted btrfs can take copies of the shares of other pools.
func (a *API) checkTargetPool(v pools.View) error {
	switch {
	case v.State == pools.LeftOut:
		return problem.Errorf(problem.CodePoolNotFound, "%s.", v.Problem)
	case !v.IsOpen():
		return &pools.Error{View: v}
	case len(a.Engine.Pools.List()) == 1:
		return problem.Errorf(problem.CodeBadDestination, "%s has the shares themselves. Name the mount point of another disk.", v.Path)
	}
	return nil
}

var notInName = regexp.MustCompile(`[^a-z0-9]+`)

// freeVaultName derives the name of a vault from that of its mount point. planned lists further pools to avoid.
func (a *API) freeVaultName(directory string, planned []string) string {
	const maxLength = 20 // a longer one is a UUID rather than a name
	base := strings.Trim(notInName.ReplaceAllString(strings.ToLower(directory), "-"), "-")
	if len(base) > maxLength || certs.CheckName(base) != nil {
		base = "usb"
	}
	taken := append(roster.NamesOf(a.Peers.Others()), a.Name())
	for _, v := range a.svc.Vaults.All() {
		taken = append(taken, v.Name())
	}
	for _, broken := range a.svc.Vaults.Broken() {
		taken = append(taken, broken.Name)
	}
	name := base
	for n := 2; slices.Contains(taken, name) || slices.Contains(planned, model.VaultPool(name)); n++ {
		name = fmt.Sprintf("%s-%d", base, n)
	}
	return name
}

// addVaults adds the vaults of disks.
func (a *API) addVaults(ctx context.Context, vaults []control.AddVault, dry control.Dry) ([]control.VaultChange, error) {
	var changes []control.VaultChange
	for _, req := range vaults {
		req.Dry = dry
		change, err := a.AddVault(ctx, req)
		if err != nil {
			return nil, err
		}
		change.Plan = nil // that of the policy covers it
		changes = append(changes, change)
	}
	return changes, nil
}
