//go:build root

package drills

import (
	"os"
	"slices"
)

// sufferAttackAfterChore leaves the alarm of a chore open until ransomware hits a small part of another share.
func (d *drill) sufferAttackAfterChore() {
	const (
		scansFiles    = 24 // enough for the guard, even if the vault ignores some
		officeFiles   = 200
		attackedFiles = 24 // enough for evidence, and far below the threshold of the count
	)
	var innocent, attacked *subvolume
	d.withEveryPlace(func() {
		innocent = d.createShareWith("scans", scansFiles)
		attacked = d.createShareWith("office", officeFiles)
		d.syncEverywhere()
	})

	d.fileAway(innocent)
	d.sync()
	d.awaitAlarms([]*subvolume{innocent}, d.places...)
	d.awaitNeutralAlarm(innocent.name())
	d.work()
	good := slices.Clone(attacked.files)
	d.sync()

	var paths []string
	for _, file := range good[:attackedFiles] {
		paths = append(paths, d.live.path(attacked.name()+"/"+file))
	}
	d.encryptFiles(paths)
	d.sync()
	d.awaitAlarms([]*subvolume{attacked}, d.placesOf(targetPool, relayEnd, usbPool)...) // a vault only counts
	warning := d.awaitAccusation(attacked.name())
	d.work()
	if !d.pasteRollback(warning) {
		return
	}
	d.pasteAcknowledgements(attacked.name())

	clear(d.pasted) // the chore is an incident of its own
	d.lookAtChanges(d.awaitNeutralAlarm(innocent.name()), "file-")
	d.pasteAcknowledgements(innocent.name())

	clear(d.pasted) // a place that was away raises its own alarms
	d.bringBack()
	d.syncEverywhere()
	d.awaitGuards()
	d.pasteAcknowledgements(attacked.name(), innocent.name())
	d.followHints()

	// The final check would accept files that are only in a pinned snapshot.
	d.checkLive(attacked, good)
	d.checkLive(innocent, innocent.files)
}

// withEveryPlace interrupts the absence of a place, because a policy gives a new share no task for it meanwhile.
func (d *drill) withEveryPlace(prepare func()) {
	wasHanging := d.absent != nil && d.absent.host.hanging
	wasAbsent := d.bringBack()
	prepare()
	switch {
	case wasHanging:
		d.hangPlace()
	case wasAbsent:
		d.takePlaceAway()
	}
}

func (d *drill) createShareWith(name string, files int) *subvolume {
	d.createSubvolumes(name)
	s := d.subvolume(name)
	for len(s.files) < files {
		d.must(d.save(s))
	}
	return s
}

// fileAway deletes the older three quarters of a subvolume's files on purpose.
func (d *drill) fileAway(s *subvolume) {
	count := len(s.files) * 3 / 4
	for _, file := range s.files[:count] {
		d.must(os.Remove(d.live.path(s.name() + "/" + file)))
	}
	s.files = s.files[count:]
	d.note("the owner has filed away %d files of %s", count, s.name())
}

func (d *drill) checkLive(s *subvolume, files []string) {
	if missing := without(files, d.liveFiles(s)); len(missing) > 0 {
		d.fail(nothingVanishes, "after the hints, the live %s lacks %v", s.name(), missing)
	}
}
