//go:build root

package browser

import (
	"archive/zip"
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// oddName has markup, URL syntax and invalid UTF-8. Pages show it as oddLabel.
const (
	oddName  = "<img src=x> 50%+#?&\xff.jpg"
	oddLabel = `<img src=x> 50%+#?&\xff.jpg`
)

// photo is binary content that spans several chunks.
var photo = strings.Repeat("\x00\xff\r\n"+rand.Text(), 20_000)

const (
	oldestSnapshot = ".points tbody tr:last-child"
	lastRow        = "tbody tr:last-child"
)

// replicate sends a new version of the note.
func (l lab) replicate(note string) {
	l.t.Helper()
	l.a.write(l.t, "photos/note", note)
	l.a.run(l.t, "task", "run", "pictures", "--wait")
}

// unzip returns the contents of the members of an archive, by name.
func unzip(t *testing.T, archive []byte) map[string]string {
	t.Helper()
	r, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	check(t, err)
	files := map[string]string{}
	for _, file := range r.File {
		member, err := file.Open()
		check(t, err)
		content, err := io.ReadAll(member)
		check(t, err)
		files[file.Name] = string(content)
	}
	return files
}

func (l lab) download() {
	check(l.t, os.RemoveAll(filepath.Join(l.a.pool, "photos/trip")))
	l.replicate("newest")
	page := l.left
	page.click("Shares")
	page.click("photos")
	if got := page.download("main", "Download note", "note"); string(got) != "newest" {
		l.t.Errorf("downloaded %q, want the newest version", got)
	}
	page.click("Show as a list")
	page.clickIn(oldestSnapshot, page.text(oldestSnapshot+" a.name"))
	if got := page.download("main", "Download note", "note"); string(got) != "oldest" {
		l.t.Errorf("downloaded %q, want the oldest version", got)
	}

	if got := unzip(l.t, page.download("main", "Download trip", "trip.zip"))["trip/"+oddName]; got != photo {
		l.t.Errorf("the archived photo differs: %d bytes", len(got))
	}

	page.click("Compare two times", "Compare")
	changes := strings.Join(strings.Fields(page.text("tbody")), " ")
	if !strings.Contains(changes, "note 6 B Changed") || !strings.Contains(changes, oddLabel+" 600 kB Deleted") {
		l.t.Errorf("the changes are %s", changes)
	}
	l.checkPage(page, "changes")
}

func (l lab) restoreFiles() {
	page := l.left
	page.click("photos", "Deleted")
	if listed := page.text("tbody"); strings.Contains(listed, "note") {
		l.t.Errorf("the deleted files are %s", listed)
	}
	page.click("trip", "Restore "+oddLabel)
	page.waitForText("Restored ")
	l.a.wantFile(l.t, "photos/trip/"+oddName, photo)

	page.open("/files?share=tank:photos")
	page.click("Versions of note")
	l.checkPage(page, "versions")
	page.clickIn(lastRow, "Replace note")
	page.toggle("Overwrite existing files") // the link has ticked it
	page.click("Restore")
	page.wantError("Restore to", "already exists")
	l.a.wantFile(l.t, "photos/note", "newest")
	page.toggle("Overwrite existing files")
	page.submit("Restore")
	page.waitForText("Restored " + l.a.pool + "/photos/note")
	l.a.wantFile(l.t, "photos/note", "oldest")

	page = l.right
	page.click("Shares", "photos from nas-a")
	page.fill("Find a file at any time", "*IMG*")
	page.enter()
	page.click("Restore trip/" + oddLabel)
	page.set("Restore to", filepath.Join(l.t.TempDir(), "found.jpg"))
	page.click("Restore")
	page.wantError("Restore to", "outside the pools")
	page.set("Restore to", filepath.Join(l.b.pool, "found.jpg"))
	page.submit("Restore")
	page.waitForText("Restored ")
	l.b.wantFile(l.t, "found.jpg", photo)
}

func (l lab) restoreShares() {
	l.left.open(taskPage)
	l.left.click("Restore points")
	l.left.clickIn(oldestSnapshot, "Restore…")
	l.left.submit("Restore")
	l.left.waitForText("Restored photos as photos-rescue")
	l.a.wantFile(l.t, "photos-rescue/note", "oldest")

	page := l.right
	page.open(replicaPage)
	page.clickIn(oldestSnapshot, "Restore…")
	page.submit("Restore")
	page.waitForText("photos-rescue in pool tank") // the name keeps its case
	l.b.wantFile(l.t, "photos-rescue/note", "oldest")

	// Retention may delete a snapshot while its row is on the screen.
	page.open(replicaPage + "?do=restore&snapshot=20200101T000000Z")
	page.set("Name of the new share", "missing")
	page.click("Restore")
	page.wantError("Restore point", "20200101T000000Z")
	l.b.wantStored(l.t, "share list", "!missing")

	page.click("Cancel")
	page.click("Verify…")
	page.submit("Verify")
	l.b.wantStored(l.t, "replica list", "verified_at")
	page.open(replicaPage + "?do=restore")
	page.toggle("Only test it: read the restored files, and delete them")
	page.submit("Restore")
	l.b.wantStored(l.t, "replica list", "verified_at", "restored_at")
}

// wantSnapshots waits until the replica has n snapshots.
func (l lab) wantSnapshots(n int) {
	l.t.Helper()
	l.b.wantStored(l.t, "replica list", fmt.Sprintf(`"snapshots":%d,`, n))
}

func (l lab) snapshots() {
	l.left.click("Show as a list", "Take snapshot…")
	l.left.set("Note on the pin", "<b>before</b> the upgrade")
	l.left.submit("Take snapshot")
	l.left.waitForText("<b>before</b> the upgrade")
	l.a.wantStored(l.t, "snapshot list photos", `"kind":"manual"`)
	l.wantSnapshots(4) // the restore that overwrote a file took two, and the newer is still current
	l.checkPage(l.left, "snapshots")
	l.left.click("Unpin…", "Unpin")
	l.a.wantStored(l.t, "snapshot list photos", `!"kind":"manual"`)
	l.left.click("Previous Versions in Windows")
	if got, want := strings.TrimSpace(l.left.text("#script")), l.a.run(l.t, "generate", "samba", "photos"); got != want {
		l.t.Errorf("the Samba script is %s, want %s", got, want)
	}
	l.checkPage(l.left, "samba")

	page := l.right
	page.open(replicaPage)
	page.clickIn(oldestSnapshot, "Pin…")
	page.set("Pin expires after", "2 weeks")
	page.submit("Pin")
	l.b.wantStored(l.t, "snapshot list photos@nas-a", `"kind":"manual"`, `"until"`)
	l.checkPage(page, "replica")
	page.click("Delete old restore points…")
	page.set("Older than", "latest")
	page.click("Delete")
	page.waitForText("deletes 2 restore points")
	l.wantSnapshots(4)
	page.submit("Confirm")
	l.wantSnapshots(2)
	page.clickIn(oldestSnapshot, "Unpin…") // the newest still has the source's pin
	page.click("Unpin")
	page.clickIn(oldestSnapshot, "Delete…")
	page.submit("Delete restore point")
	l.wantSnapshots(1)

	l.replicate("another")
	page = l.left
	page.open(taskPage + "?do=edit")
	page.toggle("Advanced settings")
	page.set("Latest: Restore points on this appliance", "2")
	page.click("Save")
	page.waitForText("1 restore point on this appliance will be deleted") // those around the overwrite do not count
	page.set("Latest: Restore points on this appliance", "1")
	page.click("Confirm") // does not cover the new value
	page.waitForText("3 restore points on this appliance will be deleted")
	l.a.wantStored(l.t, showTask, `"keep_source":10,`)
	page.submit("Confirm")
	l.a.wantStored(l.t, showTask, `"keep_source":1,`)
}
