//go:build root

package drills

import (
	"os"
	"path/filepath"
)

// These troubles destroy files just before the first copy of their subvolume, which has no earlier copy to be compared with.

// wipeBetweenTools empties a share after the last run of another tool, whose snapshots the owner then deletes.
func (d *drill) wipeBetweenTools() {
	const share = "archive"
	d.bringBack()
	d.source.shutDown() // so that its policy does not copy the share yet
	d.createSubvolumes(share)
	sent := d.source.path(".archive.1")
	received := d.target().path(".archive.1")
	d.system("btrfs", "subvolume", "snapshot", "-r", d.source.path(share), sent)
	d.system("sh", "-c", `btrfs send "$0" | btrfs receive "$1"`, sent, filepath.Dir(received))
	wiped := d.subvolume(share)
	for _, file := range wiped.files {
		d.must(os.Remove(d.source.path(share + "/" + file)))
	}
	d.switchOn(d.source)
	d.sync()
	d.awaitAlarms([]*subvolume{wiped}, d.places...)
	d.system("btrfs", "subvolume", "delete", sent, received)
	d.rollBackAlarmed(share, "file-")
}

// attackNewPart overwrites a converted folder while no policy gives the new part a task. The files stay readable, so only
// their number reveals the attack.
func (d *drill) attackNewPart() {
	const (
		share = "clients"
		part  = share + "/invoices"
	)
	d.bringBack()
	d.createSubvolumes(share)
	d.createFolder(part)
	attacked := d.subvolume(part)
	for range 2 * initialFiles { // enough for the guard, even if the vault ignores some
		d.must(d.save(attacked))
	}
	d.sync()
	d.withoutPolicy(firstVault, func() {
		d.do(d.live, "share", "convert", d.live.path(part))
		attacked.isDirectory = false
		for _, file := range attacked.files {
			d.must(os.WriteFile(d.live.path(part+"/"+file), []byte(contentOf("encrypted "+file)), 0o644))
		}
		d.writeOffLosses()
	})
	d.sync()
	d.awaitAlarms([]*subvolume{d.subvolume(share)}, d.places...)
	d.rollBackAlarmed(share, "invoices/") // `snapshot diff` lists a converted folder as one change
}

// rollBackAlarmed follows docs/ransomware.md for one share, whose alarm has no evidence.
func (d *drill) rollBackAlarmed(share, lost string) {
	warning := d.awaitNeutralAlarm(share)
	d.lookAtChanges(warning, lost)
	if d.pasteRollback(warning) {
		d.acknowledgeAlarms()
	}
}
