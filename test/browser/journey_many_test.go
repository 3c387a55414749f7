//go:build root

package browser

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

//test:full
func TestJourney_GetManyFilesBack(t *testing.T) {
	a, _ := paired(t)
	scans, letters, singles := map[string]string{}, map[string]string{}, map[string]string{}
	for i := range 580 {
		scans[fmt.Sprintf("scans/page %03d.txt", i)] = fmt.Sprint(i)
	}
	scans["scans/._page 001.txt"] = "tags"
	for i := range 60 {
		letters[fmt.Sprintf("letters/%02d %s.txt", i, strings.Repeat("ä", 100))] = fmt.Sprint(i)
	}
	for i, folder := range []string{"2024/Spring", "2025/Summer in Italy", "2025/Summer in Italy", "2026/Birthday", "2026/Winter"} {
		singles[fmt.Sprintf("%s/IMG_%d.JPG", folder, i)] = landscape(i, 400, 300)
	}
	shares := map[string]map[string]string{"office": scans, "mail": letters, "photos": singles, "music": {"song": "la"}}
	for share, files := range shares {
		a.share(t, share)
		for name, content := range files {
			a.write(t, share+"/"+name, content)
		}
	}
	a.share(t, "photos/raw")
	singles["raw/negative"] = "n"
	a.write(t, "photos/raw/negative", "n")
	a.protectAll(t)
	remove := func(share string) {
		for name := range shares[share] {
			check(t, os.Remove(filepath.Join(a.pool, share, name)))
		}
	}
	wantBack := func(share string) {
		for name, content := range shares[share] {
			a.wantFile(t, share+"/"+name, content)
		}
	}
	remove("office")
	remove("photos")
	check(t, exec.Command("btrfs", "subvolume", "delete", filepath.Join(a.pool, "music")).Run())

	owner := openBrowser(t, a)
	owner.open("/restore")
	owner.waitFor(`!document.querySelector("progress")`)
	owner.waitFor(`document.querySelector('[aria-label="View IMG_4.JPG"] img')?.naturalWidth > 0`)
	if listed := owner.text("#found"); strings.Contains(listed, "._page") || !strings.Contains(owner.text("#found section"), "music") {
		t.Errorf("the recent deletions are %s", listed)
	}
	if grids := evaluate[int](owner, `document.querySelectorAll(".pictures").length`); grids != 1 {
		t.Errorf("the pictures of four small folders are in %d grids", grids)
	}
	owner.checkLayout("found-many")
	if got := unzip(t, owner.download("main", "Download all 580 in office/scans", "scans.zip")); !maps.Equal(got, scans) {
		t.Errorf("the archive has %d files, or other content", len(got))
	}
	owner.submit("Restore all 580 in office/scans")
	owner.waitForText("Restored 580 of 580 items")
	if lines := strings.Count(owner.text("main"), "/office/scans/page"); lines > 5 {
		t.Errorf("the result names %d files", lines)
	}
	wantBack("office")
	owner.submit("Restore all 6 in photos")
	owner.waitForText("Restored 6 of 6 items")
	wantBack("photos")
	owner.click("Restore the share music")
	owner.submit("Restore")
	owner.waitForText("Restored music")
	wantBack("music")

	remove("mail")
	owner.open("/shares/tank:mail?path=letters&deleted=yes")
	evaluate[bool](owner, `document.querySelectorAll("[name=select]").forEach(box => box.checked = true); true`)
	if got := unzip(t, owner.download("main", "Download selected", "letters.zip")); !maps.Equal(got, letters) {
		t.Errorf("the archive has %d files, or other content", len(got))
	}
	owner.click("Restore selected")
	owner.submit("Restore")
	owner.waitForText("Restored 60 of 60 items")
	wantBack("mail")

	a.write(t, "mail/letters/later.txt", "new")
	owner.click("Undo restore…")
	owner.waitForText("Would remove 60 files")
	owner.submit("Undo restore")
	owner.waitForText("Removed 60 files")
	if left, err := os.ReadDir(filepath.Join(a.pool, "mail/letters")); err != nil || len(left) != 1 {
		t.Errorf("the undo has left %v, %v", left, err)
	}
}
