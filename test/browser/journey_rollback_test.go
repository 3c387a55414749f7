//go:build root

package browser

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// filesPerShare is enough for the mass-change guard.
const filesPerShare = 20

// protectAll gives the appliance the policy of the quick start, and waits for the first copies.
func (a *appliance) protectAll(t *testing.T) {
	t.Helper()
	a.run(t, "policy", "add", "everything", "--all", "--copies", "1", "--every", "5m")
	a.run(t, "sync")
}

// eachDocument calls do with the path of every file of the shares, relative to the pool.
func eachDocument(shares []string, do func(name string)) {
	for _, share := range shares {
		for i := range filesPerShare {
			do(fmt.Sprintf("%s/letter-%d.txt", share, i))
		}
	}
}

func (a *appliance) wantNoFile(t *testing.T, name string) {
	t.Helper()
	if _, err := os.Lstat(filepath.Join(a.pool, name)); !os.IsNotExist(err) {
		t.Fatalf("%s on %s: %v; want no such file", name, a.Name, err)
	}
}

//test:full
func TestJourney_RollBackAfterMassChange(t *testing.T) {
	a, b := paired(t)
	attacked := []string{"documents", "home", "home/kids", "photos"}
	for _, share := range append([]string{"music"}, attacked...) {
		a.share(t, share)
	}
	eachDocument(attacked, func(name string) { a.write(t, name, "Dear "+name) })
	a.protectAll(t)
	page := openBrowser(t, b)
	page.logIn(a)
	page.waitForText("All 4 replicated shares are safe")
	page.checkLayout("overview")

	eachDocument(attacked, func(name string) {
		check(t, os.Remove(filepath.Join(a.pool, name)))
		a.write(t, name+".locked", "Pay for "+name)
	})
	a.write(t, "music/new.ogg", "a good change")
	page.press("Sync all now")
	page.waitForText("Was that you? Many files in documents, home, photos were deleted or rewritten")
	page.waitForText("80 files in 3 shares were deleted or rewritten")
	page.waitForText("You still have your files as they were")
	page.checkLayout("overview-incident")
	page.click("See what changed")
	page.waitForText("letter-7.txt.locked")

	page.click("Overview", "Roll back…")
	page.waitForText("80 brought back, 0 replaced and 80 removed")
	page.checkLayout("rollback")
	page.toggle("photos")
	page.waitForText("60 brought back")
	page.toggle("photos")
	page.waitForText("80 brought back")
	page.press("Roll back")
	page.waitForText("The rollback is complete")
	eachDocument(attacked, func(name string) {
		a.wantFile(t, name, "Dear "+name)
		a.wantNoFile(t, name+".locked")
	})
	a.wantFile(t, "music/new.ogg", "a good change")
	page.screenshot("rollback-done")

	page.click("Undo rollback…", "Undo rollback")
	page.waitForText("The rollback was undone")
	eachDocument(attacked, func(name string) {
		a.wantFile(t, name+".locked", "Pay for "+name)
		a.wantNoFile(t, name)
	})

	// The source ends only its own warning, and links to the target.
	page.click("Sync all now")
	page.waitForText("Everything was copied")
	page.click("This was me…", "End the warning")
	page.waitForText("All 4 replicated shares are safe")
	page.click("End the warning… on nas-b")
	page.waitForText("End the warning on nas-b?")
	b.wantStored(t, "replica list", "mass_change")
	page.press("End the warning")
	page.waitForText("Ended the warning about documents from nas-a, home from nas-a, photos from nas-a")
	b.wantStored(t, "replica list", "!mass_change")
}
