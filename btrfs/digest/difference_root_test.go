//go:build root

package digest_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/test/support/btrfstest"
)

// someACL is an ACL with one named user; see linux/posix_acl_xattr.h.
var someACL = []byte{
	2, 0, 0, 0,
	0x01, 0, 6, 0, 0xff, 0xff, 0xff, 0xff,
	0x02, 0, 7, 0, 0xe8, 3, 0, 0,
	0x04, 0, 4, 0, 0xff, 0xff, 0xff, 0xff,
	0x10, 0, 4, 0, 0xff, 0xff, 0xff, 0xff,
	0x20, 0, 0, 0, 0xff, 0xff, 0xff, 0xff,
}

// populate fills dir with entries of various types.
func populate(t *testing.T, dir string) {
	t.Helper()
	big := make([]byte, 1<<20)
	big[900_000] = 1
	for _, err := range []error{
		os.MkdirAll(dir+"/sub/deep", 0o755),
		os.WriteFile(dir+"/-first", []byte("x"), 0o644),
		os.WriteFile(dir+"/big", big, 0o644),
		os.WriteFile(dir+"/file", []byte("some text"), 0o644),
		os.WriteFile(dir+"/sub/inner", nil, 0o644),
		os.WriteFile(dir+"/sub/deep/file", []byte("x"), 0o644),
		os.Link(dir+"/file", dir+"/linked"),
		os.Link(dir+"/big", dir+"/sub/big"),
		os.Symlink("file", dir+"/symlink"),
		unix.Mknod(dir+"/null", unix.S_IFCHR|0o666, int(unix.Mkdev(1, 3))),
		unix.Mkfifo(dir+"/fifo", 0o644),
		unix.Setxattr(dir+"/file", "user.k", []byte("v"), 0),
	} {
		must(t, err)
	}
}

func TestCompare_ReportsEachDifference(t *testing.T) {
	pool := btrfstest.NewPool(t, btrfstest.PoolOptions{})
	root, err := os.Open(pool.Path())
	must(t, err)
	defer func() { must(t, root.Close()) }()
	must(t, btrfs.CreateSubvolume(root, "share"))
	share := filepath.Join(pool.Path(), "share")
	populate(t, share)
	original, err := os.Open(share)
	must(t, err)
	defer func() { must(t, original.Close()) }()

	write := func(path string, at int64) func(string) error {
		return func(dir string) error {
			f, err := os.OpenFile(dir+path, os.O_RDWR, 0)
			if err != nil {
				return err
			}
			_, err = f.WriteAt([]byte("X"), at)
			return errors.Join(err, f.Close())
		}
	}
	attribute := func(path, name string, value []byte) func(string) error {
		return func(dir string) error { return unix.Lsetxattr(dir+path, name, value, 0) }
	}
	replace := func(path string, with func(path string) error) func(string) error {
		return func(dir string) error { return errors.Join(os.Remove(dir+path), with(dir+path)) }
	}
	for _, c := range []struct {
		name   string
		change func(dir string) error // timestamps are restored afterwards
		want   []string
	}{
		{"nothing", func(string) error { return nil }, nil},
		{"a byte", write("/-first", 0), []string{"-first: content"}},
		{"a byte of a file with two names", write("/sub/big", 900_000), []string{"big: content"}},
		{"a byte among zeros", write("/big", 1), []string{"big: content"}},
		{"a size", func(dir string) error { return os.Truncate(dir+"/big", 2<<20) }, []string{"big: content"}},
		{"permissions", func(dir string) error {
			return unix.Chmod(dir+"/-first", 0o4644)
		}, []string{"-first: permissions"}},
		{"permissions of a directory", func(dir string) error {
			return unix.Chmod(dir+"/sub", 0o700)
		}, []string{"sub: permissions"}},
		{"permissions of the root", func(dir string) error { return unix.Chmod(dir, 0o700) }, []string{".: permissions"}},
		{"owner", func(dir string) error { return os.Lchown(dir+"/symlink", 1000, -1) }, []string{"symlink: owner"}},
		{"group", func(dir string) error { return os.Lchown(dir+"/fifo", -1, 1000) }, []string{"fifo: owner"}},
		{"attribute", attribute("/file", "user.k", []byte("w")), []string{"file: attributes", "linked: attributes"}},
		{"attribute of a link", attribute("/symlink", "trusted.k", []byte("w")), []string{"symlink: attributes"}},
		{"long attribute", attribute("/-first", "user.k", make([]byte, 5000)), []string{"-first: attributes"}},
		{"ACL", attribute("/sub", "system.posix_acl_default", someACL), []string{"sub: attributes"}},
		{
			"capability", attribute("/-first", "security.capability",
				append([]byte{1, 0, 0, 2, 0, 0x20}, make([]byte, 14)...)), []string{"-first: attributes"},
		},
		{"symlink target", replace("/symlink", func(at string) error {
			return os.Symlink("else", at)
		}), []string{"symlink: content"}},
		{"device", replace("/null", func(at string) error {
			return unix.Mknod(at, unix.S_IFCHR|0o666, int(unix.Mkdev(1, 5)))
		}), []string{"null: content"}},
		{"type", replace("/fifo", func(at string) error { return os.Mkdir(at, 0o644) }), []string{"fifo: type"}},
		{"file removed", func(dir string) error {
			return os.Remove(dir + "/sub/inner")
		}, []string{"sub/inner: missing on the source"}},
		{"directory removed", func(dir string) error {
			return os.RemoveAll(dir + "/sub/deep")
		}, []string{"sub/deep: missing on the source"}},
		{"file added", func(dir string) error {
			return os.WriteFile(dir+"/sub/new\n\xff", nil, 0o600)
		}, []string{`"sub/new\n\xff": missing on the target`}},
		{"hard link added", func(dir string) error {
			return os.Link(dir+"/-first", dir+"/z")
		}, []string{"-first: hard links", "z: missing on the target"}},
		{"hard link broken", replace("/linked", func(at string) error {
			return errors.Join(os.WriteFile(at, []byte("some text"), 0o644), unix.Setxattr(at, "user.k", []byte("v"), 0))
		}), []string{"file: hard links", "linked: hard links"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			must(t, btrfs.CreateSnapshot(root, "changed", original, false))
			changed := filepath.Join(pool.Path(), "changed")
			must(t, c.change(changed))
			must(t, copyTimes(share, changed))
			wantDifferences(t, open(t, share, 0), open(t, changed, 0), c.want...)
			must(t, exec.Command("rm", "-r", changed).Run())
		})
	}
	must(t, btrfs.CreateSnapshot(root, "changed", original, false))
	must(t, os.Chtimes(pool.Path()+"/changed/sub/inner", time.Time{}, time.Unix(0, 1)))
	wantDifferences(t, open(t, share, 0), open(t, pool.Path()+"/changed", 0), "sub/inner: modification time")
}

// copyTimes copies access and modification times from one tree to another.
func copyTimes(from, to string) error {
	return filepath.WalkDir(from, func(path string, _ os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		var st unix.Stat_t
		if err := unix.Lstat(path, &st); err != nil {
			return err
		}
		below, err := filepath.Rel(from, path)
		if err != nil {
			return err
		}
		err = unix.UtimesNanoAt(unix.AT_FDCWD, filepath.Join(to, below), []unix.Timespec{st.Atim, st.Mtim},
			unix.AT_SYMLINK_NOFOLLOW)
		if errors.Is(err, unix.ENOENT) {
			return nil
		}
		return err
	})
}
