//go:build root

package btrfs_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/pooltest"
)

func TestFreeze_RequiresNoWriters(t *testing.T) {
	p := pooltest.NewPool(t, "")
	share := pooltest.NewShare(t, p, "photos")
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
	p := pooltest.NewPool(t, "")
	share := pooltest.NewShare(t, p, "photos")
	file, err := os.Create(filepath.Join(p.Path(), share.Name, "file"))
	pooltest.Must(t, err)
	pooltest.Must(t, file.Truncate(4096))
	mapping, err := syscall.Mmap(int(file.Fd()), 0, 4096, syscall.PROT_WRITE, syscall.MAP_SHARED)
	pooltest.Must(t, err)
	pooltest.Must(t, file.Close())

	if err := p.Freeze(t.Context(), share); !errors.As(err, new(*btrfs.InUseError)) {
		t.Errorf("Freeze() = %v, want an InUseError", err)
	}
	pooltest.Must(t, syscall.Munmap(mapping))
	pooltest.Must(t, p.Freeze(t.Context(), share))
}

func TestFreeze_FailsWhenWritersCannotBeRuledOut(t *testing.T) {
	if !btrfstest.InPIDNamespace(t) || !btrfstest.WithoutCapability(t, "lease") {
		return
	}
	p := pooltest.NewPool(t, "")
	share := pooltest.NewShare(t, p, "photos")
	foreign := filepath.Join(p.Path(), share.Name, "foreign")
	pooltest.Must(t, os.WriteFile(foreign, nil, 0o600))
	pooltest.Must(t, os.Chown(foreign, 65534, 65534))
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
	p := pooltest.NewPool(t, "")
	share := pooltest.NewShare(t, p, "photos")
	dir := filepath.Join(p.Path(), share.Name, "dir")
	pooltest.Must(t, os.Mkdir(dir, 0o700))
	file, err := os.Create(filepath.Join(dir, "file"))
	pooltest.Must(t, err)
	// A descriptor that is queued on a socket is open, but no process lists it.
	sockets, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	pooltest.Must(t, err)
	pooltest.Must(t, syscall.Sendmsg(sockets[0], []byte{0}, syscall.UnixRights(int(file.Fd())), nil, 0))
	pooltest.Must(t, file.Close())

	if err := p.Freeze(t.Context(), share); !errors.As(err, new(*btrfs.InUseError)) {
		t.Errorf("Freeze() = %v, want an InUseError", err)
	}
	pooltest.Must(t, errors.Join(syscall.Close(sockets[0]), syscall.Close(sockets[1])))
	pooltest.Must(t, p.Freeze(t.Context(), share))
}
