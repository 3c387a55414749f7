package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"btrmesh/btrfs"
	"btrmesh/test/support/daemon"
	"btrmesh/test/support/previewtest"
)

// The work of the memory benchmark. A pool allows fewer runs than there are vaults, so there are two.
const (
	busyVaults     = 4
	busyPhotos     = 12
	busyShareBytes = 512 << 20
)

// busyCost is one sample of the memory benchmark.
type busyCost struct {
	backups, grid time.Duration
	beforeGrid    int64 // peak bytes
	peakBytes     int64
}

// benchMemory measures the peak memory of a daemon that writes four vaults while it serves a grid of the costliest thumbnails.
// It fails above maxGridBytes.
func benchMemory(ctx context.Context, o options, stdout, _ io.Writer) (err error) {
	site, err := newWorkspace(o.dir, o.scale/2)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, site.close()) }()
	program, err := daemon.Build(ctx)
	if err != nil {
		return err
	}
	photos := grid{photo: previewtest.ProgressiveJPEG(photoWidth, photoHeight), count: busyPhotos}
	shareBytes := int(busyShareBytes * o.scale)
	out := &table{w: stdout}
	out.line("%d MiB to each of %d vaults, and %d progressive photos of %d by %d pixels", shareBytes>>20, busyVaults, busyPhotos,
		photoWidth, photoHeight)
	const format = "%-4v %15v %12v %20v %9v"
	out.line(format, "RUN", "BACKUP SECONDS", "GRID SECONDS", "MIB BEFORE THE GRID", "PEAK MIB")
	var peaks []int64
	for run := range o.runs {
		cost, err := sampleBusy(ctx, site, program, photos, shareBytes)
		if err != nil {
			return err
		}
		out.line(format, run+1, fmt.Sprintf("%.1f", cost.backups.Seconds()), fmt.Sprintf("%.1f", cost.grid.Seconds()),
			cost.beforeGrid>>20, cost.peakBytes>>20)
		peaks = append(peaks, cost.peakBytes)
	}
	if highest := slices.Max(peaks); highest > maxGridBytes {
		return fmt.Errorf("the daemon used %d MiB, and the limit is %d", highest>>20, maxGridBytes>>20)
	}
	return out.err
}

// busyRig is an appliance with two pools, and a disk for its vaults.
type busyRig struct {
	*appliance
	pools [2]*volume
	disk  *volume
}

func sampleBusy(ctx context.Context, site *workspace, program string, photos grid, shareBytes int) (cost busyCost, err error) {
	var undo teardown
	defer func() { err = errors.Join(err, undo.close()) }()
	var r busyRig
	if err := r.open(ctx, site, program, &undo); err != nil {
		return cost, err
	}
	if err := btrfs.CreateSubvolume(r.pools[0].root, numberedShare(0)); err != nil {
		return cost, err
	}
	page, err := photos.store(ctx, r.appliance, filepath.Join(r.disk.pool.Path(), "photos"))
	if err != nil {
		return cost, err
	}
	if err := r.addVaults(ctx, shareBytes); err != nil {
		return cost, err
	}
	session, err := r.logIn(ctx)
	if err != nil {
		return cost, err
	}
	if err := resetPeakMemory(r.pid()); err != nil {
		return cost, err
	}
	work, ctx := errgroup.WithContext(ctx)
	work.Go(func() error {
		began := time.Now()
		defer func() { cost.backups = time.Since(began) }()
		return r.backUp(ctx)
	})
	work.Go(func() (err error) {
		if err := r.awaitUploads(ctx, int64(shareBytes)/4); err != nil {
			return err
		}
		if cost.beforeGrid, err = peakMemory(r.pid()); err != nil {
			return err
		}
		began := time.Now()
		defer func() { cost.grid = time.Since(began) }()
		return photos.load(ctx, session, page)
	})
	if err := work.Wait(); err != nil {
		return cost, err
	}
	cost.peakBytes, err = peakMemory(r.pid())
	return cost, err
}

func (r *busyRig) open(ctx context.Context, site *workspace, program string, undo *teardown) (err error) {
	for _, v := range []**volume{&r.pools[0], &r.pools[1], &r.disk} {
		if *v, err = site.newVolume(""); err != nil {
			return err
		}
		undo.add((*v).close)
	}
	ns, err := newNetns(ctx, "-memory")
	if err != nil {
		return err
	}
	undo.add(func() error { return ns.close(ctx) })
	r.appliance, err = site.startApplianceAt(ctx, "nas", program, ns.loopbacks(1)[0], r.pools[0].pool.Path(), "second="+r.pools[1].pool.Path())
	if err != nil {
		return err
	}
	undo.add(r.stop)
	return nil
}

func busyVault(i int) string { return "vault" + strconv.Itoa(i) }

// busyShare returns the path of the share for a vault.
func (r *busyRig) busyShare(i int) string {
	pool := i % len(r.pools)
	return filepath.Join(r.pools[pool].pool.Path(), "data"+strconv.Itoa(pool))
}

// addVaults creates a share in each pool, and the empty vaults.
func (r *busyRig) addVaults(ctx context.Context, shareBytes int) error {
	if err := r.run(ctx, "policy", "edit", "all", "--exclude", "data*"); err != nil {
		return err
	}
	content := make([]byte, shareBytes)
	rand.Read(content)
	for i := range content { // compression takes further buffers
		content[i] &= 0x3f
	}
	for i, pool := range r.pools {
		if err := btrfs.CreateSubvolume(pool.root, filepath.Base(r.busyShare(i))); err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(r.busyShare(i), "file"), content, 0o600); err != nil {
			return err
		}
	}
	for i := range busyVaults {
		key := filepath.Join(r.config.Dir, busyVault(i)+".key")
		if err := r.run(ctx, "vault", "add", busyVault(i), filepath.Join(r.disk.pool.Path(), busyVault(i)), "--key-file", key); err != nil {
			return err
		}
	}
	return nil
}

// backUp makes the first copy to every vault, all at once.
func (r *busyRig) backUp(ctx context.Context) error {
	runs, ctx := errgroup.WithContext(ctx)
	for i := range busyVaults {
		runs.Go(func() error {
			task := "to-" + busyVault(i)
			if err := r.run(ctx, "task", "add", filepath.Base(r.busyShare(i)), "--name", task, "--to", busyVault(i), "--every", "24h"); err != nil {
				return err
			}
			return r.run(ctx, "task", "run", task, "--wait")
		})
	}
	return runs.Wait()
}

// awaitUploads waits until every vault has so many bytes of packs.
func (r *busyRig) awaitUploads(ctx context.Context, bytes int64) error {
	return pollEvery(ctx, 50*time.Millisecond, "all vaults are being written", func() (bool, error) {
		for i := range busyVaults {
			packs, err := filepath.Glob(filepath.Join(r.disk.pool.Path(), busyVault(i), "data", "*", "*"))
			if err != nil {
				return false, err
			}
			var stored int64
			for _, pack := range packs {
				if info, err := os.Stat(pack); err == nil { // a temporary file may have been renamed
					stored += info.Size()
				}
			}
			if stored < bytes {
				return false, nil
			}
		}
		return true, nil
	})
}
