//go:build root

package browser

import (
	"net"
	"strings"
	"testing"
)

//test:long
func TestJourney_Settings(t *testing.T) {
	a, _ := paired(t)
	a.share(t, "photos")
	a.share(t, "music")
	a.run(t, "policy", "add", "family", "--share", "photos", "--share", "home/*", "--copies", "2", "--every", "1h")
	page := openBrowser(t, a, "status of 40", "net::ERR_") // the old address closes at the end

	page.click("Settings")
	page.checkLayout("settings")
	page.click("Alerts", "Add an app or webhook…")
	page.set("URL", "http://"+free(t)+"/topic")
	page.submit("Add channel")
	page.submit("Send test alert")
	page.waitForText("connection refused")
	page.checkLayout("alerts")
	page.click("Doctor")
	page.checkLayout("doctor")

	page.click("Policies")
	page.checkLayout("policies")
	page.click("family")
	page.checkLayout("policy")
	page.click("Change settings…")
	page.toggle("music")
	page.set("How far back", "other")
	page.set("Yearly: How far back", "3")
	page.waitForText("2 shares: music, photos")
	page.checkLayout("policy-edit")
	page.submit("Save")
	a.wantStored(t, "policy show family", `"shares":["photos","home/*","tank:music"]`, `monthly=6,yearly=3"`)

	page.click("Access", "Change address…")
	page.set("Reachable from", "0.0.0.0")
	page.click("Change address")
	page.waitForText("needs a password first")
	page.set("Reachable from", "off")
	page.click("Change address")
	page.waitForText("This locks everyone out")
	page.click("Cancel", "Set a password…")
	page.set("New password", "correct horse")
	page.set("Repeat the new password", "correct horse")
	page.submit("Save password")
	page.set("Password", "correct horse")
	page.submit("Log in")
	page.click("Access")
	page.checkLayout("access")

	address := free(t)
	_, port, err := net.SplitHostPort(address)
	check(t, err)
	page.click("Change address…")
	page.set("Port", port)
	page.click("Change address")
	page.waitForText("The present address stops working")
	page.waitForText("http://" + address + "/")
	page.click("Confirm")
	eventually(t, "the new address", func() bool { return strings.HasPrefix(a.link(t), "http://"+address+"/") })
	page.at = "http://" + address
	page.open("/access")
	page.waitForText("A password is set")
}
