//go:build root

package browser

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

//test:full
func TestJourney_RestoreDeletedFile(t *testing.T) {
	playRestoreDeletedFile(t, (*tab).checkLinksAndWidths)
}

//test:long
func TestAccessibility_RestoreDeletedFile(t *testing.T) {
	playRestoreDeletedFile(t, (*tab).checkLayout)
}

//nolint:thelper // a failure must name the line of its step
func playRestoreDeletedFile(t *testing.T, checkPage pageCheck) {
	a, b := paired(t)
	for _, share := range []string{"documents", "documents/scans"} {
		a.share(t, share)
	}
	a.write(t, "documents/letter.txt", "first draft")
	a.write(t, "documents/Household/"+oddName, photo)
	a.write(t, "documents/scans/2026/passport.pdf", "scanned")
	a.write(t, "documents/scans/2026/visa.pdf", "stamped")
	a.run(t, "policy", "add", "everything", "--all", "--copies", "1", "--every", "5m")
	a.run(t, "sync")
	page := openBrowser(t, a, "net::ERR_") // it stays open while its daemon stops

	page.click("Shares")
	checkPage(page, "shares")
	page.click("documents")
	for _, name := range []string{"Household/" + oddName, "scans/2026/passport.pdf", "scans/2026/visa.pdf"} {
		check(t, os.Remove(filepath.Join(a.pool, "documents", name)))
	}
	a.write(t, "documents/letter.txt", "second draft, which is worse")

	// The page of the copy has no reason to reload, so it shows the new restore point through a live update.
	holder := page.newTab(b)
	holder.click("Shares", "documents from nas-a")
	page.submit("Sync now")
	const synced = "1 file changed, 1 deleted"
	holder.waitForText(synced)
	page.waitForText(synced)

	page.click("Deleted")
	checkPage(page, "share-deleted")
	page.submit("Restore Household/" + oddLabel)
	page.waitForText("Restored " + a.pool)
	a.wantFile(t, "documents/Household/"+oddName, photo)

	page.toggle("Select scans/2026/passport.pdf")
	page.toggle("Select scans/2026/visa.pdf")
	page.click("Restore selected")
	page.waitForText("from the newest restore point that has each")
	page.submit("Restore")
	page.waitForText("Restored 2 of 2 items")
	a.wantFile(t, "documents/scans/2026/passport.pdf", "scanned")
	a.wantFile(t, "documents/scans/2026/visa.pdf", "stamped")

	page.click("Shares", "documents", "Earlier restore point")
	if row := page.text("#files tbody"); !strings.Contains(row, "Changed") {
		t.Errorf("the edited letter is not marked: %s", row)
	}
	checkPage(page, "share")
	page.click("Restore letter.txt")
	a.wantFile(t, "documents/letter.txt", "second draft, which is worse")
	page.submit("Restore")
	page.waitForText("To undo this")
	a.wantFile(t, "documents/letter.txt", "first draft")

	a.stop(t)
	holder.click("Shares", "documents from nas-a")
	holder.fill("Find a file at any time", "passport")
	holder.enter()
	if got := holder.download("#files", "Download scans/2026/passport.pdf", "passport.pdf"); string(got) != "scanned" {
		t.Errorf("without the source, the download is %q", got)
	}
	holder.click("Restore scans/2026/passport.pdf")
	holder.submit("Restore")
	holder.waitForText("Restored " + b.pool)
	b.wantFile(t, "restored-passport.pdf", "scanned")
	checkPage(holder, "share-copy")
}
