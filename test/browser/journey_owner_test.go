//go:build root

package browser

import (
	"context"
	"net"
	"net/http"
	"strings"
	"testing"
)

//test:full
func TestJourney_OneLogin(t *testing.T) {
	playOneLogin(t, (*tab).checkLinksAndWidths)
}

//test:long
func TestAccessibility_OneLogin(t *testing.T) {
	playOneLogin(t, (*tab).checkLayout)
}

// joinAsMine pastes an invitation into the set-up, and closes the tab.
func (b *tab) joinAsMine(invitation, passphrase string) {
	b.Helper()
	b.click("Set up btrmesh", "Paste an invitation…")
	b.set("Invitation", invitation)
	b.toggle("This appliance is mine")
	b.set("Owner's passphrase", passphrase)
	b.submit("Join")
	b.close()
}

// playOneLogin runs three appliances from nas-a. The web UI of nas-b is off, and nas-c is behind NAT.
//
//nolint:thelper // a failure must name the line of its step
func playOneLogin(t *testing.T, checkPage pageCheck) {
	server, hidden := newNetworkWithNAT(t)
	b := server.startWith(t, "nas-b", server.address+":7946", `web.base_path = "/other"`)
	b.run(t, "web", "listen", "127.0.0.1:8486")
	a := server.startWith(t, "nas-a", server.address+":7945", `web.base_path = "/backup"`)
	c := hidden.start(t, "nas-c")
	const letter = "Dear Ada, the roof is fixed.\n"
	c.share(t, "documents")
	c.write(t, "documents/letter.txt", letter)
	owner := openBrowserWith(t, server.chromiumOptions(t, "127.0.0.1"), a)

	owner.click("Set up btrmesh", "Create an invitation…")
	owner.toggle("This appliance is mine")
	owner.submit("Create invitation")
	checkPage(owner, "owner-passphrase")
	passphrase := owner.text("#passphrase")
	owner.newTab(b).joinAsMine(owner.text("#line"), passphrase)
	b.run(t, "web", "listen", "off")
	owner.open("/appliances?do=invite")
	owner.submit("Create invitation")
	openBrowserWith(t, hidden.chromiumOptions(t, "127.0.0.1"), c).joinAsMine(owner.text("#line"), passphrase)

	owner.click("Log out")
	owner.set("Password", passphrase)
	owner.submit("Log in")
	owner.click("Switch to nas-b", "Places", "Appliances", "Set site…")
	owner.set("Site", "attic")
	owner.submit("Save")
	owner.waitForText("This page is from nas-b")
	b.wantStored(t, "appliance list", `"site":"attic"`)
	checkPage(owner, "owner-far")

	owner.click("Switch to nas-c")
	owner.open("/on/nas-c/places?do=protect&to=nas-a")
	owner.set("How far back", "other")
	owner.set("Monthly: How far back", "")
	owner.set("Weekly: How far back", "0")
	owner.set("Daily: How far back", "30")
	owner.waitFor(`/going back 2\d days/.test(document.getElementById("preview").innerText)`) // it depends on the hour
	owner.submit("Protect")
	owner.click("Shares")
	c.share(t, "music")
	c.run(t, "sync")
	owner.waitForText("music") // arrives as a live update
	owner.click("documents")
	checkPage(owner, "owner-share")
	if got := owner.download("main", "Download letter.txt", "letter.txt"); string(got) != letter {
		t.Errorf("the download is %q", got)
	}

	owner.click("Places", "Open nas-a", "Settings", "Access")
	owner.waitForText("also runs nas-b, nas-c")
	checkPage(owner, "owner-access")
	owner.click("Switch to nas-b", "Log out")
	owner.waitForText("The owner's passphrase works too")
}

func TestWebListen_OwnerCountsAsPassword(t *testing.T) {
	nas, laptop := newHomeNetwork(t)
	a := nas.startWith(t, "nas-a", ":7945", `web.listen = "`+nas.address+`:8485"`)
	a.wantRefusal(t, "password", "web", "url")
	socket := &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", a.Socket())
	}}
	answer, err := (&http.Client{Transport: socket}).Post("http://btrmesh/v1/owner/claim", "application/json", strings.NewReader("{}"))
	if err != nil {
		t.Fatal(err)
	}
	check(t, answer.Body.Close())
	if answer.StatusCode != http.StatusOK {
		t.Fatalf("the claim gets %s", answer.Status)
	}
	eventually(t, "the web UI listens", func() bool { return laptop.reaches(nas, "8485") })
}
