//go:build root

package browser

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

//test:full
func TestJourney_TellAChoreFromAnAttack(t *testing.T) {
	a, b := paired(t)
	letter := strings.Repeat("Dear reader, this is a letter.\n", 150)
	const attacked = 24
	nameOf := func(i int) string { return fmt.Sprintf("homes/ada/<img src=x> tax return for the year %d.txt", 2000+i) }
	a.share(t, "scans")
	a.share(t, "homes")
	eachDocument([]string{"scans/inbox", "homes/bob"}, func(name string) { a.write(t, name, letter) })
	for i := range attacked {
		a.write(t, nameOf(i), letter)
	}
	a.protectAll(t)
	page := openBrowser(t, b)
	page.logIn(a)

	check(t, os.RemoveAll(filepath.Join(a.pool, "scans/inbox")))
	page.press("Sync all now")
	page.waitForText("Many files in scans were deleted or rewritten; they can be restored")
	page.waitForText("20 files in scans were deleted or rewritten")
	page.checkLayout("overview-chore")

	for i := range attacked {
		a.write(t, nameOf(i), noise(8<<10))
	}
	a.write(t, "homes/bob/new.txt", "a good change")
	page.press("Sync all now")
	page.waitForText("The unreadable files in homes/ada include")
	page.waitForText("<img src=x> tax return")
	page.waitForText("Another open warning: 20 files in scans")
	page.checkLayout("overview-attack")
	page.click("Changes in scans")
	page.waitForText("inbox/letter-7.txt")

	page.click("Overview", "Roll back only the folder…")
	page.waitForText("The rest of the share stays as it is")
	page.press("Roll back")
	page.waitForText("The rollback is complete")
	for i := range attacked {
		a.wantFile(t, nameOf(i), letter)
	}
	a.wantFile(t, "homes/bob/new.txt", "a good change")

	page.click("This is normal for this share…")
	page.waitForText("changes of up to 40 files raise no alarm")
	page.checkLayout("routine")
	page.press("Treat them as normal")
	page.waitForText("Each target decides for itself")
	page.screenshot("routine-done")
	page.click("Shares", "scans")
	page.waitForText("nas-a does not warn if up to 40 files")
	page.checkLayout("share-routine")
	page.click("Warn again…", "Warn again")
	page.waitForText("nas-a warns about every mass change in scans again")
}
