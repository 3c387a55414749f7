//go:build root

package browser

import (
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
)

// wantStep waits until a step of the set-up has a state.
func (b *tab) wantStep(step, state string) {
	b.Helper()
	b.waitFor(`document.querySelector("#step-` + step + ` .state")?.innerText.trim() === "` + state + `"`)
}

//test:full
func TestJourney_FirstSetUp(t *testing.T) {
	playFirstSetUp(t, (*tab).checkLinksAndWidths)
}

//test:long
func TestAccessibility_FirstSetUp(t *testing.T) {
	playFirstSetUp(t, (*tab).checkLayout)
}

//nolint:thelper // a failure must name the line of its step
func playFirstSetUp(t *testing.T, checkPage pageCheck) {
	alerts := make(chan string, 100)
	webhook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		check(t, err)
		alerts <- string(body)
	}))
	defer webhook.Close()
	a := start(t, "nas-a")
	b := start(t, "nas-b")
	const letter = "Dear Ada, the roof is fixed.\n"
	a.share(t, "documents")
	a.write(t, "documents/letter.txt", letter)
	command(t, "btrfs", "subvolume", "create", filepath.Join(a.pool, "documents/2026"))
	a.write(t, "documents/2026/letter.txt", letter)
	source := openBrowser(t, a)
	holder := source.newTab(b)

	source.click("Set up btrmesh", "Create an invitation…")
	source.wantValue("Accept copies into pool", "tank")
	source.submit("Create invitation")
	checkPage(source, "setup-invitation")
	holder.click("Set up btrmesh", "Paste an invitation…")
	holder.set("Invitation", source.text("#line"))
	holder.set("Accept copies into pool", "")
	holder.submit("Join")
	source.waitForText("nas-b accepts no copies from here yet") // arrives as a live update
	holder.click("Accept copies here…")
	holder.submit("Accept copies")
	holder.waitForText("This appliance accepts copies from nas-a in tank")
	holder.wantStep("protect", "Not needed")
	holder.submit("Skip: Hear about problems")
	holder.waitForText("Nothing has a copy yet")

	source.open("/setup")
	source.waitForText("Your copies can go to tank on nas-b")
	source.click("Protect shares…")
	source.set("How far back", "other")
	source.set("Monthly: How far back", "")
	source.set("Weekly: How far back", "0")
	source.set("Daily: How far back", "30")
	source.waitFor(`/going back 2\d days/.test(document.getElementById("preview").innerText)`) // it depends on the hour
	checkPage(source, "setup-protect")
	source.submit("Protect shares")
	source.wantStep("protect", "Done")
	a.wantStored(t, "policy show everything", `"keep_target":"last=24,hourly=24,daily=30"`)

	source.click("Overview", "Continue set-up", "Add an app or webhook…")
	source.set("Service", "webhook")
	source.set("URL", webhook.URL)
	source.submit("Add channel")
	source.submit("Send test alert")
	eventually(t, "the test alert", func() bool { return len(alerts) > 0 && strings.Contains(<-alerts, "this is a test") })
	source.wantStep("alert", "Done")

	source.waitForText("First copy complete for 1 of 1 share")
	holder.waitForText("nas-b is set up")
	b.wantFile(t, b.copyOf(t, "documents")+"/letter.txt", letter)
	a.write(t, "documents/2026/letter.txt", "edited since")
	source.click("Restore a test file…")
	source.set("Share", "tank:documents/2026")
	source.waitForText("2026/letter.restore-test.txt")
	a.write(t, "documents/2026/letter.restore-test.txt", "written after the preview")
	source.click("Restore and compare")
	source.waitForText("letter.restore-test-2.txt, which the preview did not show")
	source.submit("Confirm")
	source.waitForText("nas-a is set up")
	source.waitForText("It matches the original")
	a.wantFile(t, "documents/2026/letter.restore-test-2.txt", letter)
	a.wantFile(t, "documents/2026/letter.txt", "edited since")
	checkPage(source, "setup-done")
}

//test:full
func TestJourney_SetUpFromPlainFolders(t *testing.T) {
	playSetUpFromFolders(t, (*tab).checkLinksAndWidths)
}

//test:long
func TestAccessibility_SetUpFromPlainFolders(t *testing.T) {
	playSetUpFromFolders(t, (*tab).checkLayout)
}

//nolint:thelper // a failure must name the line of its step
func playSetUpFromFolders(t *testing.T, checkPage pageCheck) {
	a := start(t, "nas-a")
	for _, folder := range []string{"Family photos & videos", "downloads"} {
		command(t, "mkdir", filepath.Join(a.pool, folder))
		a.write(t, folder+"/list.txt", folder)
	}
	owner := openBrowser(t, a)

	owner.click("Set up btrmesh")
	owner.waitForText("Found 1 share: _top.")
	owner.wantStep("data", "Done")
	checkPage(owner, "setup-folders")
	owner.wantStep("pair", "Next")
}

// copyOf returns the path in the pool of the newest copy of a share.
func (a *appliance) copyOf(t *testing.T, share string) string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(a.pool, ".btrmesh/replicas/*", share, "latest"))
	if err != nil || len(found) != 1 {
		t.Fatalf("copies of %s on %s: %q, %v", share, a.Name, found, err)
	}
	return strings.TrimPrefix(found[0], a.pool)
}
