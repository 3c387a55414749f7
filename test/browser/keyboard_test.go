//go:build root

package browser

import "testing"

//test:long
func TestKeyboard_PairReplicateAndRecover(t *testing.T) {
	a, b := start(t, "nas-a"), start(t, "nas-b")
	a.share(t, "photos")
	// The back/forward cache is on: cached pages must not use up the connections with their event streams.
	left := openBrowserWith(t, chromiumOptions(), a, "status of 400")
	right := left.newTab(b, "status of 40")
	left.waitForText("Your data is on this appliance only")
	left.checkLayout("overview-new")
	left.press("Appliances")
	left.press("Invite…")
	left.press("Create invitation")
	left.waitForText("Waiting for the other appliance")
	line := evaluate[string](left, "document.getElementById('line').innerText")
	right.open("/appliances")
	right.press("Join…")
	right.fill("Invitation", line)
	right.fill("Accept copies into pool", "tank")
	right.press("Join")
	right.waitForText("nas-a")
	left.waitForText("used by nas-b") // arrives as a live update

	left.open("/send?do=add")
	left.waitForText("tank,")
	left.fill("Interval", "30")
	left.press("Add replication task")
	left.wantError("Interval", "minimum")
	left.fill("Interval", "60")
	left.press("Add replication task")
	left.waitForText("On nas-b")
	left.waitForText("Next copy in") // the run has finished

	right.open("/pools")
	right.press("Deny nas-a")
	right.press("Deny access")
	right.waitForText("No other appliance has access to this pool")
	left.press("Run now")
	left.waitForText("Refused")
	right.press("Allow access…")
	right.press("Save")
	right.waitForText("all shares")
	left.press("Run now")
	left.waitForText("Next copy in")

	const switchedOff = `!!document.querySelector("button.switch[value=enable]")`
	left.open("/send")
	left.press("photos-nas-b on")
	left.waitFor(switchedOff)
	left.press("photos-nas-b off")
	left.waitForText("Next copy in")

	a.share(t, "music")
	left.withoutScripts(true)
	left.open("/send")
	left.press("photos-nas-b on")
	left.waitFor(switchedOff)
	left.open("/send?do=add")
	left.press("Add replication task")
	left.waitForText("On nas-b")

	right.open("/tasks/unknown")
	right.checkLayout("error")
	right.press("Log out")
	right.checkLayout("login")
}
