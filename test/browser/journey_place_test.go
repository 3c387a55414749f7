//go:build root

package browser

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"btrmesh/test/support/sftptest"
)

//test:full
func TestJourney_SSHServer(t *testing.T) { playSSHServer(t, (*tab).checkLinksAndWidths) }

//test:long
func TestAccessibility_SSHServer(t *testing.T) { playSSHServer(t, (*tab).checkLayout) }

//nolint:thelper // a failure must name the line of its step
func playSSHServer(t *testing.T, checkPage pageCheck) {
	const maxSteps = 7
	a, server := start(t, "nas-a", `web.base_path = "/backup"`), sftptest.Start(t, t.TempDir())
	a.share(t, "documents")
	a.share(t, "photos")
	owner := openBrowser(t, a, "status of 403") // the questions
	owner.click("Places")

	owner.steps = 0
	owner.click("Add a place")
	checkPage(owner, "place-kinds")
	owner.click("SSH server")
	owner.set("Server", server.Address)
	owner.set("User name", sftptest.User)
	owner.set("Password", sftptest.Password)
	checkPage(owner, "place-ssh")
	owner.click("Connect")
	if got := owner.text("#question"); got != server.Fingerprint || evaluate[bool](owner, `!!document.querySelector(".problem, .bad")`) {
		t.Fatalf("want a question about %s: %s", server.Fingerprint, owner.text("main"))
	}
	checkPage(owner, "place-fingerprint")
	a.wantStored(t, "vault list", "!server")
	owner.submit("Yes, this is its fingerprint")
	if owner.steps > maxSteps {
		t.Errorf("it took %d steps, want at most %d", owner.steps, maxSteps)
	}
	checkPage(owner, "place-sheet")
	a.wantStored(t, "vault list", `"snapshots":2`)
	if _, err := os.Stat(filepath.Join(server.Home, "nas-a/config")); err != nil {
		t.Error(err)
	}

	key := owner.text("#key")
	owner.click("Next: confirm the key")
	owner.fill("Recovery key", key)
	owner.submit("Confirm key")
	checkPage(owner, "place-vault")
	owner.click("Places")
	checkPage(owner, "place-list")
	owner.click("Settings of server")
	owner.waitForText("No changes.")
	checkPage(owner, "place-settings")
	owner.set("How far back", "fits")
	owner.waitForText("4 months → 50 years")
	checkPage(owner, "place-settings-fits")
	owner.submit("Save")
	a.wantStored(t, "task show photos-server", `monthly=602"`, `"when_full":"thin"`)
	owner.click("Settings of server")
	owner.wantValue("How far back", "fits")
	owner.set("How far back", "other")
	owner.toggle("Advanced settings")
	checkPage(owner, "place-settings-all")

	owner.click("Cancel", "Places", "Add a place", "SSH server")
	owner.wantValue("Name of the place", "server-2")
	owner.set("Server", sftptest.User+"@"+server.Address)
	owner.set("Folder", "second")
	owner.click("Connect", "Yes, this is its fingerprint")
	checkPage(owner, "place-install-key")
	check(t, server.Authorize(owner.text("#question")))
	owner.submit("Try again")
	owner.waitForText("Created vault server-2")

	replaced, err := server.NewHostKey(t.Context(), "ed25519")
	check(t, err)
	a.stop(t)
	a.launch(t)
	owner.logIn(a)
	owner.click("Places", "Manage server", "Change…")
	checkPage(owner, "place-credentials")
	owner.click("Save")
	owner.waitForText("instead of " + server.Fingerprint)
	checkPage(owner, "place-other-fingerprint")
	owner.submit("Yes, this is its fingerprint")
	eventually(t, "the new host key", func() bool { return strings.Contains(a.run(t, "vault", "sheet", "server"), replaced) })

	for name, kind := range map[string]string{
		"disk": "USB disk", "bucket": "S3 bucket", "friend": "A friend's NAS", "folder": "Folder", "rest": "REST server",
	} {
		owner.click("Places", "Add a place", kind)
		checkPage(owner, "place-"+name)
	}
}

//test:long
func TestJourney_MakeRoom(t *testing.T) {
	const videoBytes = 20 << 20
	a, b := paired(t)
	a.share(t, "videos")
	b.run(t, "pool", "allow", "tank", "nas-a", "--quota", "75M")
	a.run(t, "protect", "--to", "nas-b", "--every", "1d", "--when-full", "stop", "--keep-at-least", "last=1", "--yes")
	record := func() {
		video := make([]byte, videoBytes)
		_, err := rand.Read(video)
		check(t, err)
		a.write(t, "videos/latest.mp4", string(video))
	}
	for range 3 {
		record()
		a.run(t, "sync")
	}
	record()
	a.wantRefusal(t, "--when-full thin", "sync")

	owner := openBrowser(t, a)
	owner.click("Make room…")
	owner.waitForText("which makes room")
	owner.checkLayout("make-room")
	owner.submit("Make room")
	owner.waitFor(`document.body.innerText.includes("is safe") && !document.body.innerText.includes("Make room…")`)
}
