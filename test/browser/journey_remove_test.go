//go:build root

package browser

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// mountBtrfs mounts a new disk with a label below /mnt.
func mountBtrfs(t *testing.T, label string) string {
	t.Helper()
	dir := mountExt4(t)
	command(t, "umount", dir)
	image := filepath.Join(t.TempDir(), "btrfs.img")
	command(t, "truncate", "-s", "512M", image)
	command(t, "mkfs.btrfs", "-q", "-L", label, image)
	command(t, "mount", image, dir)
	return dir
}

// TestJourney_RemoveEveryKindOfPlace removes a vault, a btrfs disk and an appliance, and uses the first two again.
//
//test:full
func TestJourney_RemoveEveryKindOfPlace(t *testing.T) {
	usb := mountExt4(t)
	a := prepare(t, "nas-a", "")
	a.Pools = append(a.Pools, "shelf="+mountBtrfs(t, "shelf"))
	a.launchUntilCleanup(t)
	a.run(t, "web", "listen", free(t))
	a.invite(t, start(t, "nas-b"))
	a.share(t, "documents")
	a.write(t, "documents/letter", noise(1<<20))
	a.run(t, "protect", "--to", "nas-b", "--to", "nas-a:shelf", "--every", "1h", "--yes")
	owner := openBrowser(t, a)
	owner.click("Places", "Add a place", "USB disk")
	owner.set("Disk", usb)
	owner.submit("Add disk")
	key := owner.text("#key")
	owner.click("Next: confirm the key")
	owner.set("Recovery key", key)
	owner.submit("Confirm key")
	a.run(t, "sync")

	remove := func(name string) {
		t.Helper()
		owner.click("Places", "Manage "+name)
		owner.waitForText("documents")
		owner.checkLayout("place-" + name)
		owner.click("Remove " + name)
		owner.set("Type the name to confirm: "+name, name)
		owner.submit("Remove " + name)
		owner.waitForText("Removed " + name)
		a.run(t, "sync")
		a.run(t, "status", "--check")
	}
	remove("usb")
	remove("shelf")

	a.write(t, "documents/note", "new")
	owner.click("Overview", "Use it again…")
	owner.set("Recovery key", key)
	owner.submit("Open the vault")
	owner.submit("Protect")
	a.run(t, "protect", "--to", "nas-a:shelf", "--yes")
	a.run(t, "sync")
	for _, task := range []string{"documents-usb", "documents-nas-a"} {
		if runs := a.run(t, "task", "history", task, "--json"); strings.Count(runs, `"full"`) != 1 || !strings.Contains(runs, `"incremental"`) {
			t.Errorf("%s did not continue its history: %s", task, runs)
		}
	}
	remove("nas-b")
}

// doubleClick presses a button twice, and waits for the page that follows.
func (b *tab) doubleClick(name string) {
	b.Helper()
	b.focus("main", name)
	evaluate[bool](b, `window.pressed = document.activeElement; pressed.click();
		for (const delay of [5, 100]) setTimeout(() => pressed.click(), delay);
		window.previousPage = true`)
	b.waitFor(`!window.previousPage && document.readyState === "complete"`)
}

//test:full
func TestJourney_DoubleClick(t *testing.T) {
	var messages atomic.Int64
	service := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		messages.Add(1)
		time.Sleep(500 * time.Millisecond) // the second click falls into this time
	}))
	defer service.Close()
	a, _ := paired(t)
	a.share(t, "documents")
	address := filepath.Join(t.TempDir(), "url")
	check(t, os.WriteFile(address, []byte(service.URL), 0o600))
	a.run(t, "alert", "add", "webhook", "--file", address)
	owner := openBrowser(t, a)

	owner.open("/send?do=add&share=tank:documents&to=nas-b:tank")
	owner.doubleClick("Add replication task")
	owner.waitFor(`location.pathname.endsWith("/tasks/documents-nas-b")`)

	owner.open("/alerts")
	for range 2 {
		before := messages.Load()
		owner.doubleClick("Send test alert")
		owner.waitFor(`!!document.querySelector("main > .note.good")`)
		if sent := messages.Load() - before; sent != 1 {
			t.Errorf("a double click sent %d messages", sent)
		}
	}
}
