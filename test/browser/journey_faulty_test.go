//go:build root

package browser

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const lostFile = "documents/return.pdf"

// failDisk makes every read and write on the loop device at a mount point fail with an I/O error. It stays mounted.
func failDisk(t *testing.T, dir string) {
	t.Helper()
	command(t, "sync", "--file-system", dir)
	command(t, "find", dir, "-type", "f", "-exec", "dd", "if={}", "iflag=nocache", "count=0", "status=none", ";") // drops cached data
	device := strings.TrimSpace(command(t, "findmnt", "--noheadings", "--output", "SOURCE", "--mountpoint", dir))
	image := strings.TrimSpace(command(t, "losetup", "--noheadings", "--output", "BACK-FILE", device))
	check(t, os.Truncate(image, 0))
	command(t, "losetup", "--set-capacity", device)
}

// wantNotSafe waits until the overview gives a reason, and checks that it calls no share safe.
func (b *tab) wantNotSafe(reason string) {
	b.Helper()
	b.click("Overview")
	b.waitForText(reason)
	b.waitFor(`!/(is|are) safe/.test(document.body.innerText)`)
}

//test:long
func TestJourney_VaultDiskFails(t *testing.T) {
	const cause = "reports input/output errors"
	usb := mountExt4(t)
	a := start(t, "nas-a")
	a.share(t, "documents")
	a.write(t, lostFile, noise(1<<20))
	owner := openBrowser(t, a)
	owner.click("Places", "Add a place", "USB disk")
	owner.set("Disk", usb)
	owner.submit("Add disk")
	owner.confirmKey()
	owner.click("Overview")
	owner.waitForText("is safe")
	a.run(t, "protect", "--to", "usb", "--keep-source", "1", "--yes")
	a.deleteFromSource(t, lostFile)

	failDisk(t, usb)
	a.write(t, "documents/note", "new")
	if a.succeeds("sync") {
		t.Error("the sync to a failed disk succeeded")
	}
	owner.wantNotSafe(cause)
	if overview := owner.text("main"); strings.Contains(overview, "plug in") {
		t.Errorf("the overview takes the disk for unplugged: %s", overview)
	}
	owner.click("Places", "Manage usb")
	owner.waitForText(cause)
	owner.click("Overview", "Restore files")
	owner.waitForText("vault usb was not searched")
	owner.waitForText(cause)
}

//test:long
func TestJourney_PoolDiskFails(t *testing.T) {
	usb := mountBtrfs(t, "usb")
	a := prepare(t, "nas-a", "")
	a.Pools = append(a.Pools, "usb="+usb)
	a.launchUntilCleanup(t)
	a.run(t, "web", "listen", free(t))
	a.share(t, "documents")
	a.write(t, lostFile, noise(1<<20))
	a.write(t, "documents/contract.pdf", noise(2<<20))
	a.run(t, "protect", "--to", "nas-a:usb", "--keep-source", "1", "--yes")
	a.run(t, "sync")
	a.deleteFromSource(t, lostFile)
	owner := openBrowser(t, a, "status of ") // the failed restore
	owner.waitForText("is safe")

	failDisk(t, usb)
	owner.click("Restore files", "Restore return.pdf")
	owner.waitForText("the copy on nas-a:usb failed: read return.pdf: input/output error")
	if _, err := os.Stat(filepath.Join(a.pool, lostFile)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the failed restore left a file: %v", err)
	}
	owner.wantNotSafe("input/output error") // without a run
	a.write(t, "documents/note", "new")
	if a.succeeds("sync") {
		t.Error("the sync to a failed disk succeeded")
	}
	owner.wantNotSafe("pool usb")
}
