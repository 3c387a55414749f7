//go:build root

package browser

import (
	"strings"

	"github.com/chromedp/chromedp"
)

const (
	showPolicy = "policy show everything"
	patterns   = "Other names or patterns, such as home/*"
	leftOut    = `fieldset:has([name="exclude.other"])`
)

// toggleIn is like toggle for a control inside the element that a selector matches.
func (b *tab) toggleIn(within, name string) {
	b.Helper()
	b.focus(within, name)
	b.do(chromedp.KeyEvent(" "))
}

func (l lab) policies() {
	page := l.left
	page.click("Policies", "Protect all shares")
	page.waitForText("2 shares: music, photos")
	page.waitForText("photos-rescue: it is a restored copy")
	page.toggle("Advanced settings")
	page.toggleIn(leftOut, "music")
	page.waitForText("1 share: photos")
	page.toggleIn(leftOut, "music")
	page.toggleIn(leftOut, patterns)
	page.set("Leave out: "+patterns, "*-rescue")
	page.waitForText("2 shares: music, photos")
	page.waitForText("music to nas-b,")
	l.a.wantStored(l.t, "policy list", "!everything")
	page.submit("Protect shares")
	l.a.wantStored(l.t, showPolicy, `"exclude":["*-rescue"]`, `"every_seconds":300`, `!"copies":0`)
	l.b.wantStored(l.t, "replica list", "music@nas-a")

	page.click("Change settings…")
	page.wantValue("Leave out: "+patterns, "*-rescue")
	page.set("Leave out: "+patterns, "")
	page.toggle("Only some shares")
	page.toggle("music")
	page.set("How often", "1d")
	page.toggle("Advanced settings")
	page.set("Copies", "2")
	page.set("Replace a place after", "off")
	page.submit("Save")
	l.a.wantStored(l.t, showPolicy, `"copies":2`, `"shares":["tank:music"]`, `!"exclude"`, `"replace_after_seconds":0`)
	l.a.wantStored(l.t, "task show music-nas-b", `"every_seconds":86400`)
	page.click("Overview")
	page.waitFor(`/music\s+Too few copies/.test(document.querySelector("#copies").innerText)`)
	l.checkPage(page, "status")

	page.click("Policies", "everything on")
	l.a.wantStored(l.t, showPolicy, `"enabled":false`)
	page.submit("everything off")
	l.a.wantStored(l.t, showPolicy, `"enabled":true`)

	const placeCopy = "policy add probe --share photos-rescue --copies 1 --every 1h --dry-run"
	page.click("Appliances", "Manage nas-b", "Replace nas-b", "Only stop new copies…")
	page.submit("Apply")
	l.a.wantStored(l.t, placeCopy, `!"placed"`)
	page.click("Keep using nas-b…")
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
	l.a.share(l.t, "work")
	l.a.share(l.t, "work/inner")
	page.open("/send?do=add&share=tank:work")
	page.submit("Add replication task")
	l.a.wantStored(l.t, "task list --enabled", `"share":"work/inner"`)

	l.a.run(l.t, "policy", "add", "home", "--share", "tank:home", "--to", "nas-b:tank", "--every", "5m")
	page.open("/policies/home")
	page.click("Change settings…")
	page.waitFor(`document.querySelector('[name="targets.ticked"][value="nas-b:tank"]').checked`)
	page.toggle("Advanced settings")
	page.toggle("Let btrmesh choose the appliances")
	page.set("Copies", "2")
	page.submit("Save")
	l.a.wantStored(l.t, "policy list", `"copies":2`, `!"to"`)
	page.click("Remove…")
	page.toggle("Keep its tasks running")
	page.submit("Remove policy")
	l.a.wantStored(l.t, "task list --enabled", `"share":"home/inner"`, `!"policy"`)
}
