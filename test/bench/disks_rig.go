package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"
)

// diskRig is a NAS with a household's data disk and a USB disk with a vault, and a second NAS. All disks are modelled.
type diskRig struct {
	*workspace
	household
	data, usb, backup spinningDisk
	owner, holder     *appliance

	hasViewer bool // a client watches the film during each job
	record    func(job string, cost diskCost)
}

// diskCost is one sample of a job.
type diskCost struct {
	took       time.Duration
	seeks      int64 // of the busiest disk
	peakMemory int64 // bytes of the larger daemon
	viewing
}

// withDiskRig sets a rig up from the image of a data disk, calls use, and removes the rig again.
func withDiskRig(ctx context.Context, r diskRig, image, program string, use func(*diskRig, context.Context) error) (err error) {
	if r.workspace, err = newWorkspace(filepath.Dir(image), 1); err != nil {
		return err
	}
	undo := teardown{r.close}
	defer func() { err = errors.Join(err, undo.close()) }()
	if err := r.mountDisks(ctx, image, &undo); err != nil {
		return err
	}
	if err := r.startAppliances(ctx, program, &undo); err != nil {
		return err
	}
	return use(&r, ctx)
}

func (r *diskRig) path(name string) string { return filepath.Join(r.dir, name) }
func (r *diskRig) disks() []spinningDisk   { return []spinningDisk{r.data, r.usb, r.backup} }

func (r *diskRig) mountDisks(ctx context.Context, image string, undo *teardown) (err error) {
	if err := runTool(ctx, "cp", "--sparse=always", image, r.path("data")); err != nil {
		return err
	}
	if err := formatImage(ctx, r.path("usb"), "mkfs.ext4", "-E", "lazy_itable_init=0,lazy_journal_init=0"); err != nil {
		return err
	}
	if err := formatImage(ctx, r.path("backup"), "mkfs.btrfs"); err != nil {
		return err
	}
	if r.data, err = mountSpinning(ctx, r.path("data"), undo); err != nil {
		return err
	}
	if r.usb, err = mountSpinning(ctx, r.path("usb"), undo); err != nil {
		return err
	}
	r.backup, err = mountSpinning(ctx, r.path("backup"), undo)
	return err
}

func (r *diskRig) startAppliances(ctx context.Context, program string, undo *teardown) error {
	ns, err := newNetns(ctx, "")
	if err != nil {
		return err
	}
	undo.add(func() error { return ns.close(ctx) })
	if r.owner, err = r.startApplianceAt(ctx, "nas-a", program, endpoint{ns, "127.0.0.2"}, r.data.dir); err != nil {
		return err
	}
	undo.add(r.owner.stop)
	if r.holder, err = r.startApplianceAt(ctx, "nas-b", program, endpoint{ns, "127.0.0.3"}, r.backup.dir); err != nil {
		return err
	}
	undo.add(r.holder.stop)
	if err := r.holder.join(ctx, r.owner); err != nil {
		return err
	}
	return r.owner.run(ctx, "vault", "add", "usb", filepath.Join(r.usb.dir, ownVault), "--key-file", r.path("key"))
}

// measure does some work with cold caches, until its results are on the disks.
func (r *diskRig) measure(ctx context.Context, job string, work func() error) error {
	if err := r.coolDown(ctx); err != nil {
		return err
	}
	var before []int64
	for _, disk := range r.disks() {
		before = append(before, disk.seekCount())
	}
	var cost diskCost
	watching, stop := context.WithCancel(ctx)
	var viewer errgroup.Group
	if r.hasViewer {
		job += withViewer
		viewer.Go(func() (err error) {
			cost.viewing, err = watch(watching, filepath.Join(r.data.dir, filmName))
			return err
		})
	}
	began := time.Now()
	err := errors.Join(work(), r.flush(ctx))
	cost.took = time.Since(began)
	stop()
	if err := errors.Join(err, viewer.Wait()); err != nil {
		return fmt.Errorf("%s: %w", job, err)
	}
	for i, disk := range r.disks() {
		cost.seeks = max(cost.seeks, disk.seekCount()-before[i])
	}
	for _, a := range []*appliance{r.owner, r.holder} {
		peak, err := peakMemory(a.pid())
		if err != nil {
			return err
		}
		cost.peakMemory = max(cost.peakMemory, peak)
	}
	r.record(job, cost)
	return nil
}

// coolDown drops the caches of the whole machine, and resets the daemons' memory peaks.
func (r *diskRig) coolDown(ctx context.Context) error {
	if err := r.flush(ctx); err != nil {
		return err
	}
	if err := dropCaches(); err != nil {
		return err
	}
	return errors.Join(resetPeakMemory(r.owner.pid()), resetPeakMemory(r.holder.pid()))
}

func (r *diskRig) flush(ctx context.Context) error {
	return runTool(ctx, "sync", "--file-system", r.data.dir, r.usb.dir, r.backup.dir)
}
