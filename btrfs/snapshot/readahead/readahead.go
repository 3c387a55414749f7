// Package readahead keeps a disk busy for a reader of many files. Sends, vaults, verifications and restores of files all use it.
//
// A reader that takes one file at a time costs a seek for each. Here, one goroutine plans jobs and collects them in batches. It
// requests the data of a batch in the order of the inode numbers, which is roughly that on the disk. Meanwhile the caller
// runs the jobs of the previous batch in the planned order, and finds their data in the page cache.
//
// At most two batches are cached, and at most three files are open. Wrong ranges only cost time. So little is in flight
// that the clients of the disk still get their turn.
package readahead

import (
	"cmp"
	"context"
	"io"
	"slices"

	"btrmesh/btrfs/snapshot/inodes"
)

// File is an open regular file. Its descriptor is inodes.NoDescriptor if its data is in memory.
type File interface {
	io.Closer
	Fd() uintptr
}

// Job is one step of a reader.
type Job[F File] struct {
	// Do is called in the order of the jobs. It may call open if Open is set, and must not close the result.
	Do func(open func() (F, error)) error

	// Open opens the file of the job. Both goroutines call it. It is nil if the job reads no file.
	Open   func() (F, error)
	Inode  uint64
	Ranges []inodes.Range // that Do is going to read, in ascending order
	// IsContinued means that the next job has the following ranges of the same file. It requires Options.TrustsCache.
	IsContinued bool
	// IsStreamed leaves the ranges to the kernel's own read-ahead. That suits long extents, where its larger pages halve the CPU time.
	IsStreamed bool

	// Weight is the memory that the job holds, beyond that of a typical directory entry, in units of such entries.
	Weight int
}

// Options limit a batch.
type Options struct {
	Jobs  int // with their weights
	Bytes int64
	// Ramp, if not zero, divides those limits for the first batch, so that the first job starts soon. Each later batch doubles.
	Ramp int

	// TrustsCache lets a job read pages that were cached before. Otherwise they are dropped, so that it meets any damage on the disk.
	TrustsCache bool
}

// ByPath suits a reader that follows the directories. Their files are scattered, so each batch may cost a sweep over the disk.
func ByPath() Options { return Options{Jobs: 8192, Bytes: 64 << 20, Ramp: 16} }

// ByInode suits a reader that follows the inode numbers. Larger batches would save it no seeks.
func ByInode() Options { return Options{Jobs: 256, Bytes: 16 << 20} }

// Run calls plan in a new goroutine, and runs the jobs that it adds. It returns the first error in their order: that of plan
// comes after the jobs before it. Files are evicted from the page cache after their jobs, even if those do not run.
func Run[F File](ctx context.Context, options Options, plan func(context.Context, *Queue[F]) error) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	q := &Queue[F]{options: options, fraction: max(options.Ramp, 1), loaded: make(chan []*entry[F])}
	var planErr error
	go func() {
		defer close(q.loaded)
		planErr = plan(ctx, q)
		q.flush(ctx)
	}()
	for batch := range q.loaded {
		for _, e := range batch {
			if ctx.Err() == nil {
				if err := e.Do(e.open); err != nil {
					stop(err)
				}
			}
			e.evict()
		}
	}
	return cmp.Or(context.Cause(ctx), planErr)
}

// Queue collects jobs. It is for the goroutine of plan.
type Queue[F File] struct {
	options  Options
	fraction int // of the limits that the present batch may take
	loaded   chan []*entry[F]

	batch  []*entry[F]
	weight int
	bytes  int64
}

// Add appends a job. It blocks while the reader is a whole batch behind, and fails once a job has failed.
func (q *Queue[F]) Add(ctx context.Context, job Job[F]) error {
	q.batch = append(q.batch, &entry[F]{Job: job, trustsCache: q.options.TrustsCache})
	q.weight += 1 + job.Weight
	for _, r := range job.Ranges {
		q.bytes += r.Len()
	}
	if q.weight*q.fraction >= q.options.Jobs || q.bytes >= q.options.Bytes/int64(q.fraction) {
		q.flush(ctx)
	}
	return context.Cause(ctx)
}

// Then appends a job that reads no file.
func (q *Queue[F]) Then(ctx context.Context, do func() error) error {
	return q.Add(ctx, Job[F]{Do: func(func() (F, error)) error { return do() }})
}

// flush requests the data of the batch, and hands it to the reader.
func (q *Queue[F]) flush(ctx context.Context) {
	onDisk := slices.DeleteFunc(slices.Clone(q.batch), func(e *entry[F]) bool { return e.Open == nil || len(e.Ranges) == 0 })
	slices.SortStableFunc(onDisk, func(a, b *entry[F]) int { return cmp.Compare(a.Inode, b.Inode) })
	var pace pacer[F] // a request of an earlier batch may have been evicted already
	for _, e := range onDisk {
		if ctx.Err() == nil {
			e.load(&pace)
		}
	}
	q.loaded <- q.batch // Run drains the channel even after an error
	q.batch = nil
	q.weight = 0
	q.bytes = 0
	q.fraction = max(q.fraction/2, 1)
}
