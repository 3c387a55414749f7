//go:build root

package browser

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

const maxStepsToFirstRestore = 12

func TestJourney_OneNASAndADisk(t *testing.T) {
	playOneNASAndADisk(t, (*tab).checkLinksAndWidths)
}

//test:full
func TestAccessibility_OneNASAndADisk(t *testing.T) {
	playOneNASAndADisk(t, (*tab).checkLayout)
}

// mountExt4 mounts a new disk below /mnt, where the web UI looks for one.
func mountExt4(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("/mnt", "btrmesh-") //nolint:usetesting // see above
	if err != nil {
		t.Fatal(err)
	}
	image, usb := filepath.Join(t.TempDir(), "disk.img"), filepath.Join(dir, "usb")
	t.Cleanup(func() {
		_ = syscall.Unmount(usb, syscall.MNT_DETACH) // the test may have unplugged it
		check(t, os.RemoveAll(dir))
	})
	command(t, "mkfs.ext4", "-q", image, "128M")
	command(t, "mount", "--mkdir", image, usb)
	return usb
}

//nolint:thelper // a failure must name the line of its step
func playOneNASAndADisk(t *testing.T, checkPage pageCheck) {
	usb := mountExt4(t)
	nas, laptop := newHomeNetwork(t)
	a := nas.start(t, "nas-a")
	const letter = "Dear Ada, the roof is fixed.\n"
	command(t, "btrfs", "subvolume", "create", filepath.Join(a.pool, "documents"))
	a.write(t, "documents/letter.txt", letter)
	owner := laptop.openSetupLink(t, nas, a)
	before := owner.steps

	checkPage(owner, "disk-login")
	owner.set("New password", "correct horse")
	owner.submit("Save password and log in")
	checkPage(owner, "disk-new")
	owner.click("Set up btrmesh")
	checkPage(owner, "disk-setup")
	owner.click("Add a USB disk…")
	if offered := evaluate[int](owner, `document.querySelectorAll("select[name=pool] option").length`); offered > 2 {
		owner.set("Disk", usb) // this machine has further disks
	}
	owner.wantValue("Disk", usb)
	owner.waitForText("new and encrypted")
	checkPage(owner, "disk-add")
	owner.submit("Add disk")
	key := owner.text("#key")
	checkPage(owner, "disk-sheet")
	owner.click("Next: confirm the key")
	owner.set("Recovery key", key)
	owner.submit("Confirm key")
	owner.waitForText("First copy complete for 1 of 1 share")
	owner.click("Restore a test file…")
	owner.submit("Restore and compare")
	owner.waitForText("from usb")
	a.wantFile(t, "documents/letter.restore-test.txt", letter)
	if steps := owner.steps - before; steps > maxStepsToFirstRestore {
		t.Errorf("the first restore took %d steps, want at most %d", steps, maxStepsToFirstRestore)
	}
	t.Logf("%d steps", owner.steps-before)
	checkPage(owner, "disk-restored")

	eventually(t, "the disk is unmounted", func() bool { return syscall.Unmount(usb, 0) == nil })
	owner.click("Overview")
	owner.waitForText("documents was last copied")
	owner.waitForText("until you plug in usb, which is due by")
	checkPage(owner, "disk-away")
}
