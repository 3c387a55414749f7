package digest

import (
	"cmp"
	"context"
	"os"
	"slices"

	"btrmesh/btrfs/snapshot/readahead"
)

// A sum does not depend on the order of its files, and keeps none of their data. So the files of many directories are read in
// one sweep over the disk. Its limits bound the memory, and the work that an interrupted comparison repeats.
const (
	maxSweepSteps = 16 << 10
	maxSweepBytes = 1 << 30
)

// reading is one pass over some entries. Their attributes are read at once, and their data by the jobs in queue.
type reading struct {
	*Tree
	queue *readahead.Queue[*os.File]
	buf   []byte // only jobs use it

	// The next sweep.
	files []readahead.Job[*os.File]
	bytes int64
	after []func() error
}

// read calls plan, and runs its steps on the calling goroutine.
func (t *Tree) read(ctx context.Context, plan func(context.Context, *reading) error) error {
	return readahead.Run(ctx, readahead.ByInode(), func(ctx context.Context, queue *readahead.Queue[*os.File]) error {
		r := &reading{Tree: t, queue: queue, buf: make([]byte, piece)}
		planErr := plan(ctx, r)
		return cmp.Or(r.sweep(ctx), planErr)
	})
}

// add plans to read a file, at any time before the steps that are passed to then afterwards.
func (r *reading) add(ctx context.Context, file readahead.Job[*os.File]) error {
	r.files = append(r.files, file)
	r.bytes += file.Ranges[0].Len()
	return r.sweepIfFull(ctx)
}

// then plans a step that follows all earlier ones.
func (r *reading) then(ctx context.Context, do func() error) error {
	r.after = append(r.after, do)
	return r.sweepIfFull(ctx)
}

func (r *reading) sweepIfFull(ctx context.Context) error {
	if len(r.files)+len(r.after) < maxSweepSteps && r.bytes < maxSweepBytes {
		return context.Cause(ctx)
	}
	return r.sweep(ctx)
}

func (r *reading) sweep(ctx context.Context) error {
	files := r.files
	after := r.after
	r.files = nil
	r.bytes = 0
	r.after = nil
	slices.SortFunc(files, func(a, b readahead.Job[*os.File]) int { return cmp.Compare(a.Inode, b.Inode) })
	for _, file := range files {
		if err := r.queue.Add(ctx, file); err != nil {
			return err
		}
	}
	for _, do := range after {
		if err := r.queue.Then(ctx, do); err != nil {
			return err
		}
	}
	return nil
}
