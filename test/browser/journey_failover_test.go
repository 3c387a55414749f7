//go:build root

package browser

import (
	"testing"

	"github.com/chromedp/chromedp"
)

//test:full
func TestJourney_FailOverAndBack(t *testing.T) {
	a, b := paired(t)
	a.share(t, "home")
	a.share(t, "home/kids")
	a.write(t, "home/kids/essay", "first draft")
	a.protectAll(t)
	page := openBrowser(t, a)
	source := page.at
	page.logIn(b)
	a.stop(t)

	page.click("Fail over…") // appears once nas-a counts as offline
	page.waitForText("nas-a cannot be reached")
	page.checkLayout("failover")
	page.press("Fail over")
	page.waitForText("The failover is complete")
	b.wantFile(t, "home/kids/essay", "first draft")
	b.write(t, "home/kids/essay", "written on the stand-in")

	a.launch(t)
	a.link(t) // waits for the web UI; the earlier login survives the restart
	page.do(chromedp.Navigate(source))
	page.waitForText("Hand over…")
	page.screenshot("overview-taken-over")
	page.click("Hand over… on nas-b")
	page.waitForText("The shares become read-only on nas-b")
	page.press("Hand over")
	page.waitForText("The handover is complete")
	page.screenshot("handed-over")
	page.click("Fail back… on nas-a")
	page.waitForText("How to undo")
	page.screenshot("failback")
	page.press("Fail back")
	page.waitForText("The failback is complete")
	a.wantFile(t, "home/kids/essay", "written on the stand-in")

	a.write(t, "home/kids/essay", "finished at home")
	page.press("Sync all now")
	page.waitForText("Everything was copied")
	page.waitForText("The replicated share is safe")
	page.screenshot("failed-back")
	a.wantFile(t, "home/kids/essay", "finished at home")
}

//test:long
func TestJourney_EndAFailoverWithoutAFailback(t *testing.T) {
	a, b := paired(t)
	a.share(t, "home")
	a.write(t, "home/essay", "first draft")
	a.protectAll(t)
	page := openBrowser(t, a)
	source := page.at
	page.logIn(b)
	standIn := page.at
	failOver := func() {
		page.do(chromedp.Navigate(standIn + "/?do=failover&from=nas-a"))
		page.press("Fail over")
		page.waitForText("The failover is complete")
		page.do(chromedp.Navigate(source))
	}

	failOver()
	page.click("Undo failover… on nas-b")
	page.checkLayout("undo-failover")
	page.press("Undo failover")
	page.waitForText("The failover was undone")
	a.write(t, "home/essay", "second draft")
	a.run(t, "sync")

	a.run(t, "pool", "allow", "tank", "nas-b")
	failOver()
	page.click("Leave for good…")
	page.at = source
	page.checkLayout("leave-for-good")
	page.press("Leave for good")
	page.waitForText("The failover has ended")
	b.wantFile(t, "home/essay", "second draft")
}
