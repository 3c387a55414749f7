//go:build root

package browser

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"btrmesh/test/support/previewtest"
)

func landscape(seed, width, height int) string {
	return string(previewtest.JPEG(previewtest.Landscape(seed, width, height)))
}

// waitForPictures waits until the page has loaded a number of previews, including those that a browser would load later.
func (b *tab) waitForPictures(n int) {
	b.Helper()
	b.waitFor(fmt.Sprintf(`[...document.querySelectorAll("main img")].filter(
		img => (img.loading = "eager", img.complete && img.naturalWidth > 0)).length === %d`, n))
}

// checkPhone checks that the first of some elements is on the first screen of a phone, and that no extension is split.
func (b *tab) checkPhone(selector string) {
	b.Helper()
	b.do(chromedp.EmulateViewport(390, 844))
	const hidden = `(scrollTo(0, 0), Math.ceil(document.querySelector(%q).getBoundingClientRect().top + 44 -
		document.querySelector(".nav").getBoundingClientRect().top))`
	if pixels := evaluate[int](b, hidden, selector); pixels > 0 {
		b.Errorf("%s begins %d pixels too low for the first screen", selector, pixels)
	}
	const wrapped = `[...document.querySelectorAll(".unbroken")].filter(
		e => e.offsetHeight > 1.5 * parseFloat(getComputedStyle(e).lineHeight)).map(e => e.innerText).join()`
	if names := evaluate[string](b, wrapped); names != "" {
		b.Errorf("these names wrap: %s", names)
	}
}

//test:full
func TestJourney_SeeAPictureAndGetItBack(t *testing.T) {
	playSeeAPicture(t, (*tab).checkLinksAndWidths)
}

//test:long
func TestAccessibility_SeeAPictureAndGetItBack(t *testing.T) {
	playSeeAPicture(t, (*tab).checkLayout)
}

//nolint:thelper // a failure must name the line of its step
func playSeeAPicture(t *testing.T, checkPage pageCheck) {
	const album = "photos/2026/Summer in Italy/"
	a, _ := paired(t)
	a.share(t, "photos")
	for i := range 8 {
		a.write(t, fmt.Sprintf("%sIMG_400%d.JPG", album, i), landscape(i, 900, 600))
	}
	a.write(t, album+"PXL_20260714_153012345.PORTRAIT.jpg", landscape(9, 600, 900))
	a.write(t, album+"Scan of the ferry ticket.jpg", "broken")
	a.write(t, album+"MVI_4010.MOV", "a film")
	a.write(t, album+"Packing list.txt", "Passports\n<b>Sun cream</b>\n")
	dir := t.TempDir()
	a.run(t, "vault", "add", "box", filepath.Join(dir, "vault"), "--key-file", filepath.Join(dir, "key"))
	a.run(t, "policy", "add", "nearby", "--all", "--every", "1h", "--to", "nas-b")
	a.run(t, "policy", "add", "offsite", "--all", "--every", "1h", "--to", "box", "--ignore", "*.iso")
	a.run(t, "sync")
	check(t, os.Remove(filepath.Join(a.pool, album, "IMG_4001.JPG")))
	check(t, os.Remove(filepath.Join(a.pool, album, "IMG_4002.JPG")))
	for _, name := range []string{"IMG_4006.JPG", "MVI_4010.MOV"} {
		check(t, os.Rename(filepath.Join(a.pool, album, name), filepath.Join(a.pool, "photos/2026", name)))
	}
	a.write(t, album+"IMG_4003.JPG", landscape(20, 900, 600))
	a.run(t, "sync")

	page := openBrowser(t, a)
	page.waitForText("box leaves some files out")
	checkPage(page, "overview-safe")
	page.clickIn("#copies .end", "box")
	page.waitForText("Left out of photos in box: *.iso")
	page.click("Shares", "photos")
	page.checkPhone("#files tbody tr")
	page.toggle("Show the timeline")
	page.waitFor(`document.querySelector(".timeline").offsetHeight > 0`)
	page.toggle("More for this share")
	page.toggle("More for this restore point")
	page.waitForText("Forget…")
	page.waitForText("Roll back to this time…")
	checkPage(page, "share-menus")

	page.click("2026", "Summer in Italy", "Earlier restore point")
	page.waitForPictures(10)
	page.checkPhone("#files tbody tr")
	checkPage(page, "share-pictures")
	page.click("Packing list.txt")
	page.waitForText("<b>Sun cream</b>")
	checkPage(page, "viewer-text")

	page.click("Shares", "photos", "Deleted")
	page.waitForPictures(2)
	checkPage(page, "share-deleted-pictures")
	page.waitForText("2 moved items hidden")
	page.click("Show moved items")
	page.waitForPictures(3)
	checkPage(page, "share-moved")
	page.waitFor(`document.querySelector(".pictures").textContent.includes("Moved to 2026/IMG_4006.JPG")`)
	page.fill("Find a file at any time", "4001 italy")
	page.enter()
	page.waitForPictures(1)
	checkPage(page, "share-search")
	page.click("View IMG_4001.JPG", "Next")
	page.waitForPictures(1)
	checkPage(page, "viewer")
	page.submit("Restore IMG_4002.JPG")
	page.waitForText("Restored " + a.pool)
	a.wantFile(t, album+"IMG_4002.JPG", landscape(2, 900, 600))

	page.click("Next", "Versions")
	page.waitForPictures(2)
	checkPage(page, "versions-pictures")
	page.clickIn(lastRow, "Keep both versions of IMG_4003.JPG")
	page.waitForText("IMG_4003 (")
	kept, err := filepath.Glob(filepath.Join(a.pool, album, "IMG_4003 (*).JPG"))
	if err != nil || len(kept) != 1 {
		t.Fatalf("the second file is %q, %v", kept, err)
	}
	a.wantFile(t, strings.TrimPrefix(kept[0], a.pool), landscape(3, 900, 600))
	a.wantFile(t, album+"IMG_4003.JPG", landscape(20, 900, 600))
	page.clickIn(lastRow, "Replace IMG_4003.JPG")
	page.submit("Restore")
	page.waitForText("To undo this")
	a.wantFile(t, album+"IMG_4003.JPG", landscape(3, 900, 600))
}
