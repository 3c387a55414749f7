//go:build root

package browser

import (
	"path/filepath"
	"strings"
	"testing"
)

//test:full
func TestJourney_VaultAndRecovery(t *testing.T) {
	playVaultAndRecovery(t, (*tab).checkLinksAndWidths)
}

//test:long
func TestAccessibility_VaultAndRecovery(t *testing.T) {
	playVaultAndRecovery(t, (*tab).checkLayout)
}

//nolint:thelper // a failure must name the line of its step
func playVaultAndRecovery(t *testing.T, checkPage pageCheck) {
	a := start(t, "nas-a")
	spare := start(t, "nas-b")
	const letter = "Dear Ada, the roof is fixed.\n"
	a.share(t, "documents")
	a.write(t, "documents/letter.txt", letter)
	location := filepath.Join(a.Dir, "usb")
	owner := openBrowser(t, a)

	owner.click("Set up btrmesh", "Add another kind of place…", "Folder")
	owner.set("Name of the place", "usb")
	owner.set("Folder", location)
	owner.toggle("Copy all shares there, every hour")
	owner.submit("Add vault")
	key := owner.text("#key")
	checkPage(owner, "vault-sheet")
	owner.click("Next: confirm the key")
	if strings.Contains(evaluate[string](owner, "document.documentElement.outerHTML"), key) {
		t.Error("the page that asks for the key shows it")
	}
	owner.fill("Recovery key", key)
	owner.submit("Confirm key")
	owner.waitForText("documents to usb")
	owner.submit("Protect")
	owner.waitForText("First copy complete for 1 of 1 share")
	owner.submit("Skip: Hear about problems")
	owner.click("Restore a test file…")
	owner.submit("Restore and compare")
	owner.waitForText("nas-a is set up")
	owner.click("Places", "Manage usb")
	checkPage(owner, "vault")

	owner.logIn(spare)
	a.stop(t)
	owner.click("Recover from a vault…")
	checkPage(owner, "vault-recover")
	owner.set("Location", location)
	owner.set("Recovery key", key)
	owner.click("Open the vault")
	owner.waitForText("It holds documents")
	checkPage(owner, "vault-takeover")
	owner.submit("Confirm")
	owner.waitForText("Took over vault usb from nas-a")
	if owner.text("h1") != "Recover onto nas-b" { // on a busy machine, the job has moved to the background
		owner.clickIn("#jobs", "Recover…")
	}
	owner.submit("Recover")
	owner.waitForText("Recovered the shares")
	spare.wantFile(t, "documents/letter.txt", letter)
	spare.wantFile(t, "documents/one.jpg", string(make([]byte, 1<<20)))
}
