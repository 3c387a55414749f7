package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

// teardown collects the steps that undo a set-up.
type teardown []func() error

func (t *teardown) add(step func() error) { *t = append(*t, step) }

// close runs the steps in reverse order.
func (t *teardown) close() (err error) {
	for _, step := range slices.Backward(*t) {
		err = errors.Join(err, step())
	}
	*t = nil
	return err
}

// spinningDisk is a mounted image behind a spindle. FUSE serves it to a loop device.
type spinningDisk struct {
	*spindle
	dir string // the mount point
}

// mountSpinning mounts an image, and adds the steps that remove it again to undo.
func mountSpinning(ctx context.Context, image string, undo *teardown) (spinningDisk, error) {
	file, err := os.OpenFile(image, os.O_RDWR, 0)
	if err != nil {
		return spinningDisk{}, err
	}
	undo.add(file.Close)
	disk := spinningDisk{newSpindle(diskBytes), image + ".mount"}
	var spinning sync.WaitGroup
	spinning.Go(disk.spin)
	undo.add(func() error {
		disk.stop()
		spinning.Wait()
		return nil
	})
	served, err := serveImage(&delayedImage{image: file, spindle: disk.spindle}, image+".fuse", undo)
	if err != nil {
		return spinningDisk{}, err
	}
	device, err := attachRotational(ctx, served, undo)
	if err != nil {
		return spinningDisk{}, err
	}
	return disk, mountAt(ctx, device, disk.dir, "noatime", undo)
}

func mountAt(ctx context.Context, source, dir, options string, undo *teardown) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if err := runTool(ctx, "mount", "-o", options, source, dir); err != nil {
		return err
	}
	undo.add(func() error { return whileBusy(func() error { return unix.Unmount(dir, 0) }) })
	return nil
}

// whileBusy repeats a removal, because the kernel releases devices and files a moment after their last use.
func whileBusy(remove func() error) error {
	const patience = 30 * time.Second
	err := remove()
	for began := time.Now(); errors.Is(err, unix.EBUSY) && time.Since(began) < patience; err = remove() {
		time.Sleep(50 * time.Millisecond) //nolint:forbidigo // the removal must outlast a cancellation
	}
	return err
}

// serveImage mounts a directory whose only file is the image, and returns the path of that file.
func serveImage(image *delayedImage, dir string, undo *teardown) (string, error) {
	const name = "disk"
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	root := &fs.Inode{}
	server, err := fs.Mount(dir, root, &fs.Options{
		AttrTimeout: new(time.Hour),
		MountOptions: fuse.MountOptions{
			DirectMountStrict: true, AllowOther: true, DisableXAttrs: true, DisableSplice: true, ExtraCapabilities: fuse.CAP_ASYNC_DIO,
			MaxWrite: 1 << 20, MaxBackground: 32, // the queue of a SATA disk
		},
		OnAdd: func(ctx context.Context) {
			root.AddChild(name, root.NewPersistentInode(ctx, image, fs.StableAttr{}), false)
		},
	})
	if err != nil {
		return "", fmt.Errorf("serve %s: %w", dir, err)
	}
	undo.add(func() error { return whileBusy(server.Unmount) })
	return filepath.Join(dir, name), nil
}

// attachRotational attaches a file to a loop device with the scheduler of a spinning disk. It is a new device, because
// those settings would outlast the file.
func attachRotational(ctx context.Context, file string, undo *teardown) (string, error) {
	control, err := os.Open("/dev/loop-control")
	if err != nil {
		return "", err
	}
	undo.add(control.Close)
	number := 90000 // far above the devices that other programs use
	for {
		err = unix.IoctlSetInt(int(control.Fd()), unix.LOOP_CTL_ADD, number)
		if !errors.Is(err, unix.EEXIST) {
			break
		}
		number++
	}
	if err != nil {
		return "", fmt.Errorf("add a loop device: %w", err)
	}
	undo.add(func() error {
		return whileBusy(func() error { return unix.IoctlSetInt(int(control.Fd()), unix.LOOP_CTL_REMOVE, number) })
	})
	device := fmt.Sprint("/dev/loop", number)
	if err := runTool(ctx, "losetup", "--direct-io=on", device, file); err != nil {
		return "", err
	}
	undo.add(func() error { return runTool(context.WithoutCancel(ctx), "losetup", "--detach", device) })
	queue := filepath.Join("/sys/block", filepath.Base(device), "queue")
	if err := os.WriteFile(filepath.Join(queue, "rotational"), []byte("1"), 0); err != nil {
		return "", err
	}
	return device, os.WriteFile(filepath.Join(queue, "scheduler"), []byte("mq-deadline"), 0)
}

// delayedImage is the file that FUSE serves.
type delayedImage struct {
	fs.Inode
	image   *os.File
	spindle *spindle
}

func (d *delayedImage) Open(context.Context, uint32) (fs.FileHandle, uint32, syscall.Errno) {
	return nil, 0, 0
}

func (d *delayedImage) Getattr(_ context.Context, _ fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	out.Mode = 0o600
	out.Size = diskBytes
	return 0
}

func (d *delayedImage) Read(_ context.Context, _ fs.FileHandle, dest []byte, offset int64) (fuse.ReadResult, syscall.Errno) {
	done := d.spindle.read(diskSpan{offset, offset + int64(len(dest))})
	n, err := d.image.ReadAt(dest, offset)
	<-done
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return fuse.ReadResultData(dest[:n]), fs.ToErrno(err)
}

func (d *delayedImage) Write(_ context.Context, _ fs.FileHandle, data []byte, offset int64) (uint32, syscall.Errno) {
	n, err := d.image.WriteAt(data, offset)
	d.spindle.write(diskSpan{offset, offset + int64(n)})
	return uint32(n), fs.ToErrno(err)
}

func (d *delayedImage) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno {
	d.spindle.flush()
	return 0
}
