//go:build root

package browser

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

func TestRestoreDialog_UsesChosenSnapshot(t *testing.T) {
	source, target := start(t, "nas-a"), start(t, "nas-b")
	code := regexp.MustCompile(`bm1-[A-Za-z0-9-]+`).FindString(source.run(t, "pair", "invite", "--no-wait"))
	target.run(t, "pair", "join", code, "--at", source.address, "--receive-into", "tank")
	source.share(t, "photos")
	for i, content := range []string{"oldest", "newest"} {
		if err := os.WriteFile(filepath.Join(source.pool, "photos", "note"), []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
		if i == 0 {
			source.run(t, "task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600")
		}
		source.run(t, "task", "run", "photos-nas-b", "--wait")
	}

	page := newTab(t, newBrowser(t), target, "status of 404") // for the deleted snapshot
	const replica = "/receive/photos@nas-a"
	openOldestRow := func() {
		evaluate[bool](page, `document.querySelector("tbody tr:last-child .act a").focus(), true`)
		page.do(chromedp.KeyEvent(kb.Enter))
		page.waitFor(`document.querySelector("#restore:modal") !== null`)
	}
	restoreAs := func(name string) ([]byte, error) {
		page.fill("Name of the new share", name)
		page.press("Restore")
		page.waitFor(`location.search === "" && document.readyState === "complete"`)
		return os.ReadFile(filepath.Join(target.pool, name, "note"))
	}

	page.open(replica)
	openOldestRow()
	if got, err := restoreAs("first"); string(got) != "oldest" {
		t.Errorf("restored %q, %v; want the oldest snapshot", got, err)
	}

	// A choice made in a cancelled dialog must not override the row.
	openOldestRow()
	evaluate[int](page, `document.getElementById("snapshot").selectedIndex = 0`)
	page.press("Cancel")
	openOldestRow()
	if got, err := restoreAs("second"); string(got) != "oldest" {
		t.Errorf("after a cancelled dialog: restored %q, %v; want the oldest snapshot", got, err)
	}

	// Retention may delete a snapshot while its row is on the screen.
	page.open(replica + "?snapshot=20200101T000000Z#restore")
	if got, err := restoreAs("third"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("deleted snapshot: restored %q, %v; want nothing", got, err)
	}
}

func TestNewTaskForm_DoesNotReplaceMissingShare(t *testing.T) {
	a := start(t, "nas-a")
	a.share(t, "photos")
	page := newTab(t, newBrowser(t), a)
	page.open("/tasks/new?share=tank:deleted")
	if got := evaluate[string](page, `document.getElementById("share").value`); got != "tank:deleted" {
		t.Errorf("selected share = %q, want tank:deleted", got)
	}
}
