package lab

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"btrmesh/internal/machine/mkfs"
	"btrmesh/test/support/btrfstest"
)

// Disk is a btrfs disk that a test can mount, unmount, unplug and reattach. Its image is on a dedicated
// tmpfs, so shrinking the tmpfs causes write errors.
type Disk struct {
	T      *testing.T
	dir    string
	Device string // "/dev/loop7"
}

func NewDisk(t *testing.T) *Disk {
	t.Helper()
	d := &Disk{T: t, dir: t.TempDir()}
	MustRun(t, "mount", "-t", "tmpfs", "-o", "size=2g", "tmpfs", d.dir)
	t.Cleanup(func() { MustRun(t, "umount", "-l", d.dir) })
	MustRun(t, "truncate", "-s", "1G", d.Image())
	if err := mkfs.Btrfs("--label", "usb", d.Image()); err != nil {
		t.Fatal(err)
	}
	d.Plug()
	return d
}

func (d *Disk) Image() string { return filepath.Join(d.dir, "image") }

// Plug attaches the disk to a new loop device, as if it had been unplugged and reconnected.
func (d *Disk) Plug() {
	d.T.Helper()
	out, err := exec.CommandContext(d.T.Context(), "losetup", "-f", "--show", d.Image()).Output()
	if err != nil {
		d.T.Fatal(err)
	}
	d.Device = strings.TrimSpace(string(out))
	d.T.Cleanup(func() { MustRun(d.T, "losetup", "-d", strings.TrimSpace(string(out))) })
}

// BreakDown makes writes to unallocated parts of the image fail until repair is called.
func (d *Disk) BreakDown() {
	d.T.Helper()
	var st syscall.Statfs_t
	if err := syscall.Statfs(d.dir, &st); err != nil {
		d.T.Fatal(err)
	}
	d.resize(int64(st.Blocks-st.Bfree) * st.Bsize)
}

func (d *Disk) Repair() { d.resize(2 << 30) }

func (d *Disk) resize(bytes int64) {
	d.T.Helper()
	MustRun(d.T, "mount", "-o", "remount,size="+strconv.FormatInt(bytes, 10), d.dir)
}

// MountPoint creates an empty mount point below the directory on, which plays the system disk.
func MountPoint(tb testing.TB, on string) string {
	tb.Helper()
	path := filepath.Join(on, "mnt", "usb")
	if err := os.MkdirAll(path, 0o755); err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		for syscall.Unmount(path, syscall.MNT_DETACH) == nil { // mounts may be stacked
		}
	})
	return path
}

// SettledFree returns the free space once btrfs has finished deleting.
func (a *Appliance) SettledFree() int64 {
	a.T.Helper()
	for range 2 { // the first commits the deletions, and the second wakes the cleaner
		MustRun(a.T, "btrfs", "-q", "filesystem", "sync", a.Pool.Path())
	}
	if err := a.Pool.AwaitFreed(a.T.Context()); err != nil {
		a.T.Fatal(err)
	}
	space, err := a.Pool.Space()
	if err != nil {
		a.T.Fatal(err)
	}
	return int64(space.Free)
}

// MountExt4 returns the mount point of a new disk.
func MountExt4(tb testing.TB, size string) string {
	tb.Helper()
	dir := tb.TempDir()
	image := filepath.Join(dir, "disk.img")
	MustRun(tb, "mkfs.ext4", "-q", "-m", "0", image, size)
	at := MountPoint(tb, dir)
	MustRun(tb, "mount", "-o", "loop", image, at)
	return at
}

// ReplaceDisk restarts an appliance with an empty file system as its pool.
func (a *Appliance) ReplaceDisk() {
	a.T.Helper()
	a.Kill(syscall.SIGTERM)
	a.Pool = btrfstest.NewPool(a.T, btrfstest.PoolOptions{Size: PoolSize})
	a.Start()
}
