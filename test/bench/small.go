package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"btrmesh/btrfs"
	"btrmesh/test/support/btrfstest"
)

// smallFiles is the number of files, each of 1 to 16 KiB, in the share used for small runs.
const smallFiles = 1000

// smallRepeats is how often each small run is measured.
const smallRepeats = 20

// smallRuns holds the durations of runs that send little or nothing. The Took fields come from the
// task history; the others are measured around the CLI command.
type smallRuns struct{ changed, changedTook, unchanged, unchangedTook []time.Duration }

// smallRuns alternates between runs with a 4 KiB change and runs with no change.
func (w *transfer) smallRuns(ctx context.Context, o options, log io.Writer) (r smallRuns, err error) {
	_, _ = fmt.Fprintln(log, "small runs") // progress only
	source, err := w.workspace.newVolume("")
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, source.close()) }()
	target, err := w.workspace.newVolume("")
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, target.close()) }()
	if err := btrfs.CreateSubvolume(source.root, shareName); err != nil {
		return r, err
	}
	share := filepath.Join(source.pool.Path(), shareName)
	if err := btrfstest.Fill(share, smallFiles, 1<<10, 16<<10, 1); err != nil {
		return r, err
	}
	f, err := w.workspace.newCluster(ctx, w.program, w.endpoints, source, target)
	defer func() { err = errors.Join(err, f.stop(ctx)) }()
	if err != nil {
		return r, err
	}
	if err := errors.Join(f.hold(ctx), f.release(ctx)); err != nil {
		return r, err
	}
	return r, r.measure(ctx, f, share, min(smallRepeats, 4*o.runs))
}

func (r *smallRuns) measure(ctx context.Context, f *cluster, share string, repeats int) error {
	change := make([]byte, 4<<10)
	for range repeats {
		_, _ = rand.Read(change) // never fails
		if err := os.WriteFile(filepath.Join(share, "changed"), change, 0o644); err != nil {
			return err
		}
		if err := f.time(ctx, &r.changed, &r.changedTook); err != nil {
			return err
		}
		if err := f.time(ctx, &r.unchanged, &r.unchangedTook); err != nil {
			return err
		}
	}
	return nil
}

// time runs the task once. It appends the measured duration to outside and the duration from the
// task history to inside.
func (f *cluster) time(ctx context.Context, outside, inside *[]time.Duration) error {
	began := time.Now()
	if err := f.from.run(ctx, "task", "run", f.to[0].name, "--wait"); err != nil {
		return err
	}
	*outside = append(*outside, time.Since(began))
	last, err := f.from.newest(ctx, f.to[0].name)
	if err == nil && last.TookSeconds != nil {
		*inside = append(*inside, time.Duration(*last.TookSeconds*float64(time.Second)))
	}
	return err
}
