// Package image creates btrfs image files and mounts them on loop devices, for demos and tests. It
// needs root, mkfs.btrfs and mount.
package image

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/internal/machine/mkfs"
)

// Create writes a new image of size bytes to path, which must not exist yet. The
// file is sparse. Create needs no privilege and leaves nothing behind when it
// fails.
func Create(path string, size int64, label string) error {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return fmt.Errorf("create image: %w", err)
	}
	err = errors.Join(f.Truncate(size), f.Close())
	if err == nil {
		err = mkfs.Btrfs("--label", label, path)
	}
	if err != nil {
		return fmt.Errorf("create image %s: %w", path, errors.Join(err, os.Remove(path)))
	}
	return nil
}

// run runs a program and includes its output in any error.
func run(program string, args ...string) error {
	out, err := exec.Command(program, args...).CombinedOutput() //nolint:noctx // short-lived command
	if err != nil {
		return fmt.Errorf("%s: %w: %s", program, err, bytes.TrimSpace(out))
	}
	return nil
}

// Mounted is a mounted image.
type Mounted struct{ path string }

// Mount mounts image on dir. options is a possibly empty list of mount(8) options, such as
// "noatime,compress=zstd". On failure, nothing stays mounted or attached.
func Mount(image, dir, options string) (*Mounted, error) {
	if err := run("mount", "-t", "btrfs", "-o", "loop,"+options, image, dir); err != nil {
		return nil, err
	}
	return &Mounted{dir}, nil
}

// Path returns the directory the image is mounted on.
func (m *Mounted) Path() string { return m.path }

// Close unmounts the image and frees its loop device. If the mount is still busy after two seconds,
// Close detaches it and returns an error; the unmount then completes when the last file is closed.
// Close is idempotent.
func (m *Mounted) Close() error {
	const timeout, pause = 2 * time.Second, 20 * time.Millisecond
	var err error
	for range timeout / pause {
		err = unix.Unmount(m.path, unix.UMOUNT_NOFOLLOW)
		if !errors.Is(err, unix.EBUSY) {
			break
		}
		<-time.After(pause)
	}
	if errors.Is(err, unix.EBUSY) {
		err = errors.Join(err, unix.Unmount(m.path, unix.UMOUNT_NOFOLLOW|unix.MNT_DETACH))
	}
	if err != nil && !errors.Is(err, unix.EINVAL) { // EINVAL: already unmounted
		return fmt.Errorf("unmount %s: %w", m.path, err)
	}
	return nil
}
