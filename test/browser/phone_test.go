//go:build root

package browser

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

//test:full
func TestPhone_FitsLongNamesAndShowsANewInvitation(t *testing.T) {
	const width, height, minTarget = 360, 640, 44
	a, b := paired(t)
	share := strings.Repeat("Familienfotos", 5)
	a.share(t, share)
	a.run(t, "task", "add", share, "--to", "nas-b", "--every", "1h", "--name", "long")
	a.run(t, "sync")

	holder := openBrowser(t, b)
	holder.open("/receive")
	holder.waitForText(share)
	holder.checkWidth("receive", width)
	source := openBrowser(t, a)
	source.open("/send")
	source.checkWidth("send", width)
	const lowest = `Math.min(...[...document.querySelectorAll(".switch")].map(e => e.offsetHeight))`
	if got := evaluate[int](source, lowest); got < minTarget {
		t.Errorf("a switch is %d pixels high", got)
	}

	source.do(chromedp.EmulateViewport(width, height))
	for _, page := range []string{"/appliances", "/setup"} {
		source.open(page + "?do=invite")
		source.submit("Create invitation")
		source.waitFor(`(line => line.top >= 0 && line.bottom <= document.querySelector(".nav").getBoundingClientRect().top)(
			byId("line").getBoundingClientRect())`)
	}
}
