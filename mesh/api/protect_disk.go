package api

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/support/stall"
	"btrmesh/internal/text/shell"
	"btrmesh/internal/text/step"
	"btrmesh/mesh/control"
	"btrmesh/mesh/pools"
	"btrmesh/state"
)

// vaultDirectory is where Protect puts a vault on a disk.
const vaultDirectory = "vault"

// diskTargets are the disks that a request names by their mount points.
type diskTargets struct {
	targets []state.PolicyTarget
	vaults  []control.AddVault // that are new or unconfirmed
	planned []string           // the pools of the new ones
}

// resolveDisks finds the pool or vault on each disk, or plans a vault for it.
func (a *API) resolveDisks(ctx context.Context, paths []string) (diskTargets, error) {
	var found diskTargets
	var seen []string
	for _, given := range paths {
		path, err := a.mountPoint(given)
		if err != nil {
			return diskTargets{}, err
		}
		if slices.Contains(seen, path) {
			return diskTargets{}, control.Usage("the disk at %s is named twice.", path)
		}
		seen = append(seen, path)
		pool, err := a.placeOnDisk(ctx, path)
		if err != nil {
			return diskTargets{}, err
		}
		if pool == "" {
			name := a.freeVaultName(filepath.Base(path), found.planned)
			pool = model.VaultPool(name)
			found.planned = append(found.planned, pool)
			found.vaults = append(found.vaults, control.AddVault{Name: name, Location: filepath.Join(path, vaultDirectory)})
		} else if v, notVault := a.svc.Vaults.OfPool(pool); notVault == nil && !v.State().IsConfirmed() {
			found.vaults = append(found.vaults, control.AddVault{Name: v.Name(), Location: string(v.State().Location)})
		}
		found.targets = append(found.targets, state.PolicyTarget{Appliance: a.Me, Pool: pool})
	}
	return found, nil
}

// mountPoint returns a path as the mount table has it. It makes an automount point mount its disk.
func (a *API) mountPoint(given string) (string, error) {
	path, isDone := stall.Try(a.Engine.Pools.Mounts.At(given), func() string {
		_, _ = os.Stat(given + "/.") // placeOnDisk reports a disk that is missing
		resolved, err := filepath.EvalSymlinks(given)
		if err != nil {
			return filepath.Clean(given)
		}
		return resolved
	})
	if !isDone {
		return "", control.Errorf(control.CodePoolAbsent, "the file system at %s does not answer.", given)
	}
	return path, nil
}

// placeOnDisk returns the pool that is mounted at path, or that of a vault there. It returns "" for a disk that needs a vault.
func (a *API) placeOnDisk(ctx context.Context, path string) (string, error) {
	a.Engine.Pools.Decide()
	a.svc.VaultJobs.ProbeDirectories(ctx)
	disks, err := a.Engine.Pools.Disks()
	if err != nil {
		return "", err
	}
	var disk btrfs.FileSystem
	if i := slices.IndexFunc(disks, func(d btrfs.FileSystem) bool { return d.Path == path }); i >= 0 {
		disk = disks[i]
	}
	if disk.IsSystem {
		return "", control.Errorf(control.CodeBadDestination, "%s is on the system's own disk. Name the mount point of another one.", path)
	}
	for _, v := range a.Engine.Pools.Places() {
		if v.IsVault() && v.IsOpen() && (v.Path == path || v.Path == filepath.Join(path, vaultDirectory)) {
			return v.Name, nil
		}
	}
	for _, v := range a.Engine.Pools.Last() {
		if v.Path == path && !v.There.UUID.IsZero() {
			return v.Name, a.checkTargetPool(v)
		}
	}
	switch disk.Type {
	case "":
		return "", a.withDestinations(ctx, control.Errorf(control.CodePoolAbsent, "no disk is mounted at %s. Nothing was changed.", path).
			Fact("mount the disk, and name its mount point"))
	case "btrfs":
		return "", control.Errorf(control.CodePoolNotFound, "the btrfs at %s is not a pool.", path).
			Fact("if the configuration lists the pools, add it there").Hint("btrmesh pool list")
	}
	return "", nil
}

// checkTargetPool fails unless a mounted btrfs can take copies of the shares of other pools.
func (a *API) checkTargetPool(v pools.View) error {
	switch {
	case v.State == pools.LeftOut:
		return control.Errorf(control.CodePoolNotFound, "%s.", v.Problem)
	case !v.IsOpen():
		return &pools.Error{View: v}
	case len(a.Engine.Pools.List()) == 1:
		return control.Errorf(control.CodeBadDestination, "%s has the shares themselves. Name the mount point of another disk.", v.Path)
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
	taken := append(NamesOf(a.Peers.Others()), a.Name())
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
		if err != nil && control.AsError(err).Code == control.CodeKeyNeeded {
			return nil, control.Errorf(control.CodeKeyNeeded, "%s holds a vault that this appliance does not know. Nothing was changed.", req.Location).
				Hint(step.RecoverFrom(req.Location).Intro("to get its shares back").String()).
				Hint(shell.Command("to write to it: sudo btrmesh vault add %s %s", req.Name, req.Location))
		}
		if err != nil {
			return nil, err
		}
		change.Plan = nil // that of the policy covers it
		changes = append(changes, change)
	}
	return changes, nil
}
