//go:build root

package drills

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// The scripts in this file follow docs/recovery.md and docs/reference/recovery.md.

func (d *drill) failBackAndCleanUp() {
	if !d.failOverAndBack() {
		return
	}
	d.pastePrintedRestores()
	d.unmountPromotedShares()
	d.tidyUp()
}

// tidyUp follows docs/maintenance.md. Only a place that is away, or a part that is excluded, may keep something.
func (d *drill) tidyUp() {
	d.sync()
	d.need(d.target())
	d.do(d.source, "tidy")
	d.do(d.target(), "tidy")
	if d.onRockstor {
		d.tidyWritableShares()
	}
	if slices.ContainsFunc(d.subvolumes, func(s *subvolume) bool { return s.excluded }) {
		return
	}
	for _, share := range d.shares() {
		if _, err := os.Stat(d.target().path(share)); err == nil {
			d.fail(hintsLeadHome, "tidy has left %s on %s: %s", share, d.target().name, d.outputs[len(d.outputs)-1].output())
		}
	}
}

// tidyWritableShares names the shares that a handover on Rockstor has left writable. The last tidy must have kept them.
func (d *drill) tidyWritableShares() {
	output := d.outputs[len(d.outputs)-1].output()
	for _, share := range d.shares() {
		if !strings.Contains(output, "the former share "+share+" in pool tank: it is writable") {
			d.fail(nothingVanishes, "tidy does not keep the writable share %s: %s", share, output)
		}
		d.do(d.target(), "tidy", share)
	}
}

func (d *drill) deleteReverseReplicas() {
	for _, r := range d.source.replicas() {
		isBystander := d.bystander != nil && r.Name == d.bystander.name+"@"+r.Source
		if r.Source == d.target().name && !isBystander {
			d.do(d.source, "replica", "delete", r.Address)
		}
	}
}

// failOverAndBack fails back share by share, as status suggests on a source that returns.
func (d *drill) failOverAndBack() bool {
	d.source.kill()
	failedOver := d.failOver()
	d.switchOn(d.source)
	return failedOver && d.failBack(d.shares()...)
}

// failBackAfterRansomware encrypts the shares on the stand-in, and rolls them back only after the failback.
func (d *drill) failBackAfterRansomware() {
	d.source.kill()
	if !d.failOver() {
		return
	}
	d.snapshotShares()
	good := map[*subvolume][]string{}
	for _, s := range d.subvolumes {
		if !s.excluded { // the failover has left some files behind on the source
			good[s] = without(s.files, without(s.files, d.liveFiles(s)))
		}
	}
	d.encryptFiles(d.protectedFiles())
	d.snapshotShares()
	d.switchOn(d.source)
	if !d.failBack("--all") {
		return
	}
	d.sync()
	d.awaitAlarms(d.subvolumes, d.places...)
	if !d.do(d.live, "rollback", "--before-alarm") {
		return
	}
	for s, files := range good { // the final check would accept a hint that leads to the stand-in
		if missing := without(files, d.liveFiles(s)); len(missing) > 0 {
			d.fail(nothingVanishes, "after the rollback, %s lacks the stand-in's files %v", s.name(), missing)
		}
	}
	d.acknowledgeAlarms()
}

// snapshotShares stands in for the schedule while no place can be reached.
func (d *drill) snapshotShares() {
	for _, share := range d.shares() {
		d.do(d.live, "snapshot", "create", d.address(d.live, share))
	}
}

// tryFailover fails over while the clients stay on the source.
func (d *drill) tryFailover() {
	d.do(d.target(), "failover", "--all", "--from", d.source.name)
	d.work()
	d.sync()
}

func (d *drill) undoFailover() {
	d.tryFailover()
	d.do(d.target(), "failover", "--all", "--from", d.source.name, "--undo")
}

func (d *drill) deleteStandIn() {
	d.tryFailover()
	d.unmountPromotedShares()
	d.deletePromotedShares()
}

func (d *drill) loseStandIn() {
	d.tryFailover()
	d.loseTarget()
}

