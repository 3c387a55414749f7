//go:build root

package monitor

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

// bind mounts a directory until the test ends.
func bind(t *testing.T, dir, at string) {
	t.Helper()
	if err := os.MkdirAll(at, 0o755); err != nil {
		t.Fatal(err)
	}
	lab.MustRun(t, "mount", "--bind", dir, at)
	t.Cleanup(func() { _ = syscall.Unmount(at, syscall.MNT_DETACH) }) // the test may have unmounted it
}

// paste runs a hint.
func paste(a *lab.Appliance, hint string) {
	a.T.Helper()
	command, _, _ := strings.Cut(strings.ReplaceAll(hint, "sudo ", ""), "  #")
	if args, isOwn := strings.CutPrefix(command, "btrmesh "); isOwn {
		a.Must(strings.Fields(args)...)
		return
	}
	lab.MustRun(a.T, "sh", "-c", command)
}

func wantMention(a *lab.Appliance, text string, command ...string) {
	a.T.Helper()
	if stdout, stderr, _ := a.Run(command...); !strings.Contains(stdout+stderr, text) {
		a.T.Errorf("%q does not mention %q:\n%s%s", command, text, stdout, stderr)
	}
}

//test:full
func TestMountInsideShare_WithholdsSafeUntilAccepted(t *testing.T) {
	t.Parallel()
	a, b, share := lab.TwoPaired(t)
	a.InPool("mkdir photos/archive; echo old > photos/archive/film")
	disk := lab.MountExt4(t, "16M")
	bind(t, disk, share+"/archive")
	const warning = "photos/archive is a mount inside photos"
	wantMention(a, warning, "protect", "--dry-run")
	wantMention(a, warning, "protect")
	a.Must("sync")
	lab.WantShares("uncovered", a, b)
	wantMention(a, warning, "status", "photos")
	wantMention(a, warning, "doctor")
	wantMention(a, warning, "recover", "--test")
	if page := a.Page("/", a.LogIn()); !strings.Contains(page, warning) || !strings.Contains(page, "code=share.mount_inside") {
		t.Errorf("the overview lacks the warning or its Dismiss button:\n%s", page)
	}

	paste(a, a.AwaitWarning("share.mount_inside").Hints[1].String())
	a.Must("status", "--check")
	lab.WantShares("safe", a, b)
	wantMention(a, warning, "rollback", "photos", "--to", "latest", "--yes")
	lab.MustRun(t, "umount", share+"/archive")
	bind(t, t.TempDir(), share+"/archive")
	a.InPool("echo new > photos/archive/film") // the directory may be in memory
	lab.WantShares("uncovered", a, b)
	lab.MustRun(t, "umount", share+"/archive")
	lab.WantShares("safe", a, b)
}

//test:full
func TestMountInsideShare_EndsWhenItsShareIsProtected(t *testing.T) {
	t.Parallel()
	a, b, share := lab.TwoPaired(t)
	bind(t, a.Share("films"), share+"/films")
	a.Must("protect", "photos")
	a.Must("sync")
	paste(a, a.AwaitWarning("share.mount_inside").Hints[0].String())
	lab.WantShares("safe safe", a, b)
}

//test:full
func TestMountInsideShare_BackupDiskWithOtherFiles(t *testing.T) {
	t.Parallel()
	a, _, share := lab.TwoPaired(t)
	disk := lab.MountExt4(t, "400M")
	bind(t, disk, share+"/usb")
	key := filepath.Join(t.TempDir(), "key")
	a.Must("vault", "add", "usb", disk+"/vault", "--key-file", key)
	a.Must("vault", "confirm", "usb", "--key-file", key)
	a.Must("protect", "--to", "usb", "--to", "nas-b")
	a.Must("sync")
	lab.WantShares("safe", a)

	a.InPool("mkdir photos/usb/films; echo only > photos/usb/films/wedding")
	lab.WantShares("uncovered", a)
	a.InPool("mv photos/usb/films/wedding photos/usb/vault")
	lab.WantShares("uncovered", a)
	a.InPool("rm photos/usb/vault/wedding")
	lab.WantShares("safe", a)
}

