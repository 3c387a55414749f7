//go:build root

package browser

import "testing"

//test:full
func TestJourney_HTTPSOnTheNetwork(t *testing.T) {
	nas, laptop := newHomeNetwork(t)
	a := nas.start(t, "nas-a")
	owner := laptop.openSetupLink(t, nas, a, "status of 401") // an event stream may outlive its session
	owner.set("New password", "correct horse")
	owner.submit("Save password and log in")
	owner.click("Log out")

	address := nas.address + ":8485"
	owner.at = "http://" + address // a browser assumes this scheme for a typed address
	owner.open("/")
	if origin := evaluate[string](owner, "location.origin"); origin != "https://"+address {
		t.Fatalf("%s asks for the password", origin)
	}
	owner.set("Password", "correct horse")
	owner.submit("Log in")

	owner.click("Send")
	owner.waitFor(`document.getElementById("live").innerText === "This page is live."`)
	a.run(t, "service", "off")
	owner.waitForText("service is off")
	owner.submit("Turn it on")
	a.wantStored(t, "status", `"service_on":true`)
}
