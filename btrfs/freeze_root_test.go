//go:build root

package btrfs_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/internal/machine/openfiles"
	"btrmesh/test/support/btrfstest"
)

func TestFreeze_RequiresNoWriters(t *testing.T) {
	p := newPool(t, "")
	share := newShare(t, p, "photos")
	path := filepath.Join(p.Path(), share.Name, "file")
	open, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	var busy *btrfs.InUseError
	if err := p.Freeze(t.Context(), share); !errors.As(err, &busy) || !strings.Contains(busy.By[0], "btrfs") {
		t.Errorf("with an open file: %v", err)
	}
	if _, err := open.WriteString("it stays writable"); err != nil {
		t.Error(err)
	}
	if err := open.Close(); err != nil {
		t.Fatal(err)
	}
	read, err := os.Open(path) // readers do not prevent a freeze
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = read.Close() }()
	for range 2 { // Freeze is idempotent
		if err := p.Freeze(t.Context(), share); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(path, nil, 0o600); !errors.Is(err, syscall.EROFS) {
		t.Errorf("write to a frozen share: %v", err)
	}
	if err := p.Thaw(t.Context(), share); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Error(err)
	}
}

func TestFreeze_RefusesWritableMapping(t *testing.T) {
	p := newPool(t, "")
	share := newShare(t, p, "photos")
	file, err := os.Create(filepath.Join(p.Path(), share.Name, "file"))
	must(t, err)
	must(t, file.Truncate(4096))
	mapping, err := syscall.Mmap(int(file.Fd()), 0, 4096, syscall.PROT_WRITE, syscall.MAP_SHARED)
	must(t, err)
	must(t, file.Close())

	if err := p.Freeze(t.Context(), share); !errors.As(err, new(*btrfs.InUseError)) {
		t.Errorf("Freeze() = %v, want an InUseError", err)
	}
	must(t, syscall.Munmap(mapping))
	must(t, p.Freeze(t.Context(), share))
}

func TestFreeze_FailsWhenWritersCannotBeRuledOut(t *testing.T) {
	if !btrfstest.InPIDNamespace(t) || !btrfstest.WithoutCapability(t, "lease") {
		return
	}
	p := newPool(t, "")
	share := newShare(t, p, "photos")
	foreign := filepath.Join(p.Path(), share.Name, "foreign")
	must(t, os.WriteFile(foreign, nil, 0o600))
	must(t, os.Chown(foreign, 65534, 65534))
	if err := p.Freeze(t.Context(), share); err == nil || !strings.Contains(err.Error(), "CAP_LEASE") {
		t.Errorf("Freeze() = %v, want an error that names CAP_LEASE", err)
	}
	if err := os.WriteFile(filepath.Join(p.Path(), share.Name, "file"), nil, 0o600); err != nil {
		t.Errorf("share did not stay writable: %v", err)
	}
}

func TestFreeze_FindsWriterThatIsNotInProc(t *testing.T) {
	if !btrfstest.InPIDNamespace(t) {
		return
	}
	p := newPool(t, "")
	share := newShare(t, p, "photos")
	dir := filepath.Join(p.Path(), share.Name, "dir")
	must(t, os.Mkdir(dir, 0o700))
	file, err := os.Create(filepath.Join(dir, "file"))
	must(t, err)
	// A descriptor that is queued on a socket is open, but no process lists it.
	sockets, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	must(t, err)
	must(t, syscall.Sendmsg(sockets[0], []byte{0}, syscall.UnixRights(int(file.Fd())), nil, 0))
	must(t, file.Close())

	if err := p.Freeze(t.Context(), share); !errors.As(err, new(*btrfs.InUseError)) {
		t.Errorf("Freeze() = %v, want an InUseError", err)
	}
	must(t, errors.Join(syscall.Close(sockets[0]), syscall.Close(sockets[1])))
	must(t, p.Freeze(t.Context(), share))
}

func TestFreeze_FindsALoopDeviceWhenEveryProcessIsVisible(t *testing.T) {
	c := newRevertCase(t, "truncate -s 1M disk.img", "")
	device := strings.TrimSpace(c.sh("losetup --find --show disk.img"))
	defer run(t, "losetup", "--detach", device)
	processes := t.TempDir()
	err := onOwnThread(func() error { // with a /proc that lists no process which could refuse an inspection
		if err := syscall.Unshare(syscall.CLONE_NEWNS); err != nil {
			return err
		}
		if err := syscall.Mount("", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, ""); err != nil {
			return err
		}
		return errors.Join(
			syscall.Mount("proc", processes, "proc", 0, ""),
			syscall.Mount("none", "/proc", "tmpfs", 0, ""),
			os.Symlink(processes+"/self", "/proc/self"),
			c.pool.Freeze(t.Context(), c.request.Share),
		)
	})
	if !errors.As(err, new(*btrfs.InUseError)) || !strings.Contains(err.Error(), "disk.img") {
		t.Errorf("Freeze() = %v, want an InUseError that names the image", err)
	}
}

func TestPreviewIdle_FindsWritersInItsScope(t *testing.T) {
	c := newRevertCase(t, "mkdir busy idle", "")
	share := c.request.Share
	file, err := os.Create(filepath.Join(c.pool.Path(), share.Name, "busy/file"))
	must(t, err)
	for _, folder := range []string{"", "busy"} {
		err := c.pool.PreviewIdle(t.Context(), share, folder)
		if busy, ok := errors.AsType[*btrfs.InUseError](err); !ok || !strings.Contains(busy.By[0], "btrfs") {
			t.Errorf("PreviewIdle(%q) = %v, want an InUseError that names this process", folder, err)
		}
	}
	must(t, c.pool.PreviewIdle(t.Context(), share, "idle"))
	must(t, file.Close())
	must(t, c.pool.PreviewIdle(t.Context(), share, ""))
}

func TestCheckIdle_ReportsProgress(t *testing.T) {
	c := newRevertCase(t, "mkdir folder; touch $(seq 1000); cd folder; touch $(seq 1000)", "")
	var got []openfiles.Checked
	ctx := openfiles.WithProgress(t.Context(), func(_ string, files openfiles.Checked) { got = append(got, files) })
	must(t, c.pool.CheckIdle(ctx, c.request.Share))
	must(t, c.pool.CheckFolderIdle(ctx, c.request.Share, "folder"))
	must(t, c.pool.Freeze(ctx, c.request.Share))
	if want := []openfiles.Checked{1000, 2000, 1000, 1000, 2000}; !slices.Equal(got, want) {
		t.Errorf("got the reports %d, want %d", got, want)
	}
}
