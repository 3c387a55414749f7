//go:build root

package browser

import (
	"bytes"
	"image"
	"image/color"
	"image/jpeg"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// landscape returns a photo of hills under a sky. Each number gives other colours.
func landscape(t *testing.T, number int) string {
	t.Helper()
	picture := image.NewRGBA(image.Rect(0, 0, 800, 600))
	for x := range 800 {
		horizon := 360 + int(60*math.Sin(float64(x)/110+float64(number)))
		for y := range 600 {
			shade := color.RGBA{R: uint8(60 + number*47%150), G: uint8(130 + y/6), B: uint8(250 - y/5), A: 255}
			if y > horizon {
				shade = color.RGBA{R: uint8(30 + number*31%110), G: uint8(200 - y/5), B: 50, A: 255}
			}
			picture.SetRGBA(x, y, shade)
		}
	}
	var file bytes.Buffer
	check(t, jpeg.Encode(&file, picture, nil))
	return file.String()
}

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
		files[italy+name] = landscape(t, i)
	}
	files["Family Archive/Unsorted/IMG_3001.JPG"] = landscape(t, 7)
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

	owner.submit("Restore all 2 in Family Archive/2026/Summer in Italy")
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
