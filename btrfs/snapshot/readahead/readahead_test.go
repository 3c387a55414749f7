package readahead

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"btrmesh/btrfs/snapshot/inodes"
)

// disk records the use of its files.
type disk struct {
	mu            sync.Mutex
	opened        []uint64
	open, maxOpen int
}

type diskFile struct{ disk *disk }

func (diskFile) Fd() uintptr { return inodes.NoDescriptor }

func (f diskFile) Close() error {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	f.disk.open--
	return nil
}

// job returns a job that opens a file of one byte, and then calls do.
func (d *disk) job(inode uint64, do func() error) Job[diskFile] {
	return Job[diskFile]{
		Inode: inode, Ranges: []inodes.Range{{End: 1}},
		Open: func() (diskFile, error) {
			d.mu.Lock()
			defer d.mu.Unlock()
			d.opened = append(d.opened, inode)
			d.open++
			d.maxOpen = max(d.maxOpen, d.open)
			return diskFile{d}, nil
		},
		Do: func(open func() (diskFile, error)) error {
			if _, err := open(); err != nil {
				return err
			}
			return do()
		},
	}
}

func TestRun_LoadsByInodeAndReadsInOrder(t *testing.T) {
	var d disk
	var read []uint64
	planned := []uint64{30, 10, 20}
	err := Run(t.Context(), ByPath(), func(ctx context.Context, q *Queue[diskFile]) (err error) {
		for _, inode := range planned {
			err = errors.Join(err, q.Add(ctx, d.job(inode, func() error {
				read = append(read, inode)
				return nil
			})))
		}
		return err
	})
	if want := []uint64{10, 20, 30, 30, 10, 20}; err != nil || !slices.Equal(read, planned) || !slices.Equal(d.opened, want) {
		t.Errorf("got %v, read %v and opened %v; want %v and %v", err, read, d.opened, planned, want)
	}
}

func TestRun_StaysTwoBatchesAheadAtMost(t *testing.T) {
	const batch = 32
	for name, options := range map[string]Options{"jobs": {Jobs: batch, Bytes: 1 << 20}, "bytes": {Jobs: 1 << 20, Bytes: batch}} {
		synctest.Test(t, func(t *testing.T) {
			var d disk
			var planned, done, maxAhead int
			read := func() error {
				synctest.Wait() // until the planner is blocked
				maxAhead = max(maxAhead, planned-done)
				done++
				return nil
			}
			err := Run(t.Context(), options, func(ctx context.Context, q *Queue[diskFile]) (err error) {
				for planned < 10*batch && err == nil {
					planned++
					err = q.Add(ctx, d.job(uint64(planned), read))
				}
				return err
			})
			if err != nil || done != 10*batch || maxAhead != 2*batch || d.maxOpen > 3 || d.open != 0 {
				t.Errorf("%s: %v after %d jobs, %d ahead; at most %d files open, and %d still", name, err, done, maxAhead, d.maxOpen, d.open)
			}
		})
	}
}

func TestRun_ReportsErrorsInOrder(t *testing.T) {
	errPlan := errors.New("the walk failed")
	errJob := errors.New("the read failed")
	for name, c := range map[string]struct {
		failing  int
		want     error
		wantDone int
	}{
		"the jobs before a failed walk run": {failing: -1, want: errPlan, wantDone: 100},
		"a failed job ends the others":      {failing: 10, want: errJob, wantDone: 11},
	} {
		var d disk
		done := 0
		read := func() error {
			done++
			if done-1 == c.failing {
				return errJob
			}
			return nil
		}
		err := Run(t.Context(), Options{Jobs: 64, Bytes: 1 << 20}, func(ctx context.Context, q *Queue[diskFile]) error {
			for i := range uint64(100) {
				if err := q.Add(ctx, d.job(i, read)); err != nil {
					return err
				}
			}
			return errPlan
		})
		if !errors.Is(err, c.want) || done != c.wantDone || d.open != 0 {
			t.Errorf("%s: got %v after %d jobs, with %d files open", name, err, done, d.open)
		}
	}
}