//test:full
func TestMountInsideShare_SkippedIsNotExcluded(t *testing.T) {
	t.Parallel()
	a, _, share := lab.TwoPaired(t)
	a.Must("protect")
	a.Must("sync")
	a.Must("restore", "photos", "--as", "photos/restored")
	a.Must("protect")
	bind(t, share+"/restored", share+"/work")
	a.Must("sync")
	lab.WantShares("uncovered", a)

	a.Must("protect", "--exclude", "photos/restored", "--yes")
	lab.WantShares("safe", a)
}

//test:full
func TestOverwrite_RefusesFilesThatNoSnapshotWouldHave(t *testing.T) {
	t.Parallel()
	a, _, share := lab.TwoPaired(t)
	a.InPool(`cd photos; mkdir video bound elsewhere; btrfs subvolume create covered; btrfs subvolume create excluded
		for dir in video bound covered excluded; do echo old > $dir/cut; done`)
	a.Must("protect")
	a.Must("sync")
	old := lab.Items[control.Snapshot](a, "snapshot", "list", "photos")[0].Name
	wantRefusal := func(dir string, paths ...string) {
		t.Helper()
		a.InPool("printf edit > photos/" + dir + "/cut")
		for _, path := range paths {
			_, stderr, exit := a.Run("restore", filepath.Join(share, path), "--at", old, "--overwrite", "--yes")
			if got := lab.ReadText(t, filepath.Join(share, dir, "cut")); exit == 0 || got != "edit" || !strings.Contains(stderr, "cannot save") {
				t.Errorf("the restore of %s exited with %d, and left %q in %s: %s", path, exit, got, dir, stderr)
			}
		}
	}
	disk := lab.MountExt4(t, "16M")
	for dir, shown := range map[string]string{"video": disk, "bound": share + "/elsewhere", "covered": disk} {
		bind(t, shown, filepath.Join(share, dir))
		wantRefusal(dir, dir+"/cut", dir)
		lab.MustRun(t, "umount", filepath.Join(share, dir))
	}
	a.Must("protect", "--exclude", "photos/excluded", "--yes")
	wantRefusal("excluded", "excluded/cut", ".")
}

//test:full
func TestRestore_DoesNotWriteBeneathAMountInAnExport(t *testing.T) {
	t.Parallel()
	a, _, share := lab.TwoPaired(t)
	a.InPool("mkdir photos/video; printf old > photos/video/cut")
	a.Must("protect")
	a.Must("sync")
	export := filepath.Join(a.Dir, "export")
	bind(t, share, export)
	lab.MustRun(t, "mount", "--make-private", export)
	bind(t, lab.MountExt4(t, "16M"), export+"/video")
	a.AwaitWarning("share.mount_inside")

	a.Must("restore", "photos/video/cut", "--to", export+"/video/copy")
	if got := lab.ReadText(t, export+"/video/copy"); got != "old" {
		t.Errorf("the copy has %q", got)
	}
	a.InPool("printf edit > " + export + "/video/cut")
	wantMention(a, "cannot save", "restore", export+"/video/cut", "--at", "latest", "--overwrite", "--yes")
	wantMention(a, "is a mount inside photos", "restore", export, "--at", "latest", "--overwrite", "--yes")
	if got := lab.ReadText(t, export+"/video/cut"); got != "edit" {
		t.Errorf("the file on the mount has %q", got)
	}
}

//test:full
func TestReplacedShare_WarnsWhileMountedOrChanged(t *testing.T) {
	t.Parallel()
	a, b, share := lab.TwoPaired(t)
	export := filepath.Join(a.Dir, "export")
	a.InPool("echo one > photos/one")
	bind(t, share, export)
	a.Must("protect")
	a.Must("sync")
	a.Must("restore", "photos", "--as", "photos-restored")
	a.InPool("mv photos photos-old; mv photos-restored photos")
	a.Must("sync")
	offersDeletion := func() bool { return strings.Contains(a.Must("status", "--json"), "subvolume delete") }

	stale := a.AwaitWarning("share.replaced_mounted")
	lab.WantShares("uncovered", a, b)
	if offersDeletion() {
		t.Error("status offers to delete a mounted share")
	}
	paste(a, stale.Hints[0].String())
	a.InPool("cat photos-old/one; printf two > " + export + "/two")
	a.WantInPool("photos/two", "two")
	bind(t, share+"-old", filepath.Join(a.Dir, "photos-old"))
	lab.WantShares("safe", a, b)

	a.InPool("echo late >> photos-old/one")
	changed := a.AwaitWarning("share.replaced_changed")
	lab.WantShares("uncovered", a, b)
	if offersDeletion() {
		t.Error("status offers to delete the only copy of a file")
	}
	paste(a, changed.Hints[2].String())
	a.InPool("cat photos-old/one")
	lab.WantShares("safe", a)
	a.InPool("echo later > photos-old/three")
	lab.WantShares("uncovered", a)
	paste(a, changed.Hints[1].String())
	lab.WantShares("safe safe", a, b)
	lab.WantSame(t, share+"-old", b.Newest("nas-a", "photos-old"))
}

