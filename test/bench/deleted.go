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
	"btrmesh/test/support/daemon"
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
	r := &deletedRig{size: max(int(deletedFiles*o.scale), filesPerFolder)}
	defer func() { err = errors.Join(err, r.close(ctx), site.close()) }()
	if err := r.open(ctx, site, program); err != nil {
		return err
	}
	if err := r.fill(ctx); err != nil {
		return err
	}
	t := &table{w: stdout}
	t.line("%s; %d shares of %d files with %d snapshots; medians of %d\n", machine, deletedShares, r.size, deletedSnapshots, o.runs)
	t.line("%-23s %11s %11s %6s %11s %6s", "SNAPSHOTS ON THE SOURCE", "ONE SHARE", "NEWEST", "RATIO", "ALL", "RATIO")
	for _, kept := range []int{deletedSnapshots, 2} {
		if err := r.from.run(ctx, "protect", "--to", r.to.name, "--keep-source", strconv.Itoa(kept)); err != nil {
			return err
		}
		if err := r.from.run(ctx, "sync"); err != nil {
			return err
		}
		one, newest, all, err := r.compare(ctx, o.runs)
		if err != nil {
			return err
		}
		t.line("%-23d %9.3f s %9.3f s %6.1f %9.3f s %6.1f", kept, one.Seconds(),
			newest.Seconds(), newest.Seconds()/one.Seconds(), all.Seconds(), all.Seconds()/one.Seconds())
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
	err := r.from.run(ctx, "protect", "--to", r.to.name, "--every", "24h",
		"--keep-source", keep, "--keep-target", strconv.Itoa(2*deletedSnapshots))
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

// compare returns the median times until the view of one share is there, and until the page for all has its newest and all
// deletions.
func (r *deletedRig) compare(ctx context.Context, runs int) (one, newest, all time.Duration, _ error) {
	session, err := r.from.logIn(ctx)
	if err != nil {
		return 0, 0, 0, err
	}
	var ofOne, ofNewest, ofAll []time.Duration
	for range runs {
		_, complete, err := r.load(ctx, session, "/shares/"+poolName+":"+deletedShareName(0)+"?deleted=yes", 1)
		if err != nil {
			return 0, 0, 0, err
		}
		ofOne = append(ofOne, complete)
		first, complete, err := r.load(ctx, session, "/restore", deletedShares)
		if err != nil {
			return 0, 0, 0, err
		}
		ofNewest = append(ofNewest, first)
		ofAll = append(ofAll, complete)
	}
	return spreadOf(ofOne).median, spreadOf(ofNewest).median, spreadOf(ofAll).median, nil
}

// load returns the times until a page offers the last deleted file of so many shares, and until it is complete.
func (r *deletedRig) load(ctx context.Context, session *webSession, path string, shares int) (first, complete time.Duration, _ error) {
	const pollInterval = 20 * time.Millisecond
	if _, err := r.awaitIdle(ctx); err != nil {
		return 0, 0, err
	}
	began := time.Now()
	for next := path; ; next = "/restore?page=1" {
		page, err := session.get(ctx, next)
		if err != nil {
			return 0, 0, err
		}
		offers := strings.Count(page, filepath.Base(r.lastDeleted().path())+`">Restore</button>`)
		if offers == shares && first == 0 {
			first = time.Since(began)
		}
		isComplete := !strings.Contains(page, "Still searching")
		switch {
		case isComplete && offers != shares:
			return 0, 0, fmt.Errorf("%s offers %s %d times, want %d", path, r.lastDeleted().path(), offers, shares)
		case isComplete:
			return first, time.Since(began), nil
		}
		if err := pause(ctx, pollInterval); err != nil {
			return 0, 0, err
		}
	}
}
