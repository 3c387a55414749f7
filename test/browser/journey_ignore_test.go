//go:build root

package browser

import (
	"path/filepath"
	"testing"
)

//test:full
func TestJourney_LeaveFilesOutOfAVault(t *testing.T) {
	a := start(t, "nas-a")
	a.share(t, "home")
	a.write(t, "home/[old] films/one", "a film")
	a.write(t, "home/Thumbs.db", "clutter")
	dir := t.TempDir()
	a.run(t, "vault", "add", "box", filepath.Join(dir, "vault"), "--key-file", filepath.Join(dir, "key"))
	a.run(t, "protect", "--to", "box", "--yes")
	a.run(t, "sync")
	page := openBrowser(t, a)
	page.click("Shares", "home", "Measure")
	page.waitForText("Measure again")
	page.checkLayout("folders-with-a-vault")
	page.click("Leave out [old] films/…")
	page.toggle("Windows thumbnails (Thumbs.db)")
	page.waitForText("Thumbs.db: 1 file, 7")
	page.waitForText("films: 1 file, 6")
	page.checkLayout("leave-files-out")
	page.click("Save")
	a.run(t, "sync")
	page.waitForText(`Leaves out Thumbs.db, /\[old] films`)
}
