package main

import (
	"context"
	"errors"
	"os"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"btrmesh/btrfs"
	"btrmesh/test/support/daemon"
)

// copiedVault is the repository that a recovery takes over.
const copiedVault = "copy"

// recoverWith measures a recovery on a new appliance, and compares the result with the source.
func (r *vaultRig) recoverWith(ctx context.Context, work func(context.Context, *appliance) error) (cost vaultCost, err error) {
	copied := r.path("served/" + copiedVault)
	if err := runTool(ctx, "cp", "--archive", "--link", r.path("served/"+ownVault), copied); err != nil {
		return vaultCost{}, err
	}
	err = r.withAppliance(ctx, "successor", "127.0.0.3", func(a *appliance, pool *volume) (err error) {
		cost, err = r.server.measure(func() error { return errors.Join(work(ctx, a), pool.pool.SyncFS()) })
		if err != nil {
			return err
		}
		if cost.memory, err = peakMemory(a.pid()); err != nil {
			return err
		}
		return compareFiles(ctx, r.owner.pool, a.pool)
	})
	return cost, errors.Join(err, os.RemoveAll(copied))
}

func (r *vaultRig) runRecover(ctx context.Context, a *appliance) error {
	return a.run(ctx, "recover", "--from", vaultLocation(copiedVault), "--key-file", r.path("key"), "--yes")
}

func (r *vaultRig) recoverAll(ctx context.Context) (vaultCost, error) {
	return r.recoverWith(ctx, r.runRecover)
}

// recoverWithKill kills the daemon when it has downloaded two thirds of size bytes, and repeats the command.
func (r *vaultRig) recoverWithKill(ctx context.Context, size int64) (vaultCost, error) {
	cost, err := r.recoverWith(ctx, func(ctx context.Context, a *appliance) error {
		var first errgroup.Group
		first.Go(func() error { return r.runRecover(ctx, a) })
		err := waitFor(ctx, 10*time.Minute, "two thirds have arrived", func() (bool, error) { return r.server.downloaded.Load() > size*2/3, nil })
		a.process.Stop(syscall.SIGKILL)
		if first.Wait() == nil || err != nil {
			return errors.Join(errors.New("the recovery was not interrupted"), err)
		}
		restarted, err := daemon.Start(ctx, a.config)
		if err != nil {
			return err
		}
		a.process = restarted
		return r.runRecover(ctx, a)
	})
	cost.needed = size
	return cost, err
}

// restoreWithRestic restores the newest snapshot of the vault with an empty cache, as on a new machine.
func (r *vaultRig) restoreWithRestic(ctx context.Context) (cost vaultCost, err error) {
	target, err := r.newVolume("")
	if err != nil {
		return vaultCost{}, err
	}
	defer func() { err = errors.Join(err, target.close(), os.RemoveAll(r.path("cache"))) }()
	cost, err = r.server.measure(func() error {
		_, err := r.restic(ctx, ownVault, "restore", "latest", "--target", target.pool.Path())
		return errors.Join(err, target.pool.SyncFS())
	})
	if err != nil {
		return vaultCost{}, err
	}
	return cost, compareFiles(ctx, r.owner.pool, target.pool.Path())
}

func compareFiles(ctx context.Context, want, got string) error {
	return runTool(ctx, "diff", "--recursive", "--brief", "--exclude", btrfs.DirName, want, got)
}
