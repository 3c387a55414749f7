//go:build root

package monitor

import (
	"syscall"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

// wantOnlyNotice requires a notice on a, and a mesh in which the only share is safe.
func wantOnlyNotice(text string, a, b *lab.Appliance) {
	a.T.Helper()
	lab.WantShares("safe", a, b)
	a.Must("status", "--check")
	b.Must("status", "--check")
	wantMention(a, text, "notice", "list")
}

//test:full
func TestMountInsideShare_WarnsOnlyOfFilesWithoutACopy(t *testing.T) {
	t.Parallel()
	a, b, share := lab.TwoPaired(t)
	a.InPool("mkdir photos/m; truncate -s 4M photos/image; mkfs.ext4 -q photos/image; cp photos/image outside")
	t.Cleanup(func() { _ = syscall.Unmount(share+"/m", syscall.MNT_DETACH) }) // the test may have failed before a mount
	a.Must("protect", "--all", "--exclude", "_top")
	a.Must("sync")
	for _, step := range []struct{ command, notice string }{
		{"mount -t tmpfs tmpfs photos/m; mkdir photos/m/sessions", "it is empty"},
		{"echo only >photos/m/sessions/.hidden", ""},
		{"rm photos/m/sessions/.hidden", "it is empty"},
		{"umount -l photos/m; mount -o loop,ro outside photos/m", ""},
		{"umount photos/m; mount -o loop photos/image photos/m", ""},
		{"mount -o remount,ro photos/m", "their image file"},
		{"mount -t tmpfs tmpfs photos/m/lost+found; echo only >photos/m/lost+found/file", ""},
		{"umount photos/m/lost+found", "their image file"},
		{"rm photos/image", ""},
	} {
		t.Log(step.command)
		a.InPool(step.command)
		if step.notice != "" {
			wantOnlyNotice(step.notice, a, b)
			continue
		}
		lab.WantShares("uncovered", a, b)
		wantMention(a, "its files are in no snapshot", "status", "--verbose")
	}
}

//test:full
func TestSameDisk_WarnsOnlyWhileAShareDependsOnIt(t *testing.T) {
	t.Parallel()
	a, b, _ := lab.TwoPaired(t)
	disk := t.TempDir()
	a.InPool("truncate -s 200M image; mkfs.ext4 -q image")
	lab.MustRun(t, "mount", "-o", "loop", a.Pool.Path()+"/image", disk)
	defer lab.MustRun(t, "umount", "--lazy", disk)
	a.Must("vault", "add", "box", disk+"/vault", "--key-file", a.Dir+"/key")
	a.Must("protect", "photos", "--yes")
	a.Must("protect", "--to", "box", "--all", "--exclude", "_top", "--yes")
	a.Must("sync")
	wantOnlyNotice("on the same disk", a, b)

	a.MakeShares("scans")
	wantUncountedSync(a)
	lab.WantShares("safe no_copy", a)
	if stdout, _, exit := a.Run("status", "--check"); exit == 0 {
		t.Errorf("the check passes:\n%s", stdout)
	}
	if warning := a.AwaitWarning("place.same_disk"); warning.Level == control.Note {
		t.Errorf("got only the notice %q", warning.Text)
	}
}
