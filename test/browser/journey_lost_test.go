//go:build root

package browser

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// TestJourney_LostAppliance rehearses and then recovers a 3-2-1 set-up: copies on nas-b and in a vault.
//
//test:long
func TestJourney_LostAppliance(t *testing.T) {
	source, holder := paired(t)
	album, negative := noise(3<<20), noise(1<<20)
	source.share(t, "photos")
	source.share(t, "photos/raw")
	source.write(t, "photos/album", album)
	source.write(t, "photos/raw/negative", negative)
	vault, keyFile := filepath.Join(holder.pool, "vault"), filepath.Join(t.TempDir(), "key")
	source.run(t, "vault", "add", "usb", vault, "--key-file", keyFile)
	source.run(t, "protect", "--to", "nas-b")
	source.run(t, "protect", "--to", "usb")
	source.run(t, "sync")

	page := openBrowser(t, source)
	page.click("Places", "Test a recovery…")
	page.submit("Start the test")
	page.waitForText("nas-b passed")
	page.waitForText("Recovery test of vault usb passed")
	there := page.newTab(holder)
	page.do(chromedp.Navigate("about:blank"))
	source.stop(t)

	successor := start(t, "nas-a")
	there.click("Places")
	there.waitForText("It is lost")
	there.checkLayout("places-lost")
	there.click("Overview")
	there.waitForText("It is lost")
	there.checkLayout("overview-lost")
	there.click("It is lost…", "Replace")
	there.submit("Confirm")
	invitation := there.text("#invitation")
	page = there.newTab(successor)
	page.click("Recover from another appliance…")
	page.set("Invitation", invitation)
	page.submit("Pair and show the plan")
	for i, want := range []string{`photos\s.*nas-b.*4\.2 MB\s+Create`, `photos/raw\s.*nas-b.*2\.1 MB\s+Create`} {
		row := page.text(fmt.Sprintf(`table[aria-label="Plan"] tbody tr:nth-child(%d)`, i+1))
		if !regexp.MustCompile("(?s)" + want).MatchString(row) {
			t.Errorf("row %d of the plan is %q", i+1, row)
		}
	}
	page.checkLayout("recovery-plan")
	page.submit("Recover")
	page.waitForText("Recovered the shares")
	successor.wantFile(t, "photos/album", album)
	successor.wantFile(t, "photos/raw/negative", negative)

	page.waitForText("had copies before the recovery")
	page.checkLayout("former-place")
	key, err := os.ReadFile(keyFile)
	check(t, err)
	page.click("Recover from it…")
	page.set("Location", vault)
	page.set("Recovery key", strings.TrimSpace(string(key)))
	page.click("Open the vault")
	page.submit("Confirm")
	page.open("/?do=recover")
	page.submit("Recover")
	successor.wantStored(t, "status", "photos-usb", "!place.former")
	successor.write(t, "photos/album", "after the recovery")
	successor.run(t, "sync")
	holder.wantCopy(t, "photos", "album", "after the recovery")
}
