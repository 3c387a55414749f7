//go:build root

package btrfs_test

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/image"
	"btrmesh/test/support/btrfstest"
)

// newPool mounts a fresh image for one test.
func newPool(t *testing.T, options string) *btrfs.Pool {
	t.Helper()
	return openPool(t, mount(t, newImage(t), options))
}

func newImage(t *testing.T) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "image")
	must(t, image.Create(file, 2<<30, "pool"))
	return file
}

func mount(t *testing.T, file, options string) string {
	t.Helper()
	m, err := image.Mount(file, t.TempDir(), options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := m.Close(); err != nil {
			t.Error(err)
		}
	})
	return m.Path()
}

func openPool(t *testing.T, path string) *btrfs.Pool {
	t.Helper()
	p, err := btrfs.OpenPool(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = p.Close() })
	return p
}

func openDir(t *testing.T, path string) *os.File {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() })
	return f
}

// newShare creates the subvolume name in p, along with any parent directories.
func newShare(t *testing.T, p *btrfs.Pool, name string) btrfs.Share {
	t.Helper()
	path := filepath.Join(p.Path(), name)
	must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(t, btrfs.CreateSubvolume(openDir(t, filepath.Dir(path)), filepath.Base(path)))
	s, err := p.Share(t.Context(), name)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("error is %v, want one that wraps %v", err, want)
	}
}

func TestPool_IdentityAndSpace(t *testing.T) {
	p := newPool(t, "")
	if m := btrfs.MountAt(p.Path()); m.UUID.IsZero() || m.UUID != p.UUID() || m.Label != "pool" {
		t.Errorf("mount is %+v", m)
	}
	space, err := p.Space()
	must(t, err)
	if space.Total != 2<<30 || space.Profile != "single" || space.ReadOnly {
		t.Errorf("space is %+v", space)
	}
	if space.Free == 0 || space.Unallocated == 0 || space.Metadata == 0 || space.Free > space.Total {
		t.Errorf("free space is %+v", space)
	}
}

func TestSpace_ReadOnlyPool(t *testing.T) {
	space, err := newPool(t, "ro").Space()
	must(t, err)
	if !space.ReadOnly {
		t.Error("ReadOnly = false, want true")
	}
}

func TestOpenPool_NotBtrfs(t *testing.T) {
	_, err := btrfs.OpenPool("/proc")
	wantError(t, err, btrfs.ErrNotBtrfs)
	if err == nil || err.Error() != "open pool /proc: not on a btrfs file system but on proc" {
		t.Errorf("error is %v", err)
	}
}

func TestOpenPool_MissingPath(t *testing.T) {
	_, err := btrfs.OpenPool(filepath.Join(t.TempDir(), "none"))
	wantError(t, err, fs.ErrNotExist)
}

func TestLock_Exclusive(t *testing.T) {
	p := newPool(t, "")
	must(t, p.Lock())
	must(t, p.Lock())
	other := openPool(t, p.Path())
	err := other.Lock()
	wantError(t, err, btrfs.ErrInUse)
	must(t, p.Close())
	must(t, other.Lock())
}

func TestMounts_ListsAll(t *testing.T) {
	p := newPool(t, "")
	newShare(t, p, "a")
	must(t, os.Mkdir(filepath.Join(p.Path(), "dir"), 0o700))
	share, dir := bind(t, filepath.Join(p.Path(), "a")), bind(t, filepath.Join(p.Path(), "dir"))
	must(t, p.Claim("peer:a"))
	mounts, err := btrfs.Mounts()
	must(t, err)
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
	p, over := newPool(t, ""), newPool(t, "")
	run(t, "mount", "--bind", over.Path(), p.Path())
	t.Cleanup(func() { run(t, "umount", p.Path()) })
	mounts, err := btrfs.Mounts()
	must(t, err)
	if slices.ContainsFunc(mounts, func(m btrfs.Mount) bool { return m.UUID == p.UUID() }) {
		t.Errorf("mounts are %+v", mounts)
	}
}

func TestDir_CreatesPrivateDirectories(t *testing.T) {
	p := newPool(t, "")
	dir, err := p.Dir("send", "task")
	must(t, err)
	defer dir.Close() //nolint:errcheck // opened for reading
	for _, path := range []string{".btrmesh", ".btrmesh/send", ".btrmesh/send/task"} {
		info, err := os.Stat(filepath.Join(p.Path(), path))
		must(t, err)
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
			p := newPool(t, "")
			must(t, corrupt(filepath.Join(p.Path(), ".btrmesh")))
			if dir, err := p.Dir(); err == nil {
				_ = dir.Close()
				t.Error("Dir succeeded, want an error")
			}
		})
	}
}

func TestDir_RejectsInvalidComponents(t *testing.T) {
	p := newPool(t, "")
	dir, err := p.Dir("send")
	must(t, err)
	must(t, dir.Close())
	must(t, os.Symlink(btrfstest.Canary(t), filepath.Join(p.Path(), ".btrmesh/send/link")))
	for _, part := range []string{"", ".", "..", "a/b", "a\x00", strings.Repeat("x", 256), "link"} {
		if dir, err := p.Dir("send", part); err == nil {
			_ = dir.Close()
			t.Errorf("%q was opened", part)
		}
	}
}

func run(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %v: %v\n%s", name, args, err, out)
	}
	return string(out)
}
