//go:build root

package browser

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// lab is a source and a target, each with a tab.
type lab struct {
	t           *testing.T // of the current step
	a, b        *appliance
	left, right *tab
	alerts      chan string // bodies that the webhook of a received
	checkPage   pageCheck
}

// TestForms submits every form and checks the stored result. Each step builds on those before it.
//
//test:full
func TestForms(t *testing.T) { playForms(t, (*tab).checkLinksAndWidths) }

//test:long
func TestAccessibility_Forms(t *testing.T) { playForms(t, (*tab).checkLayout) }

//nolint:thelper // a failure must name the line of its step
func playForms(t *testing.T, checkPage pageCheck) {
	l := lab{alerts: make(chan string, 100), checkPage: checkPage}
	webhook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		l.alerts <- string(body)
	}))
	t.Cleanup(webhook.Close)
	// checkPage finds links that lack the base path.
	l.a = start(t, "nas-a", `web.base_path = "/backup"`, fmt.Sprintf("alerts.webhook = %q", webhook.URL))
	l.b = start(t, "nas-b", `web.base_path = "/apps/btrmesh"`)
	l.a.share(t, ".snapshots/stray")
	l.a.write(t, ".snapshots/stray/file", "a writable snapshot causes a notice")
	const rejectedForm = "status of 4"
	l.left = openBrowser(t, l.a, rejectedForm)
	l.right = l.left.newTab(l.b, rejectedForm)
	for _, step := range []struct {
		name string
		run  func(lab)
	}{
		{"Pair", lab.pair},
		{"Grant", lab.grant},
		{"AddTask", lab.addTask},
		{"EditTask", lab.editTask},
		{"Download", lab.download},
		{"RestoreFiles", lab.restoreFiles},
		{"RestoreShares", lab.restoreShares},
		{"Snapshots", lab.snapshots},
		{"MassChange", lab.massChange},
		{"Transfers", lab.transfers},
		{"Repair", lab.repair},
		{"LocalTask", lab.localTask},
		{"Notices", lab.notices},
		{"Alerts", lab.alertChannels},
		{"Policies", lab.policies},
		{"Apply", lab.apply},
		{"DeleteReplica", lab.deleteReplica},
		{"Failover", lab.failover},
		{"Recover", lab.replaceAndRecover},
	} {
		passed := t.Run(step.name, func(t *testing.T) {
			l.t, l.left.T, l.right.T = t, t, t
			step.run(l)
		})
		if !passed {
			return
		}
	}
}

func (l lab) pair() {
	l.left.click("Appliances", "Invite…", "Create invitation", "Revoke invitation")
	l.left.waitForText("revoked")
	l.left.click("Invite…")
	l.left.set("Accept copies into pool", "tank")
	l.left.submit("Create invitation")
	line := l.left.text("#line")
	l.right.click("Appliances", "Join…")
	l.right.set("Invitation", line[:40]+"\n  "+line[40:]) // as a mail program wraps it
	l.right.set("Accept copies into pool", "")
	l.right.submit("Join")
	l.a.wantStored(l.t, "pool list", `"receives_from":[{"appliance":"nas-b"`)

	l.left.click("Set site…")
	l.left.set("Site", "home")
	l.left.submit("Save")
	l.a.wantStored(l.t, "appliance site", `"site":"home"`)
	l.checkPage(l.left, "appliances")
}

func (l lab) grant() {
	page := l.right
	page.click("Pools", "Allow access…")
	page.set("Quota", "500")
	page.set("Mass-change guard", "off")
	page.set("Keep restore points for at least", "30 days")
	page.set("Allowed shares", "photos\nmy music")
	page.click("Save")
	page.waitForText("500G for gibibytes")
	l.checkPage(page, "grant")
	l.b.wantStored(l.t, "pool list", "!receives_from")
	page.set("Quota", "1.5 GiB")
	page.submit("Save")
	l.b.wantStored(l.t, "pool list", `"quota_bytes":1610612736`, `"min_keep_seconds":2592000`, `"my music"`, `"guard_off":true`)
	l.checkPage(page, "pools")

	page.click("Limits of nas-a")
	page.wantValue("Keep restore points for at least", "30d")
	page.wantValue("Mass-change guard", "off")
	page.set("Mass-change guard", "60 %")
	for _, field := range []string{"Quota", "Keep restore points for at least", "Allowed shares"} {
		page.set(field, "")
	}
	page.submit("Save")
	l.b.wantStored(l.t, "pool list", `"guard_percent":60`, "!guard_off", "!quota_bytes", "!min_keep", "!photos")
}

func (l lab) alertChannels() {
	page := l.left
	page.open("/")
	page.click("Alerts", "Add an app or webhook…")
	page.set("URL", "http://127.0.0.1:1/canary")
	l.checkPage(page, "add-channel")
	page.submit("Add channel")
	l.a.wantStored(l.t, "alert list", `"name":"ntfy-1"`, `"origin":"file"`, "!canary")

	page.click("Snooze alerts…")
	page.set("Only about this appliance", "nas-b")
	page.submit("Snooze")
	l.a.wantStored(l.t, "alert list", `"appliance":"nas-b"`)
	page.submit("End snooze")
	page.click("Remove ntfy-1")
	page.submit("Remove channel")
	l.a.wantStored(l.t, "alert list", "!ntfy-1", `"snoozes":[]`)
}

func (l lab) notices() {
	page := l.left
	l.a.wantStored(l.t, "notice list", ".snapshots/stray")
	page.open("/")
	page.submit("Dismiss")
	l.a.wantStored(l.t, "notice list", `"dismissed":true`)
	page.click("Doctor")
	page.submit("Show again")
	l.a.wantStored(l.t, "notice list", `!"dismissed":true`)

	page.submit("Send test alert")
	eventually(l.t, "the test alert", func() bool { return len(l.alerts) > 0 && strings.Contains(<-l.alerts, "test") })
	l.right.click("Doctor", "Send test alert")
	l.right.waitForText("No alerts are configured")

	page.click("Send", "Replication service on")
	l.a.wantStored(l.t, "status", `"service_on":false`)
	page.submit("Turn it on")
	l.a.wantStored(l.t, "status", `"service_on":true`)
}