// stayOnStandIn makes the source that returns the place for the copies.
func (d *drill) stayOnStandIn() {
	d.source.kill()
	d.failOver()
	d.switchOn(d.source)
	d.do(d.source, "pool", "allow", "tank", d.target().name)
	protect := []string{"protect", "--to", d.source.name}
	for _, s := range d.subvolumes {
		if s.excluded {
			protect = append(protect, "--exclude", s.name()+"*") // the failover has not brought every one back
			d.system("cp", "-aT", d.source.path(s.name()), d.target().path(s.name()))
		}
	}
	d.do(d.target(), protect...)
	d.do(d.target(), "sync")
	d.do(d.source, "handover", "--all", "--to", d.target().name, "--for-good")
	d.places = []*place{{kind: targetPool, host: d.source, disk: d.source.tank}}
	d.source = d.live
}

func (d *drill) failBackToSuccessor() {
	d.source.destroy()
	d.writeOffLosses()
	d.failOver()
	d.replaceSource()
	d.do(d.source, "recover")
	if d.failBack("--all") {
		d.recoverVaults()
	}
}

// recoverAfterPromotion promotes one share of a dead disk on the target, recovers the others, and takes that one back.
func (d *drill) recoverAfterPromotion() {
	const share = "photos"
	d.replaceDisk(d.source, d.source.tank)
	if !d.promote(share) {
		return
	}
	d.live = d.target()
	d.must(d.save(d.subvolume(share)))
	d.do(d.source, "recover")
	d.handBack(share)
}

// promote makes one share live on the target.
func (d *drill) promote(share string) bool {
	return d.do(d.target(), "failover", share+"@"+d.source.name)
}

func (d *drill) moveAndReturn() {
	d.do(d.source, "pool", "allow", "tank", d.target().name)
	if d.do(d.source, "handover", "--all", "--to", d.target().name) && d.failOver() {
		d.sync()
		d.failBack("--all")
	}
}

// failOver moves the clients to the target, and reports whether that succeeded.
func (d *drill) failOver() bool {
	if !d.do(d.target(), "failover", "--all", "--from", d.source.name) {
		return false
	}
	d.live = d.target()
	d.work()
	return true
}

// failBack moves the clients to the source, and reports whether that succeeded.
// Each selection is the name of a share, or --all.
func (d *drill) failBack(selections ...string) bool {
	d.work()
	return d.handBack(selections...)
}

// handBack is failBack without the clients' last work on the target.
func (d *drill) handBack(selections ...string) bool {
	for _, selection := range selections {
		if !d.do(d.target(), "handover", d.address(d.target(), selection), "--to", d.source.name) {
			return false
		}
		if !d.do(d.source, "failback", selection, "--from", d.target().name) {
			return false
		}
	}
	d.live = d.source
	d.saveLateChanges()
	d.work()
	return true
}

// saveLateChanges follows docs/rockstor.md, where a share stays writable after its handover. The owner copies only the files
// that the hint of a warning lists.
func (d *drill) saveLateChanges() {
	standIn := d.target()
	if standIn.system == nil {
		return
	}
	for _, w := range standIn.status().Warnings {
		for _, h := range parseHints(standIn.name, w.Hints) {
			if w.Code == "share.diverged" && h.appliance == standIn.name && h.is("task conflicts") {
				d.copyHome(query[conflicts](standIn, h.args...).Item)
			}
		}
	}
}

func (d *drill) copyHome(late conflicts) {
	d.note("the owner copies %d files of %s from %s", len(late.Files), late.Share, d.target().name)
	for _, file := range late.Files {
		path := filepath.Join(late.Share, file.Path)
		d.system("cp", "-a", d.target().path(path), d.source.path(path))
	}
}

func (d *drill) unmountPromotedShares() {
	for _, share := range d.shares() {
		d.target().unmountShare(share)
	}
}

func (d *drill) deletePromotedShares() {
	for _, s := range d.subvolumes {
		if name, exists := s.nameOn(d.target()); exists {
			d.note("the owner deletes %s on %s", name, d.target().name)
			dir := d.target().path(name)
			d.system("find", dir, "-type", "d", "-inum", "256", "-exec", "btrfs", "property", "set", "-ts", "{}", "ro", "false", ";")
			d.system("find", dir, "-depth", "-type", "d", "-inum", "256", "-exec", "btrfs", "subvolume", "delete", "{}", "+")
		}
	}
}