//test:full
func TestReplacedShare_ItsExclusionSparesTheSuccessor(t *testing.T) {
	t.Parallel()
	a, _, _ := lab.TwoPaired(t)
	a.Must("protect")
	a.Must("sync")
	a.InPool("mv photos photos-old; btrfs subvolume snapshot photos-old photos")
	a.Must("sync")
	a.Must("protect", "--exclude", "photos-old")
	excluded := lab.Items[control.Policy](a, "policy", "list")[0].Exclude
	if tasks := lab.Items[control.Task](a, "task", "list"); len(excluded) != 1 || len(tasks) != 1 || !tasks[0].Enabled {
		t.Errorf("the policy excludes %q, and the tasks are %+v", excluded, tasks)
	}
}

//test:full
func TestFailover_ReportsTheMountOfAnEarlierOne(t *testing.T) {
	t.Parallel()
	a, b, _ := lab.TwoPaired(t)
	a.InPool("printf one > photos/one")
	a.Must("protect")
	a.Must("sync")
	export := filepath.Join(b.Dir, "export")
	bind(t, b.Share("photos"), export)
	b.InPool("btrfs subvolume delete photos")

	a.Must("pool", "allow", "tank", "nas-b")
	a.Must("handover", "--all", "--to", "nas-b", "--yes")
	wantMention(b, "still shows a deleted subvolume", "failover", "--all", "--from", "nas-a", "--yes")
	paste(b, b.AwaitWarning("share.deleted_mounted").Hints[0].String())
	if got := lab.ReadText(t, export+"/one"); got != "one" {
		t.Errorf("clients read %q", got)
	}
	lab.WantShares("safe", b)
}

//test:full
func TestReplicaMountedForAShare_IsReported(t *testing.T) {
	t.Parallel()
	a, b, _ := lab.TwoPaired(t)
	replicateDaily(a, b)
	export := filepath.Join(b.Dir, "data")
	bind(t, b.Newest("nas-a", "photos"), export)
	lab.WantShares("safe", b)
	b.Share("data")
	paste(b, b.AwaitWarning("share.replica_mounted").Hints[0].String())
	b.InPool("printf own > " + export + "/file")
	b.WantInPool("data/file", "own")
	b.Must("status", "--check")
}

//test:full
func TestUncopiedData_GetsOneNote(t *testing.T) {
	t.Parallel()
	a, _, share := lab.TwoPaired(t)
	pool := filepath.Dir(share)
	bind(t, lab.MountExt4(t, "16M"), pool+"/used")
	bind(t, lab.MountExt4(t, "16M"), pool+"/empty")
	a.InPool(`echo x > taxes.ods; echo x > used/film; btrfs subvolume snapshot -r photos photos.1
		btrfs subvolume create 2019; btrfs property set -ts 2019 ro true`)
	want := strings.ReplaceAll("the disk POOL/used", "POOL", pool)
	wantMention(a, want, "protect")
	a.Must("sync")
	lab.WantShares("safe safe safe", a)
	wantMention(a, want, "status", "--verbose")

	a.Must("notice", "dismiss", "data.uncopied")
	status, _ := a.Overview()
	if slices.ContainsFunc(status.Value.Warnings, func(c control.Condition) bool { return c.Code == "data.uncopied" }) {
		t.Error("the dismissed note is still shown")
	}
}
