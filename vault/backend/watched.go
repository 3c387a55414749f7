package backend

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"btrmesh/internal/stall"
)

// Watched is a Disk whose calls return even if its file system hangs. They then fail with ErrUnavailable. Like a
// request to a server, an abandoned call may still take effect later.
type Watched struct {
	Disk  Disk
	Mount *stall.Mount
}

var _ Disk = Watched{}

// buffers holds the private copies that keep an abandoned Load away from its caller's memory. One returns here only
// after a call that succeeded.
var buffers sync.Pool

func bufferOf(size int) *[]byte {
	buf, isReused := buffers.Get().(*[]byte)
	if !isReused || cap(*buf) < size {
		return new(make([]byte, size))
	}
	*buf = (*buf)[:size]
	return buf
}

// Run calls work, which makes system calls on the disk. After an error, work may still be running.
func (w Watched) Run(ctx context.Context, work func() error) error {
	err := w.Mount.Run(stall.Patient(ctx), work) // a session cannot do without its storage
	if errors.Is(err, stall.ErrSilent) {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return err
}

// Save implements Backend.
func (w Watched) Save(ctx context.Context, h Handle, content []byte) error {
	return w.Run(ctx, func() error { return w.Disk.Save(ctx, h, content) })
}

// Load implements Backend.
func (w Watched) Load(ctx context.Context, h Handle, offset int64, buf []byte) error {
	private := bufferOf(len(buf))
	if err := w.Run(ctx, func() error { return w.Disk.Load(ctx, h, offset, *private) }); err != nil {
		return err
	}
	copy(buf, *private)
	buffers.Put(private)
	return nil
}

// Size implements Backend.
func (w Watched) Size(ctx context.Context, h Handle) (int64, error) {
	var size int64
	err := w.Run(ctx, func() (err error) {
		size, err = w.Disk.Size(ctx, h)
		return err
	})
	if err != nil {
		return 0, err
	}
	return size, nil
}

// List implements Backend.
func (w Watched) List(ctx context.Context, kind Kind, visit func(Info) error) error {
	var files []Info
	err := w.Run(ctx, func() error {
		return w.Disk.List(ctx, kind, func(file Info) error {
			files = append(files, file)
			return nil
		})
	})
	if err != nil {
		return err
	}
	for _, file := range files {
		if err := visit(file); err != nil {
			return err
		}
	}
	return nil
}

// Remove implements Backend.
func (w Watched) Remove(ctx context.Context, h Handle) error {
	return w.Run(ctx, func() error { return w.Disk.Remove(ctx, h) })
}

// Space implements Disk.
func (w Watched) Space(ctx context.Context) (int64, int64, error) {
	var free, total int64
	err := w.Run(ctx, func() (err error) {
		free, total, err = w.Disk.Space(ctx)
		return err
	})
	if err != nil {
		return 0, 0, err
	}
	return free, total, nil
}

// Reserve implements Disk.
func (w Watched) Reserve(ctx context.Context, size int64) error {
	return w.Run(ctx, func() error { return w.Disk.Reserve(ctx, size) })
}

// Release implements Disk.
func (w Watched) Release(ctx context.Context) error {
	return w.Run(ctx, func() error { return w.Disk.Release(ctx) })
}

// Sweep implements Disk.
func (w Watched) Sweep(ctx context.Context) error {
	return w.Run(ctx, func() error { return w.Disk.Sweep(ctx) })
}
