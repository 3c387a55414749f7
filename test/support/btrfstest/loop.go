package btrfstest

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"btrmesh/btrfs"
)

// Attach attaches an image to a loop device until the test ends, and returns the device.
//
// btrfs remembers the members of a multi-device file system after it is unmounted, and then refuses
// to mount a clone from the same device number. Attach makes it forget the device before and after use.
func Attach(tb testing.TB, file string) string {
	tb.Helper()
	device := runProgram(tb, "losetup", "--find", "--show", file)
	forget := func() {
		_ = exec.Command("btrfs", "device", "scan", "--forget", device).Run() //nolint:noctx // short-lived; fails if unknown
	}
	forget()
	tb.Cleanup(func() {
		forget()
		runProgram(tb, "losetup", "--detach", device)
	})
	return device
}

// MountClone mounts a byte-for-byte copy of a pool from [NewPool] until the test ends, and returns
// its path. It needs Linux 6.7 or later.
func MountClone(tb testing.TB, pool *btrfs.Pool) string {
	tb.Helper()
	if err := pool.SyncFS(); err != nil {
		tb.Fatal(err)
	}
	file, dir := filepath.Join(tb.TempDir(), "clone"), tb.TempDir()
	runProgram(tb, "cp", "--sparse=always", filepath.Join(filepath.Dir(pool.Path()), "image"), file)
	runProgram(tb, "mount", "-t", "btrfs", Attach(tb, file), dir)
	tb.Cleanup(func() { runProgram(tb, "umount", "--lazy", dir) })
	return dir
}

func runProgram(tb testing.TB, name string, args ...string) string {
	tb.Helper()
	out, err := exec.Command(name, args...).CombinedOutput() //nolint:noctx // also runs during cleanup
	if err != nil {
		tb.Fatalf("%s %q: %v: %s", name, args, err, out)
	}
	return strings.TrimSpace(string(out))
}
