//go:build root

package btrfs_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/image"
	"btrmesh/internal/machine/mkfs"
	"btrmesh/test/support/pooltest"
)

func health(t *testing.T, p *btrfs.Pool) btrfs.Health {
	t.Helper()
	h, err := p.Health()
	pooltest.Must(t, err)
	return h
}

func TestHealth_NewPool(t *testing.T) {
	h := health(t, pooltest.NewPool(t, ""))
	if len(h.Devices) != 1 || h.Devices[0].Errors() || h.Devices[0].Missing ||
		!strings.HasPrefix(h.Devices[0].Path, "/dev/loop") {
		t.Errorf("devices are %+v", h.Devices)
	}
	if h.Aborted || h.ReadOnly || h.BalancePaused || len(h.Weak) > 0 || !slices.Contains(h.Options, "rw") {
		t.Errorf("health is %+v", h)
	}
}

func TestHealth_ReadOnlyMountIsNotAborted(t *testing.T) {
	for _, options := range []string{"ro", "ro,rescue=all"} {
		if h := health(t, pooltest.NewPool(t, options)); !h.ReadOnly || h.Aborted {
			t.Errorf("mounted %s: %+v", options, h)
		}
	}
}

func TestHealth_MissingDevice(t *testing.T) {
	dir, at := t.TempDir(), t.TempDir()
	attach := func(name string) string {
		file := filepath.Join(dir, name)
		pooltest.Must(t, os.WriteFile(file, nil, 0o600))
		pooltest.Must(t, os.Truncate(file, 512<<20))
		loop := strings.TrimSpace(pooltest.Run(t, "losetup", "--find", "--show", file))
		t.Cleanup(func() { pooltest.Run(t, "losetup", "--detach", loop) })
		return loop
	}
	first, second := attach("first"), attach("second")
	pooltest.Must(t, mkfs.Btrfs("--data", "raid1", "--metadata", "raid1", first, second))
	pooltest.Run(t, "wipefs", "--all", second)
	pooltest.Run(t, "btrfs", "device", "scan", "--forget", second)
	pooltest.Run(t, "mount", "-o", "degraded", first, at)
	t.Cleanup(func() { pooltest.Run(t, "umount", at) })
	p := pooltest.OpenPool(t, at)
	if h := health(t, p); len(h.Devices) != 2 || h.Devices[0].Missing ||
		!h.Devices[1].Missing || h.Devices[1].ID != 2 || len(h.Weak) > 0 {
		t.Errorf("health is %+v", h)
	}
	file, err := os.Create(filepath.Join(at, "written on one disk"))
	pooltest.Must(t, err)
	pooltest.Must(t, unix.Fallocate(int(file.Fd()), 0, 0, 300<<20))
	pooltest.Must(t, errors.Join(p.SyncFS(), file.Close()))
	want := btrfs.Weak{Kind: "data", Profile: "single", Rest: "raid1"}
	if h := health(t, p); !slices.Contains(h.Weak, want) {
		t.Errorf("weak is %+v, want %+v", h.Weak, want)
	}
	pooltest.Must(t, p.Close())
}

// The test causes write errors by filling the tmpfs that holds the image.
func TestHealth_Aborted(t *testing.T) {
	dir := t.TempDir()
	pooltest.Must(t, unix.Mount("tmpfs", dir, "tmpfs", 0, "size=24m"))
	t.Cleanup(func() { pooltest.Must(t, unix.Unmount(dir, unix.MNT_DETACH)) })
	file := filepath.Join(dir, "image")
	pooltest.Must(t, image.Create(file, 1<<30, "brittle"))
	p := pooltest.OpenPool(t, pooltest.Mount(t, file, "nodiscard"))
	for i := 0; i < 1000 && !health(t, p).Aborted; i++ {
		_ = os.WriteFile(filepath.Join(p.Path(), strconv.Itoa(i)), make([]byte, 8<<20), 0o600)
		_ = p.SyncFS()
	}
	if h := health(t, p); !h.Aborted || !h.ReadOnly {
		t.Errorf("health is %+v", h)
	}
}
