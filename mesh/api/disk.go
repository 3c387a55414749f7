package api

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/files/ondisk"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/stall"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/state"
)

// namedDisk is a path that the owner has given as the mount point of a disk, with the places of this appliance there.
type namedDisk struct {
	path     string           // as the mount table has it
	mount    btrfs.FileSystem // zero if nothing is mounted there
	contents ondisk.Contents
	pool     pools.View // zero unless a btrfs is mounted there

	vault    *vaultpool.Vault // nil if the disk has none of this appliance
	vaultDir string
	isCopy   bool // vaultDir is only a copy of the vault's directory
}

// inspectDisk finds out what is at a path now. A vault whose disk has a new mount point moves there.
func (a *API) inspectDisk(ctx context.Context, given string) (namedDisk, error) {
	path, err := a.mountPoint(given)
	if err != nil {
		return namedDisk{}, err
	}
	a.Engine.Pools.Decide()
	a.svc.VaultJobs.ProbeDirectories(ctx)
	mounted, err := a.Engine.Pools.Disks()
	if err != nil {
		return namedDisk{}, err
	}
	disk := namedDisk{path: path}
	if i := slices.IndexFunc(mounted, func(d btrfs.FileSystem) bool { return d.Path == path }); i >= 0 {
		disk.mount = mounted[i]
	}
	for _, v := range a.Engine.Pools.Last() {
		if v.Path == path && !v.There.UUID.IsZero() {
			disk.pool = v
		}
	}
	if disk.contents, err = a.DiskContents(ctx, path); err != nil {
		return namedDisk{}, err
	}
	candidates, err := a.targetsFirst(seq.Filter(disk.contents.Vaults, disk.standsFor))
	if err != nil {
		return namedDisk{}, err
	}
	for _, found := range candidates {
		if disk.vault = a.svc.Vaults.Identify(found); disk.vault != nil {
			disk.vaultDir = found.Dir
			disk.isCopy = !disk.vault.Is(found) && found.Dir != string(disk.vault.State().Location)
			break
		}
	}
	return disk, nil
}

// targetsFirst moves the vaults that a policy copies to before the others, which may only keep an earlier history.
func (a *API) targetsFirst(vaults []ondisk.Vault) ([]ondisk.Vault, error) {
	policies, err := state.Read(a.Store, (*state.Tx).Policies)
	if err != nil {
		return nil, fmt.Errorf("read policies: %w", err)
	}
	isTarget := func(found ondisk.Vault) bool {
		v := a.svc.Vaults.Identify(found)
		return v != nil && slices.ContainsFunc(policies, func(p state.Policy) bool {
			return !p.Disabled && slices.Contains(p.Targets, state.PolicyTarget{Appliance: a.Me, Pool: v.PoolName()})
		})
	}
	slices.SortStableFunc(vaults, func(v, w ondisk.Vault) int { return seq.TrueFirst(isTarget(v), isTarget(w)) })
	return vaults, nil
}

// standsFor reports whether the path of d is a way to name a vault. A pool, or a directory that is no mount point,
// stands only for the usual one.
func (d namedDisk) standsFor(v ondisk.Vault) bool {
	isPlainDisk := d.mount.Type != "" && d.mount.Type != "btrfs"
	return isPlainDisk || v.Dir == d.path || v.Dir == filepath.Join(d.path, ondisk.VaultDirectory)
}

// foreignVaults returns the vaults on d that no key of this appliance opens.
func (d namedDisk) foreignVaults() []ondisk.Vault {
	return seq.Filter(d.contents.Vaults, ondisk.Vault.IsForeign)
}

// mountPoint returns a path as the mount table has it. It makes an automount point mount its disk.
func (a *API) mountPoint(given string) (string, error) {
	path, isDone := stall.Try(a.Engine.Pools.Mounts.At(given), func() string {
		_, _ = os.Stat(given + "/.") // the caller reports a disk that is missing
		resolved, err := filepath.EvalSymlinks(given)
		if err != nil {
			return filepath.Clean(given)
		}
		return resolved
	})
	if !isDone {
		return "", errSilentDisk(given)
	}
	return path, nil
}

func errSilentDisk(path string) error {
	return problem.Errorf(problem.CodePoolAbsent, "the file system at %s does not answer.", path)
}

// DiskContents says what a directory holds. Any other location holds nothing.
func (a *API) DiskContents(ctx context.Context, location string) (ondisk.Contents, error) {
	if !filepath.IsAbs(location) {
		return ondisk.Contents{}, nil
	}
	found, err := a.svc.VaultJobs.Inspect(ctx, location)
	switch {
	case errors.Is(err, stall.ErrSilent):
		return ondisk.Contents{}, errSilentDisk(location)
	case err != nil:
		return ondisk.Contents{}, problem.Errorf(problem.CodePoolAbsent, "%s cannot be read: %.300s.", location, err)
	}
	return found, nil
}

// vaultToRead returns the vault at a location, which may be the mount point of its disk. If there is none, it returns the
// location, so that opening it gives the reason.
func (a *API) vaultToRead(ctx context.Context, at vaultpool.Location) (vaultpool.Location, error) {
	found, err := a.DiskContents(ctx, string(at))
	switch {
	case err != nil:
		return "", err
	case len(found.Vaults) == 0:
		return at, nil
	case len(found.Vaults) == 1:
		return vaultpool.Location(found.Vaults[0].Dir), nil
	}
	e := problem.Errorf(problem.CodeVaultNotFound, "%s holds several vaults. Name the one on the recovery sheet.", at)
	for _, dir := range found.Dirs() {
		e = e.Hint(step.RecoverFrom(dir))
	}
	return "", e
}
