//go:build root

package inplace_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/inplace"
	"btrmesh/internal/machine/openfiles"
	"btrmesh/test/support/pooltest"
)

func TestFreeze_FindsALoopDeviceWhenEveryProcessIsVisible(t *testing.T) {
	c := newRevertCase(t, "truncate -s 1M disk.img", "")
	device := strings.TrimSpace(c.sh("losetup --find --show disk.img"))
	defer pooltest.Run(t, "losetup", "--detach", device)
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
	pooltest.Must(t, err)
	for _, folder := range []string{"", "busy"} {
		err := c.pool.PreviewIdle(t.Context(), share, folder)
		if busy, ok := errors.AsType[*btrfs.InUseError](err); !ok || !strings.Contains(busy.By[0], "inplace") {
			t.Errorf("PreviewIdle(%q) = %v, want an InUseError that names this process", folder, err)
		}
	}
	pooltest.Must(t, c.pool.PreviewIdle(t.Context(), share, "idle"))
	pooltest.Must(t, file.Close())
	pooltest.Must(t, c.pool.PreviewIdle(t.Context(), share, ""))
}

func TestCheckIdle_ReportsProgress(t *testing.T) {
	c := newRevertCase(t, "mkdir folder; touch $(seq 1000); cd folder; touch $(seq 1000)", "")
	var got []openfiles.Checked
	ctx := openfiles.WithProgress(t.Context(), func(_ string, files openfiles.Checked) { got = append(got, files) })
	pooltest.Must(t, c.pool.CheckIdle(ctx, c.request.Share))
	pooltest.Must(t, inplace.On(c.pool).CheckFolderIdle(ctx, c.request.Share, "folder"))
	pooltest.Must(t, c.pool.Freeze(ctx, c.request.Share))
	if want := []openfiles.Checked{1000, 2000, 1000, 1000, 2000}; !slices.Equal(got, want) {
		t.Errorf("got the reports %d, want %d", got, want)
	}
}
