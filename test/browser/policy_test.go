//go:build root

package browser

import (
	"strings"
)

const showPolicy = "policy show everything"

func (l lab) policies() {
	page := l.left
	page.click("Overview", "Protect all shares")
	page.waitForText("2 shares, 1 new task")
	page.waitForText("photos-rescue: it is a restored copy")
	page.checkLayout("protect")
	page.toggle("Advanced settings")
	page.set("Exclude", "music")
	page.waitForText("1 share")
	page.set("Exclude", "*-rescue")
	page.waitForText("2 shares, 1 new task")
	page.waitForText("music → nas-b:tank")
	l.a.wantStored(l.t, "policy list", "!everything")
	page.submit("Protect shares")
	l.a.wantStored(l.t, showPolicy, `"exclude":["*-rescue"]`, `"every_seconds":300`, `!"copies":0`)
	l.b.wantStored(l.t, "replica list", "music@nas-a")

	page.click("Change settings…")
	page.wantValue("Exclude", "*-rescue")
	page.set("Exclude", "")
	page.set("Shares", "music")
	page.set("Copies", "2")
	page.set("Interval", "1 day")
	page.set("Replace a target after", "off")
	page.submit("Save")
	l.a.wantStored(l.t, showPolicy, `"copies":2`, `"shares":["music"]`, `!"exclude"`, `"replace_after_seconds":0`)
	l.a.wantStored(l.t, "task show music-nas-b", `"every_seconds":86400`)
	page.checkLayout("policy")
	page.click("Overview")
	page.waitFor(`/music\s+1 of 2 copies/.test(document.querySelector(".copies tbody tr").innerText)`)
	page.checkLayout("status")

	page.click("Policies", "everything on")
	l.a.wantStored(l.t, showPolicy, `"enabled":false`)
	page.submit("everything off")
	l.a.wantStored(l.t, showPolicy, `"enabled":true`)
	page.checkLayout("policies")

	const placeCopy = "policy add probe --share photos-rescue --copies 1 --every 1h --dry-run"
	page.click("Appliances", "Drain nas-b")
	page.submit("Apply")
	l.a.wantStored(l.t, placeCopy, `!"placed"`)
	page.click("Drain nas-b")
	page.toggle("Stop draining and allow copies there again")
	page.submit("Apply")
	l.a.wantStored(l.t, placeCopy, `"placed"`)
}

func (l lab) apply() {
	page := l.left
	page.click("Policies")
	exported := strings.TrimSpace(string(page.download("main", "Export", "btrmesh-nas-a.toml")))
	if want := l.a.run(l.t, "export"); exported != want {
		l.t.Fatalf("downloaded %s, want %s", exported, want)
	}
	page.click("Apply…")
	page.set("Configuration", "\n\nnonsense")
	page.click("Apply")
	page.wantError("Configuration", "line 3")
	page.wantValue("Configuration", "\n\nnonsense")
	page.set("Configuration", strings.Replace(exported, "copies = 2", "copies = 3", 1))
	page.click("Apply")
	l.a.wantStored(l.t, showPolicy, `"copies":2`)
	page.submit("Confirm")
	l.a.wantStored(l.t, showPolicy, `"copies":3`)

	page.click("everything", "Remove…", "Remove policy")
	l.a.wantStored(l.t, "policy list", "!everything")
	l.a.wantStored(l.t, "task list --archived", "music-nas-b")

	l.a.share(l.t, "home")
	l.a.share(l.t, "home/inner")
	page.open("/tasks/new?share=tank:home")
	page.toggle("Include nested subvolumes")
	page.submit("Add Replication Task")
	page.click("Change settings…")
	page.wantValue("Fixed targets", "nas-b:tank")
	page.set("Copies", "2")
	page.click("Save")
	page.waitForText("has no effect")
	page.set("Fixed targets", "")
	page.submit("Confirm")
	l.a.wantStored(l.t, "policy list", `"copies":2`, `!"to"`)
	page.click("Remove…")
	page.toggle("Keep its tasks running")
	page.submit("Remove policy")
	l.a.wantStored(l.t, "task list --enabled", `"share":"home/inner"`, `!"policy"`)
}
