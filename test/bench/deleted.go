package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/test/internal/daemon"
)

// The sizes of the benchmark deleted. The scale applies only to the files.
const (
	deletedShares    = 10
	deletedFiles     = 30_000
	deletedSnapshots = 50
)

// deletedRig has shares that lose one file with each snapshot.
type deletedRig struct {
	rig
	deletions int // in each share
}

// benchDeleted compares the recent deletions of all shares with the view Deleted of one.
func benchDeleted(ctx context.Context, o options, stdout, _ io.Writer) (err error) {
	machine, err := describeMachine(ctx)
	if err != nil {
		return err
	}
	program, err := daemon.Build(ctx)
	if err != nil {
		return err
	}
	site, err := newWorkspace(cmp.Or(o.dir, os.TempDir()), o.scale)
	if err != nil {
		return err
	}
	r := &deletedRig{rig: rig{size: max(int(deletedFiles*o.scale), filesPerFolder)}}
	defer func() { err = errors.Join(err, r.close(ctx), site.close()) }()
	if err := r.open(ctx, site, program); err != nil {
		return err
	}
	if err := r.fill(ctx); err != nil {
		return err
	}
	t := &table{w: stdout}
	t.line("%s; %d shares of %d files with %d snapshots; medians of %d\n", machine, deletedShares, r.size, deletedSnapshots, o.runs)
	t.line("%-26s %12s %12s %6s", "SNAPSHOTS ON THE SOURCE", "ONE SHARE", "ALL SHARES", "RATIO")
	for _, kept := range []int{deletedSnapshots, 2} {
		if err := r.from.run(ctx, "protect", "--to", r.to.name, "--keep-source", strconv.Itoa(kept)); err != nil {
			return err
		}
		if err := r.from.run(ctx, "sync"); err != nil {
			return err
		}
		one, all, err := r.compare(ctx, o.runs)
		if err != nil {
			return err
		}
		t.line("%-26d %10.3f s %10.3f s %6.1f", kept, one.Seconds(), all.Seconds(), all.Seconds()/one.Seconds())
	}
	return t.err
}

func deletedShareName(i int) string { return fmt.Sprint("share", i) }

// fill creates the shares and their snapshots. One more deletion follows the last.
func (r *deletedRig) fill(ctx context.Context) error {
	for i := range deletedShares {
		if err := btrfs.CreateSubvolume(r.source.root, deletedShareName(i)); err != nil {
			return err
		}
		if err := (fileSet{count: r.size}).create(ctx, filepath.Join(r.from.pool, deletedShareName(i))); err != nil {
			return err
		}
	}
	keep := strconv.Itoa(deletedSnapshots)
	err := r.from.run(ctx, "protect", "--to", r.to.name, "--every", "24h", "--keep-source", keep, "--keep-target", strconv.Itoa(2*deletedSnapshots))
	if err != nil {
		return err
	}
	for range deletedSnapshots {
		if err := r.from.run(ctx, "sync"); err != nil {
			return err
		}
		r.deletions++
		for i := range deletedShares {
			if err := os.Remove(filepath.Join(r.from.pool, deletedShareName(i), r.lastDeleted().path())); err != nil {
				return err
			}
		}
	}
	return nil
}

// lastDeleted returns the latest of some files that are spread over the share.
func (r *deletedRig) lastDeleted() numberedFile {
	return numberedFile((r.deletions - 1) * r.size / deletedSnapshots)
}

// compare returns the median times of the two pages.
func (r *deletedRig) compare(ctx context.Context, runs int) (one, all time.Duration, _ error) {
	session, err := r.from.logIn(ctx)
	if err != nil {
		return 0, 0, err
	}
	var ofOne, ofAll []time.Duration
	for range runs {
		took, err := r.load(ctx, session, "/shares/"+poolName+":"+deletedShareName(0)+"?deleted=yes", 1)
		if err != nil {
			return 0, 0, err
		}
		ofOne = append(ofOne, took)
		if took, err = r.load(ctx, session, "/restore", deletedShares); err != nil {
			return 0, 0, err
		}
		ofAll = append(ofAll, took)
	}
	return spreadOf(ofOne).median, spreadOf(ofAll).median, nil
}

// load returns the time until a page is complete. It must offer the last deleted file of so many shares.
func (r *deletedRig) load(ctx context.Context, session *webSession, path string, shares int) (time.Duration, error) {
	const pollInterval = 20 * time.Millisecond
	if _, err := r.awaitIdle(ctx); err != nil {
		return 0, err
	}
	began := time.Now()
	page, err := session.get(ctx, path)
	for err == nil && strings.Contains(page, "Still searching") {
		if err = pause(ctx, pollInterval); err == nil {
			page, err = session.get(ctx, "/restore?page=1")
		}
	}
	took := time.Since(began)
	if err != nil {
		return 0, err
	}
	if offers := strings.Count(page, filepath.Base(r.lastDeleted().path())+`">Restore</button>`); offers != shares {
		return 0, fmt.Errorf("%s offers %s %d times, want %d", path, r.lastDeleted().path(), offers, shares)
	}
	return took, nil
}
