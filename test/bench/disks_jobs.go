package main

import (
	"context"
	"path/filepath"
)

// The jobs on modelled disks.
const (
	resticFirst     = "restic, first copy"
	resticIncrement = "restic, increment"
	vaultFirst      = "vault, first copy"
	vaultIncrement  = "vault, increment"
	nasFirst        = "NAS, first copy"
	nasIncrement    = "NAS, increment"
	scrubJob        = "btrfs scrub"
	verifyJob       = "verify --deep"
	bothFirst       = "NAS and vault at once"
	twoVaultsFirst  = "two vaults at once"
	limitedFirst    = "two vaults, --bwlimit " + runLimit

	runLimit = "10M"

	withViewer = ", viewer"
)

// diskCase is a series of jobs on a fresh rig.
type diskCase struct {
	run       func(*diskRig, context.Context) error
	hasViewer bool
}

func diskCases() []diskCase {
	return []diskCase{
		{run: (*diskRig).copyWithRestic},
		{run: (*diskRig).copyToVault},
		{run: (*diskRig).copyToNAS},
		{run: (*diskRig).copyToBoth},
		{run: (*diskRig).copyToTwoVaults},
		{run: (*diskRig).copyWithLimit},
		{(*diskRig).copyToVault, true},
		{(*diskRig).copyToNAS, true},
		{(*diskRig).copyToBoth, true},
	}
}

func (r *diskRig) copyWithRestic(ctx context.Context) error {
	restic := func(args ...string) error {
		common := []string{"--repo", filepath.Join(r.usb.dir, "restic"), "--password-file", r.path("key"), "--cache-dir", r.path("cache")}
		return runTool(ctx, "restic", append(common, args...)...)
	}
	if err := restic("init"); err != nil {
		return err
	}
	backup := []string{"backup"}
	for _, share := range householdShares {
		backup = append(backup, filepath.Join(r.data.dir, share))
	}
	if err := r.measure(ctx, resticFirst, func() error { return restic(backup...) }); err != nil {
		return err
	}
	return r.increment(ctx, resticIncrement, func() error { return restic(backup...) })
}

func (r *diskRig) copyToVault(ctx context.Context) error {
	if err := r.measure(ctx, vaultFirst, func() error { return r.protect(ctx, "usb") }); err != nil {
		return err
	}
	return r.increment(ctx, vaultIncrement, func() error { return r.owner.run(ctx, "sync") })
}

func (r *diskRig) copyToNAS(ctx context.Context) error {
	if err := r.measure(ctx, nasFirst, func() error { return r.protect(ctx, r.holder.name) }); err != nil {
		return err
	}
	if !r.hasViewer {
		if err := r.measure(ctx, scrubJob, func() error { return runTool(ctx, "btrfs", "scrub", "start", "-B", r.backup.dir) }); err != nil {
			return err
		}
	}
	if err := r.measure(ctx, verifyJob, func() error { return r.verify(ctx) }); err != nil {
		return err
	}
	return r.increment(ctx, nasIncrement, func() error { return r.owner.run(ctx, "sync") })
}

func (r *diskRig) copyToBoth(ctx context.Context) error {
	return r.measure(ctx, bothFirst, func() error { return r.protect(ctx, r.holder.name, "usb") })
}

// copyToTwoVaults takes the most memory.
func (r *diskRig) copyToTwoVaults(ctx context.Context) error {
	if err := r.addSecondVault(ctx); err != nil {
		return err
	}
	return r.measure(ctx, twoVaultsFirst, func() error { return r.protect(ctx, "usb", "second") })
}

// copyWithLimit reads faster than it may write, so every run keeps its buffers full.
func (r *diskRig) copyWithLimit(ctx context.Context) error {
	if err := r.addSecondVault(ctx); err != nil {
		return err
	}
	return r.measure(ctx, limitedFirst, func() error { return r.protectWith(ctx, []string{"--bwlimit", runLimit}, "usb", "second") })
}

// addSecondVault borrows the disk of the second NAS.
func (r *diskRig) addSecondVault(ctx context.Context) error {
	return r.owner.run(ctx, "vault", "add", "second", filepath.Join(r.backup.dir, ownVault), "--key-file", r.path("second-key"))
}

// protect makes the first copies in some places. sync fails unless each place has every share.
func (r *diskRig) protect(ctx context.Context, places ...string) error {
	return r.protectWith(ctx, nil, places...)
}

func (r *diskRig) protectWith(ctx context.Context, flags []string, places ...string) error {
	for _, place := range places {
		if err := r.owner.run(ctx, append([]string{"protect", "--to", place, "--every", "1d", "--yes"}, flags...)...); err != nil {
			return err
		}
	}
	return r.owner.run(ctx, "sync")
}

func (r *diskRig) verify(ctx context.Context) error {
	for _, share := range householdShares {
		if err := r.holder.run(ctx, "verify", share+"@"+r.owner.name, "--deep"); err != nil {
			return err
		}
	}
	return nil
}

// increment adds a month of files, and measures their copy. It is too short to say anything about a viewer.
func (r *diskRig) increment(ctx context.Context, job string, work func() error) error {
	if r.hasViewer {
		return nil
	}
	if err := r.addMonth(ctx, r.data.dir, r.months); err != nil {
		return err
	}
	return r.measure(ctx, job, work)
}
