//go:build root

package btrfs_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/pooltest"
)

func TestPool_IdentityAndSpace(t *testing.T) {
	p := pooltest.NewPool(t, "")
	if m := btrfs.MountAt(p.Path()); m.UUID.IsZero() || m.UUID != p.UUID() || m.Label != "pool" {
		t.Errorf("mount is %+v", m)
	}
	space, err := p.Space()
	pooltest.Must(t, err)
	if space.Total != 2<<30 || space.Profile != "single" || space.ReadOnly {
		t.Errorf("space is %+v", space)
	}
	if space.Free == 0 || space.Unallocated == 0 || space.Metadata == 0 || space.Free > space.Total {
		t.Errorf("free space is %+v", space)
	}
}

func TestSpace_ReadOnlyPool(t *testing.T) {
	space, err := pooltest.NewPool(t, "ro").Space()
	pooltest.Must(t, err)
	if !space.ReadOnly {
		t.Error("ReadOnly = false, want true")
	}
}

func TestOpenPool_NotBtrfs(t *testing.T) {
	_, err := btrfs.OpenPool("/proc")
	pooltest.WantError(t, err, btrfs.ErrNotBtrfs)
	if err == nil || err.Error() != "open pool /proc: not on a btrfs file system but on proc" {
		t.Errorf("error is %v", err)
	}
}

func TestOpenPool_MissingPath(t *testing.T) {
	_, err := btrfs.OpenPool(filepath.Join(t.TempDir(), "none"))
	pooltest.WantError(t, err, fs.ErrNotExist)
}

func TestLock_Exclusive(t *testing.T) {
	p := pooltest.NewPool(t, "")
	pooltest.Must(t, p.Lock())
	pooltest.Must(t, p.Lock())
	other := pooltest.OpenPool(t, p.Path())
	err := other.Lock()
	pooltest.WantError(t, err, btrfs.ErrInUse)
	pooltest.Must(t, p.Close())
	pooltest.Must(t, other.Lock())
}

func TestMounts_ListsAll(t *testing.T) {
	p := pooltest.NewPool(t, "")
	pooltest.NewShare(t, p, "a")
	pooltest.Must(t, os.Mkdir(filepath.Join(p.Path(), "dir"), 0o700))
	share, dir := pooltest.Bind(t, filepath.Join(p.Path(), "a")), pooltest.Bind(t, filepath.Join(p.Path(), "dir"))
	pooltest.Must(t, p.Claim("peer:a"))
	mounts, err := btrfs.Mounts()
	pooltest.Must(t, err)
	got := map[string]btrfs.Mount{}
	for _, m := range mounts {
		if m.UUID == p.UUID() {
			got[m.Path] = m
			if m.Label != "pool" || m.Gone || m.Err != nil || m.ReadOnly {
				t.Errorf("mount is %+v", m)
			}
		}
	}
	if top := got[p.Path()]; len(got) != 3 || !top.Top || !top.Used || top.Owner != "peer:a" {
		t.Errorf("mounts are %+v", got)
	}
	for _, part := range []string{share, dir} {
		if m := got[part]; m.Top || m.Used || m.ID == got[p.Path()].ID {
			t.Errorf("a part of the pool is mounted as %+v", m)
		}
	}
}

func TestMounts_OmitsHidden(t *testing.T) {
	p, over := pooltest.NewPool(t, ""), pooltest.NewPool(t, "")
	pooltest.Run(t, "mount", "--bind", over.Path(), p.Path())
	t.Cleanup(func() { pooltest.Run(t, "umount", p.Path()) })
	mounts, err := btrfs.Mounts()
	pooltest.Must(t, err)
	if slices.ContainsFunc(mounts, func(m btrfs.Mount) bool { return m.UUID == p.UUID() }) {
		t.Errorf("mounts are %+v", mounts)
	}
}

func TestDir_CreatesPrivateDirectories(t *testing.T) {
	p := pooltest.NewPool(t, "")
	dir, err := p.Dir("send", "task")
	pooltest.Must(t, err)
	defer dir.Close() //nolint:errcheck // opened for reading
	for _, path := range []string{".btrmesh", ".btrmesh/send", ".btrmesh/send/task"} {
		info, err := os.Stat(filepath.Join(p.Path(), path))
		pooltest.Must(t, err)
		if info.Mode() != fs.ModeDir|0o700 {
			t.Errorf("%s has mode %v", path, info.Mode())
		}
	}
}

func TestDir_RejectsInsecureDirectory(t *testing.T) {
	for name, corrupt := range map[string]func(path string) error{
		"link":        func(path string) error { return os.Symlink(btrfstest.Canary(t), path) },
		"file":        func(path string) error { return os.WriteFile(path, nil, 0o600) },
		"open":        func(path string) error { return os.Mkdir(path, 0o755) },
		"other owner": func(path string) error { return errors.Join(os.Mkdir(path, 0o700), os.Chown(path, 1000, 0)) },
	} {
		t.Run(name, func(t *testing.T) {
			p := pooltest.NewPool(t, "")
			pooltest.Must(t, corrupt(filepath.Join(p.Path(), ".btrmesh")))
			if dir, err := p.Dir(); err == nil {
				_ = dir.Close()
				t.Error("Dir succeeded, want an error")
			}
		})
	}
}

func TestDir_RejectsInvalidComponents(t *testing.T) {
	p := pooltest.NewPool(t, "")
	dir, err := p.Dir("send")
	pooltest.Must(t, err)
	pooltest.Must(t, dir.Close())
	pooltest.Must(t, os.Symlink(btrfstest.Canary(t), filepath.Join(p.Path(), ".btrmesh/send/link")))
	for _, part := range []string{"", ".", "..", "a/b", "a\x00", strings.Repeat("x", 256), "link"} {
		if dir, err := p.Dir("send", part); err == nil {
			_ = dir.Close()
			t.Errorf("%q was opened", part)
		}
	}
}
