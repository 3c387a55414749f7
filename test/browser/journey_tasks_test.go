//go:build root

package browser

import "testing"

// TestJourney_SendAndReceive follows "Send and Receive" in docs/rockstor.md.
//
//test:full
func TestJourney_SendAndReceive(t *testing.T) {
	const task = "photos-nas-b"
	a, b := paired(t)
	a.share(t, "photos")
	a.write(t, "photos/note", "first")
	source := openBrowser(t, a)
	target := source.newTab(b)

	source.click("Activity", "Send", "Add replication task")
	source.set("Share", "tank:photos")
	source.set("Target", "nas-b:tank")
	source.set("Interval", "1 hour")
	source.submit("Add replication task")
	a.wantStored(t, "task history "+task, `"result":"ok"`)
	source.click("Send", task)
	source.waitForText("The whole share")

	target.click("Activity", "Receive")
	target.waitForText("The whole share")
	a.write(t, "photos/note", "second")
	a.run(t, "sync")
	target.waitFor(`document.querySelectorAll("#past-runs tr").length === 2`)
	target.checkLayout("receive-history")
	target.open("/receive/nas-a/tasks/" + task + "/runs/2")
	target.checkLayout("received-run")

	source.click("Send", task+" on")
	a.wantStored(t, "task show "+task, `"phase":"disabled"`)
	source.click(task + " off")
	a.wantStored(t, "task show "+task, `"phase":"active"`)
	source.click(task, "Archive…", "Archive")
	a.wantStored(t, "task list --archived", task)

	target.click("Receive", task)
	target.waitForText("The whole share")
	target.checkLayout("replica-history")
	target.click("Browse files")
	target.waitForText("note")
}
