//go:build root

package browser

import (
	"strings"
)

const (
	taskPage    = "/tasks/pictures"
	replicaPage = "/receive/photos@nas-a"
	showTask    = "task show pictures"
)

func (l lab) addTask() {
	l.a.share(l.t, "photos")
	l.a.write(l.t, "photos/note", "oldest")
	l.a.write(l.t, "photos/trip/"+oddName, photo)
	page := l.left
	page.open("/send?do=add&share=tank:deleted")
	page.wantValue("Share", "tank:deleted") // not replaced by the first share
	page.set("Share", "tank:photos")
	page.set("Interval", "1h30m")
	page.waitForText("every 90 minutes") // in the preview
	page.toggle("Advanced settings")
	page.set("Bandwidth limit", "5000K")
	page.set("Time window", "at night")
	page.click("Add replication task")
	page.wantError("Time window", "at night")
	l.checkPage(page, "task-new")
	l.a.wantStored(l.t, "task list", "!photos")
	page.set("Time window", "")
	page.submit("Add replication task")
	l.a.wantStored(l.t, "task show photos-nas-b", `"every_seconds":5400`, `"limit_bytes_per_second":5120000`, `"state":"ok"`)

	page.click("Rename…")
	page.set("Task name", "no/slash")
	page.click("Rename")
	page.wantError("Task name", "no/slash")
	page.set("Task name", "pictures")
	page.submit("Rename")
	l.a.wantStored(l.t, showTask, `"share":"photos"`)
}

func (l lab) editTask() {
	page := l.left
	page.click("Change settings…")
	page.toggle("Advanced settings")
	page.wantValue("Bandwidth limit", "5000K")
	page.set("Daily at", "2:30")
	page.set("Time window", "10pm-6am")
	page.set("Latest: Restore points on this appliance", "10")
	page.setOther("Verify every", "5 min")
	page.click("Save")
	page.wantError("Verify every: other", "between 1h")
	page.set("Verify every", "off")
	page.submit("Save")
	l.a.wantStored(l.t, showTask, `"schedule":"30 2 * * *"`, `"window":"22:00-06:00"`, `"keep_source":10`,
		`"limit_bytes_per_second":5120000`, "!verify_every")

	page.click("Change settings…")
	page.toggle("Advanced settings")
	page.wantValue("Daily at", "02:30")
	page.setOther("How often", "60 min")
	page.set("Time window", "")
	page.set("Bandwidth limit", "")
	page.submit("Save")
	l.a.wantStored(l.t, showTask, `"every_seconds":3600`, `"keep_source":10`, `!"schedule":`, `!"window":`)
	if exported := l.a.run(l.t, "export"); strings.Contains(exported, "5000") {
		l.t.Errorf("the limit was not cleared: %s", exported)
	}
	l.checkPage(page, "task")
}

func (l lab) localTask() {
	l.a.share(l.t, "music")
	page := l.left
	page.click("Send", "Add local-only task")
	page.set("Share", "tank:music")
	page.toggle("Advanced settings")
	page.set("Cron schedule", "0 3 * * mon")
	page.set("Task name", "undo")
	page.submit("Add local-only task")
	l.a.run(l.t, "task", "run", "undo", "--wait")
	l.a.wantStored(l.t, "task show undo", `"local_only":true`, `"schedule":"0 3 * * mon"`)

	page.click("Archive…", "Archive")
	l.a.wantStored(l.t, "task list --archived", `"task":"undo"`)
	page.click("Send", "Archived tasks", "undo off")
	l.a.wantStored(l.t, "task show undo", `"phase":"active"`)
	page.click("Current tasks")
	l.checkPage(page, "send")

	page.click("undo", "Delete local restore points…")
	page.set("Type the name to confirm: undo", "undo")
	page.submit("Delete local restore points")
	l.a.wantStored(l.t, "snapshot list music", "!taken_at")
	page.click("Archive…", "Archive")
}

func (l lab) deleteReplica() {
	const confirm = "Type the name to confirm: music@nas-a"
	page := l.right
	page.click("Receive")
	l.checkPage(page, "receive")
	page.open("/receive/music@nas-a")
	page.click("Delete copy…")
	page.set(confirm, "photos@nas-a")
	page.click("Delete copy")
	page.wantError(confirm, "does not match")
	l.b.wantStored(l.t, "replica list", "music@nas-a")
	page.set(confirm, "music@nas-a")
	page.submit("Delete copy")
	l.b.wantStored(l.t, "replica list", "!music@nas-a", "photos@nas-a")
}

func (l lab) failover() {
	l.a.write(l.t, "photos/unsent", "last words")
	l.left.open(taskPage)
	l.left.click("Unsent changes")
	l.left.waitForText("unsent")
	l.left.click("the last copy", "Send in full…", "Send in full")
	l.a.wantStored(l.t, "task history pictures --limit 1", `"kind":"full"`, `"result":"ok"`)

	handOver := func() {
		l.left.click("Hand over…")
		l.left.submit("Hand over")
		l.a.wantStored(l.t, showTask, `"phase":"handed_over"`)
	}
	handOver()
	l.left.open(taskPage)
	l.left.click("Undo handover…")
	l.left.submit("Undo handover")
	l.a.write(l.t, "photos/note", "final")
	handOver()

	l.right.open(replicaPage)
	l.right.click("Fail over…")
	l.right.submit("Fail over")
	l.b.wantFile(l.t, "photos/note", "final")
	l.b.wantStored(l.t, "task list", `"target":"nas-a"`, `"result":"ok"`)
}
