//go:build root

package browser

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"btrmesh/test/support/s3test"
	"btrmesh/test/support/sftptest"
)

//test:long
func TestJourney_RestoreFromABucket(t *testing.T) {
	server := s3test.Start(t, s3test.Options{})
	playRestoreFromVault(t, "cloud", func(owner *tab, _ *appliance) {
		owner.click("Places", "Add a place", "S3 bucket")
		owner.set("Endpoint", "http://"+server.Location.Host)
		owner.set("Bucket", server.Location.Bucket+"/"+server.Location.Prefix)
		owner.set("Access key", "S3TESTADMIN")
		owner.set("Secret key", s3test.SecretKey)
		owner.submit("Connect")
	})
}

//test:long
func TestJourney_RestoreFromAnSSHServer(t *testing.T) {
	server := sftptest.Start(t, t.TempDir())
	playRestoreFromVault(t, "server", func(owner *tab, _ *appliance) {
		owner.click("Places", "Add a place", "SSH server")
		owner.set("Server", server.Address)
		owner.set("User name", sftptest.User)
		owner.set("Password", sftptest.Password)
		owner.click("Connect")
		owner.submit("Yes, this is its fingerprint")
	})
}

//test:long
func TestJourney_RestoreFromAFriend(t *testing.T) {
	friend := start(t, "nas-b")
	playRestoreFromVault(t, "friend", func(owner *tab, a *appliance) {
		owner.logIn(friend)
		owner.click("Places", "Guests", "Host a friend's vault…")
		owner.set("Directory", friend.pool+"/guests/nas-a")
		owner.set("Quota", "1G")
		owner.submit("Create invitation")
		invitation := owner.text("#invitation")

		owner.logIn(a)
		owner.click("Places", "Add a place", "A friend's NAS")
		owner.set("Invitation", invitation)
		owner.submit("Add vault")
	})
}

// confirmKey continues from the recovery sheet of a new vault.
func (b *tab) confirmKey() {
	b.Helper()
	key := b.text("#key")
	b.click("Next: confirm the key")
	b.set("Recovery key", key)
	b.submit("Confirm key")
}

// deleteFromSource deletes a file, and syncs until no local snapshot has it. The tasks must keep one local snapshot.
func (a *appliance) deleteFromSource(t *testing.T, name string) {
	t.Helper()
	check(t, os.Remove(filepath.Join(a.pool, name)))
	a.run(t, "sync")
	if versions := a.run(t, "file", "versions", name); strings.Contains(versions, a.Name+":tank") {
		t.Fatalf("the source still has %s:\n%s", name, versions)
	}
}

// playRestoreFromVault gets back a file that only a vault has. addVault ends at the recovery sheet.
//
//nolint:thelper // a failure must name the line of its step
func playRestoreFromVault(t *testing.T, vault string, addVault func(owner *tab, a *appliance)) {
	const name = "documents/Taxes/return.pdf"
	content := noise(3 << 20) // several chunks
	a := start(t, "nas-a")
	a.share(t, "documents")
	a.write(t, name, content)
	owner := openBrowser(t, a, "status of 403") // the question about a fingerprint
	addVault(owner, a)
	owner.confirmKey()
	owner.click("Overview")
	owner.waitForText("is safe")

	a.run(t, "protect", "--to", vault, "--keep-source", "1", "--yes")
	a.deleteFromSource(t, name)
	owner.do(chromedp.Navigate("about:blank"))
	a.stop(t) // the restore must need nothing from the daemon's memory
	a.launch(t)

	owner.logIn(a)
	owner.click("Restore files")
	owner.waitFor(`!document.querySelector("progress")`)
	owner.submit("Restore return.pdf")
	owner.waitForText("Restored 1 of 1 item")
	a.wantFile(t, name, content)
}
