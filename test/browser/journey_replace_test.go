//go:build root

package browser

import (
	"os"
	"path/filepath"
	"testing"
)

// wantCopy checks the newest copy that the appliance holds of a file in a share.
func (a *appliance) wantCopy(t *testing.T, share, name, want string) {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(a.pool, ".btrmesh/replicas/*", share, "latest", name))
	if err != nil || len(found) != 1 {
		t.Fatalf("%s holds %q of %s/%s, %v; want one copy", a.Name, found, share, name, err)
	}
	if got, err := os.ReadFile(found[0]); err != nil || string(got) != want {
		t.Fatalf("the copy of %s/%s on %s has %d other bytes, %v", share, name, a.Name, len(got), err)
	}
}

// TestJourney_ReplaceTarget pairs a new appliance, moves the copies to it, and removes the old one.
//
//test:long
func TestJourney_ReplaceTarget(t *testing.T) {
	source, old := paired(t)
	successor := start(t, "nas-c", `web.base_path = "/backup"`)
	album, letter := noise(12<<20), noise(2<<20)
	source.share(t, "photos")
	source.share(t, "documents")
	source.write(t, "photos/album", album)
	source.write(t, "documents/letter", "draft")
	source.run(t, "appliance", "site", "Home")
	successor.run(t, "appliance", "site", "Office")
	source.run(t, "protect", "--to", "nas-b", "--every", "1h")
	source.run(t, "sync")
	page := openBrowser(t, source)
	other := page.newTab(successor)

	page.click("Places", "Replace nas-b")
	page.waitForText("No other appliance can take the copies")
	page.click("Pair an appliance", "Invite…")
	page.submit("Create invitation")
	other.click("Places", "Add a place", "Another NAS", "Join…")
	other.set("Invitation", page.text("#line"))
	other.set("Accept copies into pool", "tank")
	other.submit("Join")
	page.waitForText("used by nas-c")

	source.write(t, "documents/letter", letter)
	page.click("Back to Places")
	page.waitFor(`document.querySelector('[aria-label="Open nas-c"]')?.href === "` + other.at + `/"`)
	page.waitFor(`document.getElementById("place-nas-b").innerText.includes("photos")`)
	page.checkLayout("places")
	page.click("Replace nas-b", "Choose the new place…")
	page.waitForText("photos to nas-c, about")
	page.checkLayout("replace-form")
	page.submit("Start copying")
	page.waitForText("2 of 2 moved")
	page.waitForText("No current copy depends on nas-b")
	page.checkLayout("replace")
	successor.wantCopy(t, "photos", "album", album)
	successor.wantCopy(t, "documents", "letter", letter)

	page.click("Remove nas-b…")
	page.set("Type the name to confirm: nas-b", "nas-b")
	page.submit("Remove nas-b")
	page.waitForText("All 2 places are connected")
	old.wantCopy(t, "photos", "album", album) // nothing was deleted

	source.write(t, "photos/album", "after the move")
	page.click("Send", "Run now photos-nas-c")
	source.wantStored(t, "task history photos-nas-c --limit 1", `"kind":"incremental"`, `"result":"ok"`)
	successor.wantCopy(t, "photos", "album", "after the move")
	page.click("Activity")
	page.waitForText("Removed the appliance nas-b")
	page.checkLayout("activity")
}

// TestLayout_ActivityAndPools checks the pages below Activity and Places that no other test checks.
//
//test:long
func TestLayout_ActivityAndPools(t *testing.T) {
	a, b := paired(t)
	a.share(t, "photos")
	a.run(t, "protect", "--to", "nas-b", "--every", "1h")
	a.run(t, "sync")
	a.write(t, "photos/unsent", "new")
	source := openBrowser(t, a)
	holder := source.newTab(b)
	for _, view := range []struct {
		page             *tab
		name, path, text string
	}{
		{source, "activity-year", "/activity?range=year", "Copied photos to nas-b"},
		{source, "run", "/tasks/photos-nas-b/runs/1", "The whole share"},
		{source, "conflicts", "/tasks/photos-nas-b/conflicts", "unsent"},
		{source, "disk", "/places?do=add-disk", "Add a USB disk"},
		{holder, "space", "/space", "photos from nas-a"},
	} {
		view.page.open(view.path)
		view.page.waitForText(view.text)
		view.page.checkLayout(view.name)
	}
}
