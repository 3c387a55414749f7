//go:build root

package browser

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

//test:full
func TestJourney_FindDeletedPhotoInPool(t *testing.T) {
	playFindDeletedPhoto(t, toPool, (*tab).checkLinksAndWidths)
}

//test:full
func TestJourney_FindDeletedPhotoInVault(t *testing.T) {
	playFindDeletedPhoto(t, toVault, (*tab).checkLinksAndWidths)
}

//test:long
func TestAccessibility_FindDeletedPhoto(t *testing.T) {
	playFindDeletedPhoto(t, toPool, (*tab).checkLayout)
}

// toPool starts an appliance, and returns it with the name of a place for its copies.
func toPool(t *testing.T) (_ *appliance, place string) {
	t.Helper()
	a, _ := paired(t)
	return a, "nas-b"
}

func toVault(t *testing.T) (_ *appliance, place string) {
	t.Helper()
	a := start(t, "nas-a")
	a.run(t, "vault", "add", "usb", filepath.Join(a.Dir, "usb"), "--key-file", filepath.Join(a.Dir, "usb.key"))
	return a, "usb"
}

//nolint:thelper // a failure must name the line of its step
func playFindDeletedPhoto(t *testing.T, setUp func(*testing.T) (*appliance, string), checkPage pageCheck) {
	const (
		italy = "Family Archive/2026/Summer in Italy/"
		taxes = "documents/Taxes/Tax return 2025.pdf"
	)
	a, place := setUp(t)
	files := map[string]string{taxes: "%PDF taxes", "documents/School/Thesis final (2).docx": "thesis", "documents/Old drafts/a.txt": "a"}
	for i, name := range []string{"IMG_4001.JPG", "IMG_4002.JPG", "Zoë on the beach at Monterosso.jpg", "IMG_4004.JPG", "IMG_4005.JPG"} {
		files[italy+name] = landscape(i, 800, 600)
	}
	files["Family Archive/Unsorted/IMG_3001.JPG"] = landscape(7, 800, 600)
	a.share(t, "Family Archive")
	a.share(t, "documents")
	for name, content := range files {
		a.write(t, name, content)
	}
	a.run(t, "protect", "--to", place, "--keep-source", "1")
	a.run(t, "sync")
	move := func(from, to string) { check(t, os.Rename(filepath.Join(a.pool, from), filepath.Join(a.pool, to))) }
	move(italy+"IMG_4004.JPG", "Family Archive/Favourite.jpg")
	move("Family Archive/Unsorted", "Family Archive/2026/Spring")
	for _, name := range []string{
		taxes, "documents/Old drafts", italy + "IMG_4001.JPG", italy + "IMG_4002.JPG", italy + "Zoë on the beach at Monterosso.jpg",
	} {
		check(t, os.RemoveAll(filepath.Join(a.pool, name)))
	}
	a.run(t, "sync")
	if versions := a.run(t, "file", "versions", italy+"IMG_4002.JPG"); strings.Contains(versions, "nas-a:tank") {
		t.Fatalf("the source still has the photo:\n%s", versions)
	}

	owner := openBrowser(t, a)
	owner.open("/")
	before := owner.steps
	owner.click("Restore files")
	owner.waitFor(`!document.querySelector("progress")`)
	owner.waitFor(`(img => img?.complete && img.naturalWidth === 320)(document.querySelector('[aria-label="View IMG_4002.JPG"] img'))`)
	if listed := owner.text("#found"); strings.Contains(listed, "IMG_4004") || !strings.Contains(listed, "2 moved items hidden") {
		t.Errorf("the recent deletions are %s", listed)
	}
	checkPage(owner, "found-deleted")
	owner.submit("Restore IMG_4002.JPG")
	owner.waitForText("Restored 1 of 1 item")
	a.wantFile(t, italy+"IMG_4002.JPG", files[italy+"IMG_4002.JPG"])
	if clicks := owner.steps - before; clicks > 3 {
		t.Errorf("the restore took %d clicks", clicks)
	}

	owner.submit("Restore all 2 in Family Archive")
	owner.waitForText("Restored 2 of 2 items")
	a.wantFile(t, italy+"IMG_4001.JPG", files[italy+"IMG_4001.JPG"])
	owner.click("Show moved items")
	owner.waitForText("Moved to Favourite.jpg")
	owner.waitForText("Moved to 2026/Spring")
	checkPage(owner, "found-moved")

	owner.fill("Find a file", "2025 tax")
	owner.enter()
	owner.waitFor(`!document.querySelector("progress")`)
	checkPage(owner, "found-search")
	owner.submit("Restore Tax return 2025.pdf")
	owner.waitForText("Restored 1 of 1 item")
	a.wantFile(t, taxes, files[taxes])
}
