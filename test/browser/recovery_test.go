//go:build root

package browser

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/chromedp/chromedp"
)

// noise returns incompressible text.
func noise(size int) string {
	data := make([]byte, size)
	rand.Read(data)
	return string(data)
}

func (l lab) massChange() {
	for i := range 20 {
		l.a.write(l.t, fmt.Sprint("photos/album/", i), rand.Text())
	}
	l.replicate("with an album")
	check(l.t, os.RemoveAll(filepath.Join(l.a.pool, "photos/album")))
	l.replicate("after a mistake")
	l.b.wantStored(l.t, "replica list", "mass_change")

	page := l.right
	page.open(replicaPage)
	page.waitForText("were deleted or rewritten")
	page.click("Overview")
	page.waitForText("21 files in photos on nas-a were deleted or rewritten") // the album and the note
	l.checkPage(page, "mass-change")
	page.click("See what changed")
	page.focus("#files", "Download album/19")
	page.click("Overview", "This was me…")
	page.submit("End the warning")
	l.b.wantStored(l.t, "replica list", "!mass_change")
}

// transfers cancels a slow handover and its run, and then sends a rewritten file as a delta.
func (l lab) transfers() {
	page, movie := l.left, noise(4<<20)
	l.a.run(l.t, "task", "edit", "pictures", "--bwlimit", "16K")
	l.a.write(l.t, "photos/movie", movie)
	page.open(taskPage)
	page.click("Hand over…")
	page.submit("Hand over")
	l.checkPage(page, "job")
	page.click("Shares", "Cancel job")
	page.waitForText("it was cancelled")
	page.clickIn("#jobs .bad", "Close")
	page.waitFor(`!document.querySelector("#jobs .bad")`)
	l.a.wantStored(l.t, showTask, `"phase":"active"`)
	page.open(taskPage)
	page.submit("Cancel")
	l.a.wantStored(l.t, "task history pictures", `"result":"cancelled"`)

	l.a.run(l.t, "task", "edit", "pictures", "--bwlimit", "off")
	l.replicate("with a movie")
	l.a.write(l.t, "photos/movie", movie+"credits")
	l.replicate("with a longer movie")
	page.waitForText("of unchanged data")
	page.click("Change settings…")
	page.toggle("Advanced settings")
	page.set("Delta transfer", "off")
	page.submit("Save")
	l.a.wantStored(l.t, showTask, `"delta":"off"`)
}

// replaceAndRecover gives the source's name and shares to a new appliance, and finally removes that.
func (l lab) replaceAndRecover() {
	l.a.write(l.t, "home/inner/letter", photo)
	l.a.run(l.t, "task", "run", "home-inner-nas-b", "--wait")
	l.left.do(chromedp.Navigate("about:blank"))
	l.a.stop(l.t)
	holder := l.right
	holder.click("Receive", "home-inner-nas-b", "Browse files")
	if got := holder.download("main", "Download letter", "letter"); string(got) != photo {
		l.t.Errorf("while the source is down, the download differs: %d bytes", len(got))
	}
	holder.click("Shares", "photos") // its copy is on the stopped appliance
	holder.waitForText("This page may be incomplete")

	replace := func(successor string) {
		holder.click("Appliances", "Name the successor…")
		holder.fill("Lost appliance", "nas-a")
		holder.fill("Successor", successor)
		holder.click("Replace")
		holder.waitForText("cannot be undone")
		holder.submit("Confirm")
	}
	replace("Not paired")
	successor := start(l.t, "nas-a")
	code := regexp.MustCompile(`bm1-[A-Za-z0-9-]+`).FindString(l.b.run(l.t, "pair", "invite", "--no-wait"))
	successor.run(l.t, "pair", "join", code, "--at", l.b.Listen)
	replace("nas-a")

	successor.wantStored(l.t, "recover --dry-run", "home/inner")
	page := holder.newTab(successor)
	page.click("Appliances", "Recover…")
	page.waitForText("Copying resumes for")
	l.checkPage(page, "recover")
	page.submit("Recover")
	page.waitForText("Recovered the shares")
	successor.wantFile(l.t, "home/inner/letter", photo)
	successor.wantStored(l.t, "task list", "home-nas-b")

	holder.click("Appliances", "Manage nas-a", "Remove nas-a")
	holder.toggle("It is lost or stolen")
	holder.set("Type the name to confirm: nas-a", "nas-a")
	holder.submit("Remove nas-a")
	l.b.wantStored(l.t, "appliance list", `!"name":"nas-a"`)
}

// corrupt damages the block of the appliance's disk image that starts with prefix.
func (a *appliance) corrupt(t *testing.T, prefix string) {
	t.Helper()
	disk, err := os.OpenFile(a.image, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { check(t, disk.Close()) }()
	chunk := make([]byte, 1<<20)
	for offset := int64(0); ; offset += int64(len(chunk)) {
		if _, err := disk.ReadAt(chunk, offset); err != nil {
			t.Fatalf("search the image: %v", err)
		}
		if i := bytes.Index(chunk, []byte(prefix)); i >= 0 {
			_, err := disk.WriteAt([]byte{^prefix[0]}, offset+int64(i))
			check(t, err)
			return
		}
	}
}

func (l lab) repair() {
	page, scan := l.right, noise(256<<10)
	l.a.write(l.t, "photos/scan", scan)
	l.replicate("with a scan")
	l.b.corrupt(l.t, scan[:32])
	page.open(replicaPage)
	page.click("Repair…")
	page.submit("Repair")
	page.waitForText("repaired 1 file")
	page.waitFor(`document.querySelector(".points .badge.bad") !== null`) // the older snapshot
	l.checkPage(page, "repaired")
	page.click("Browse files")
	if got := page.download("main", "Download scan", "scan"); string(got) != scan {
		l.t.Errorf("the repaired file differs: %d bytes", len(got))
	}
}
