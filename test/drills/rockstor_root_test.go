//go:build root

package drills

import (
	"os"
	"path/filepath"
	"slices"
)

// The troubles in this file occur only on Rockstor. They follow docs/rockstor.md.

// useAwkwardNames meets the names that Rockstor could confuse with a replica, or cannot parse.
func (d *drill) useAwkwardNames() {
	d.bringBack()
	d.createEmptyShare(d.target(), "data") // on other systems, the path of a replica ends in this name
	d.createEmptyShare(d.source, "Z")      // and that of a source snapshot in this one
	d.standInForLinux("Family Photos", "@")
}

func (d *drill) createEmptyShare(a *appliance, name string) {
	a.createSubvolume(name)
	if mount := a.system.Mnt2(name); !isSameFile(a.path(name), mount) {
		d.fail(hostIsUnharmed, "the new share %s on %s shows another subvolume, with %d files", name, a.name, len(d.readTree(mount)))
	}
}

// standInForLinux copies shares from a plain Linux machine to the target, and fails them over and back.
func (d *drill) standInForLinux(names ...string) {
	target := d.target()
	linux := d.prepareAppliance(d.newDisk("tank"), "nas-linux")
	for _, name := range names {
		linux.createSubvolume(name)
		d.must(os.WriteFile(linux.path(name)+"/marker", []byte(contentOf(name)), 0o644))
	}
	linux.start()
	d.pair(target, linux)
	d.do(target, "pool", "allow", "tank", linux.name)
	d.do(linux, "protect", "--to", target.name)
	d.do(linux, "sync")
	d.restartRockstor(target)
	d.awaitContact()

	if !d.do(target, "failover", "--all", "--from", linux.name) {
		return
	}
	for _, name := range names {
		d.checkServed(target, d.readShare(linux, name))
	}
	d.restartRockstor(target)
	d.awaitContact()
	if d.do(target, "handover", "--all", "--to", linux.name) {
		d.do(linux, "failback", "--all", "--from", target.name)
	}
}

// reachForTakenName restores and fails over a share whose name the target uses in another pool.
func (d *drill) reachForTakenName() {
	const name = "projects"
	d.bringBack()
	d.createSubvolumes(name)
	d.sync()
	target := d.target()
	d.addPool(target, "main")
	d.must(target.system.CreateShare("main", name))
	d.must(os.WriteFile(target.system.Mnt2(name)+"/own", []byte(contentOf("own")), 0o644))

	if r := d.try(target, "restore", name, "--as", name); r.ok() {
		d.fail(hostIsUnharmed, "a restore takes the name of a share in another pool: %s", r)
		target.deleteSubvolume(name)
	}
	d.disturb = nil // the share must stay equal to its copy
	d.sync()
	if !d.do(target, "failover", name, "--from", d.source.name) {
		return
	}
	d.checkServed(target, d.readShare(d.source, name))
	d.restartRockstor(target)
	d.awaitContact()
	d.failBack("--all")
}

// failOverTwice cleans up after a failback, but leaves Rockstor's mounts of the deleted shares to the next failover.
func (d *drill) failOverTwice() {
	if !d.failOverAndBack() {
		return
	}
	d.pastePrintedRestores()
	d.deletePromotedShares()
	d.deleteReverseReplicas()
	d.sync()
	clear(d.pasted) // the second outage may need the same hints as the first
	d.failOverAndBack()
}

// retireShareInRockstor deletes a protected share in Rockstor, which demands that its snapshots go first.
func (d *drill) retireShareInRockstor() {
	const name = "retired"
	d.createSubvolumes(name)
	d.sync()
	d.work()
	d.snapshotShares() // in quick succession, and the new share last
	d.subvolumes = slices.DeleteFunc(d.subvolumes, func(s *subvolume) bool { return s.name() == name })
	tasks := d.live.status().Tasks

	d.live.hang() // so that the list of snapshots stays current
	d.deleteSnapshotsInRockstor(name)
	d.must(d.live.system.DeleteShare(name))
	d.live.start()
	for _, t := range tasks {
		if t.Share == name {
			d.do(d.live, "task", "archive", t.Name)
		}
	}
}

func (d *drill) deleteSnapshotsInRockstor(share string) {
	rockstor := d.live.system
	for left := rockstor.Snapshots(share); len(left) > 0; left = rockstor.Snapshots(share) {
		deleted, err := rockstor.DeleteSnapshot(share, filepath.Base(left[0]))
		d.must(err)
		if deleted != left[0] {
			d.fail(hostIsUnharmed, "Rockstor deletes %s instead of %s", deleted, left[0])
		}
	}
}
