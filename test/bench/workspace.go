package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/image"
)

// imageSize is the size of each sparse image in bytes.
const imageSize = 16 << 30

// spaceNeeded is the total size in bytes of the source, stream and target at full scale.
const spaceNeeded = 8 << 30

// workspace is the temporary directory that holds all images.
type workspace struct {
	dir    string
	serial int // number of the most recent image
}

// newWorkspace creates a workspace in base, or in the fastest location if base is empty.
func newWorkspace(base string, scale float64) (*workspace, error) {
	if base == "" {
		base = fastest(int64(spaceNeeded*scale) + 1<<30)
	}
	dir, err := os.MkdirTemp(base, "btrmesh-bench-")
	if err != nil {
		return nil, err
	}
	return &workspace{dir: dir}, nil
}

// fastest returns /dev/shm if it has room bytes free, and the temporary directory otherwise.
func fastest(room int64) string {
	const memory = "/dev/shm"
	var st syscall.Statfs_t
	if err := syscall.Statfs(memory, &st); err == nil && int64(st.Bavail)*st.Bsize >= room {
		return memory
	}
	return os.TempDir()
}

// close removes the workspace and its contents.
func (g *workspace) close() error { return os.RemoveAll(g.dir) }

// volume is a mounted btrfs image.
type volume struct {
	file string   // path of the image
	undo teardown // unmounts it
	pool *btrfs.Pool
	root *os.File // root directory of the mount
}

// newVolume creates and mounts an empty image.
func (g *workspace) newVolume(options string) (*volume, error) {
	g.serial++
	mount := filepath.Join(g.dir, fmt.Sprintf("volume%d", g.serial))
	f := &volume{file: mount + ".btrfs"}
	if err := image.Create(f.file, imageSize, "bench"); err != nil {
		return nil, err
	}
	if err := f.mount(mount, options); err != nil {
		return nil, errors.Join(err, f.close())
	}
	return f, nil
}

// newSpinningVolume is like newVolume on a modelled disk.
func (g *workspace) newSpinningVolume(ctx context.Context) (*volume, error) {
	g.serial++
	f := &volume{file: filepath.Join(g.dir, fmt.Sprintf("volume%d", g.serial))}
	if err := formatImage(ctx, f.file, "mkfs.btrfs"); err != nil {
		return nil, err
	}
	disk, err := mountSpinning(ctx, f.file, &f.undo)
	if err == nil {
		err = f.open(disk.dir)
	}
	if err != nil {
		return nil, errors.Join(err, f.close())
	}
	return f, nil
}

func (f *volume) mount(dir, options string) error {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	f.undo.add(func() error { return os.Remove(dir) })
	mounted, err := image.Mount(f.file, dir, options)
	if err != nil {
		return err
	}
	f.undo.add(mounted.Close)
	return f.open(dir)
}

func (f *volume) open(mount string) error {
	var err error
	if f.pool, err = btrfs.OpenPool(mount); err != nil {
		return err
	}
	f.root, err = os.Open(mount)
	return err
}

// settle flushes the file system, and waits until the kernel has removed the deleted subvolumes.
func (f *volume) settle(ctx context.Context) error {
	return waitFor(ctx, 10*time.Minute, "deleted subvolumes are gone", func() (bool, error) {
		if err := runTool(ctx, "btrfs", "filesystem", "sync", f.pool.Path()); err != nil { // also wakes the cleaner
			return false, err
		}
		deleted, err := exec.CommandContext(ctx, "btrfs", "subvolume", "list", "-d", f.pool.Path()).Output()
		if err != nil {
			return false, fmt.Errorf("list deleted subvolumes: %w", err)
		}
		return len(deleted) == 0, f.pool.SyncFS()
	})
}

// The positions of counters in the statistics of a block device; see Documentation/block/stat.rst in Linux.
const (
	readRequests  = 0
	flushRequests = 15
)

// requests returns the number of requests of one kind that the volume's loop device has completed.
func (f *volume) requests(ctx context.Context, kind int) (int64, error) {
	device, err := exec.CommandContext(ctx, "findmnt", "--noheadings", "--output", "SOURCE", f.pool.Path()).Output()
	if err != nil {
		return 0, fmt.Errorf("find the device of %s: %w", f.pool.Path(), err)
	}
	stat, err := os.ReadFile(filepath.Join("/sys/block", filepath.Base(strings.TrimSpace(string(device))), "stat"))
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(strings.Fields(string(stat))[kind], 10, 64)
}

// close unmounts and removes the image.
func (f *volume) close() error {
	var errs []error
	if f.root != nil {
		errs = append(errs, f.root.Close())
	}
	if f.pool != nil {
		errs = append(errs, f.pool.Close())
	}
	return errors.Join(append(errs, f.undo.close(), os.Remove(f.file))...)
}
