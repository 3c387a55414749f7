//go:build root

package browser

import "testing"

//test:long
func TestOverview_ProgressSurvivesReloadAndRestart(t *testing.T) {
	a, b := paired(t)
	movie := noise(16 << 20)
	for _, share := range []string{"music", "videos"} {
		a.share(t, share)
		a.write(t, share+"/movie", movie)
	}
	page := openBrowser(t, a, "net::ERR_") // while the daemon restarts
	a.run(t, "policy", "add", "everything", "--all", "--copies", "1", "--every", "5m", "--bwlimit", "32K")
	const hasProgress = `document.querySelector("#overall progress[value]") !== null`
	page.waitFor(hasProgress)
	page.open("/")
	page.waitForText("Making the first copies")
	page.waitFor(hasProgress)
	page.checkLayout("overview-first-copy")

	evaluate[bool](page, "window.isSamePage = true")
	a.stop(t)
	page.waitForText("Disconnected since")
	a.launch(t)
	page.waitForText("This page is live")
	page.waitFor(hasProgress)

	a.run(t, "policy", "edit", "everything", "--bwlimit", "off")
	page.waitForText("Both replicated shares are safe")
	page.waitFor("window.isSamePage && !(" + hasProgress + ")")
	b.run(t, "restore", "videos@nas-a", "--as", "restored")
	b.wantFile(t, "restored/movie", movie)
}
