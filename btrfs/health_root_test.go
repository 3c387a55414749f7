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
)

func health(t *testing.T, p *btrfs.Pool) btrfs.Health {
	t.Helper()
	h, err := p.Health()
	must(t, err)
	return h
}

func TestHealth_NewPool(t *testing.T) {
	h := health(t, newPool(t, ""))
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
		if h := health(t, newPool(t, options)); !h.ReadOnly || h.Aborted {
			t.Errorf("mounted %s: %+v", options, h)
		}
	}
}

func TestHealth_MissingDevice(t *testing.T) {
	dir, at := t.TempDir(), t.TempDir()
	attach := func(name string) string {
		file := filepath.Join(dir, name)
		must(t, os.WriteFile(file, nil, 0o600))
		must(t, os.Truncate(file, 512<<20))
		loop := strings.TrimSpace(run(t, "losetup", "--find", "--show", file))
		t.Cleanup(func() { run(t, "losetup", "--detach", loop) })
		return loop
	}
	first, second := attach("first"), attach("second")
	must(t, mkfs.Btrfs("--data", "raid1", "--metadata", "raid1", first, second))
	run(t, "wipefs", "--all", second)
	run(t, "btrfs", "device", "scan", "--forget", second)
	run(t, "mount", "-o", "degraded", first, at)
	t.Cleanup(func() { run(t, "umount", at) })
	p := openPool(t, at)
	if h := health(t, p); len(h.Devices) != 2 || h.Devices[0].Missing ||
		!h.Devices[1].Missing || h.Devices[1].ID != 2 || len(h.Weak) > 0 {
		t.Errorf("health is %+v", h)
	}
	file, err := os.Create(filepath.Join(at, "written on one disk"))
	must(t, err)
	must(t, unix.Fallocate(int(file.Fd()), 0, 0, 300<<20))
	must(t, errors.Join(p.SyncFS(), file.Close()))
	want := btrfs.Weak{Kind: "data", Profile: "single", Rest: "raid1"}
	if h := health(t, p); !slices.Contains(h.Weak, want) {
		t.Errorf("weak is %+v, want %+v", h.Weak, want)
	}
	must(t, p.Close())
}

// The test causes write errors by filling the tmpfs that holds the image.
func TestHealth_Aborted(t *testing.T) {
	dir := t.TempDir()
	must(t, unix.Mount("tmpfs", dir, "tmpfs", 0, "size=24m"))
	t.Cleanup(func() { must(t, unix.Unmount(dir, unix.MNT_DETACH)) })
	file := filepath.Join(dir, "image")
	must(t, image.Create(file, 1<<30, "brittle"))
	p := openPool(t, mount(t, file, "nodiscard"))
	for i := 0; i < 1000 && !health(t, p).Aborted; i++ {
		_ = os.WriteFile(filepath.Join(p.Path(), strconv.Itoa(i)), make([]byte, 8<<20), 0o600)
		_ = p.SyncFS()
	}
	if h := health(t, p); !h.Aborted || !h.ReadOnly {
		t.Errorf("health is %+v", h)
	}
}
