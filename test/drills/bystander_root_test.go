//go:build root

package drills

import (
	"os"
	"path/filepath"
	"slices"
)

// A bystander is a share that the target copies to the source. The troubles of the source's shares must not affect it.
type bystander struct {
	host *appliance
	disk *disk
	name string
}

func (b *bystander) String() string { return b.disk.label + ":" + b.name }

func (b *bystander) path() string { return filepath.Join(b.disk.dir, b.name) }

// setUpMutual lets two appliances copy their own shares to each other.
func (d *drill) setUpMutual() {
	d.setUpQuickStart()
	d.addBystander(d.target().tank, "videos")
}

// setUpNamesakes gives the target a share in a second pool, with the name of one that it receives.
func (d *drill) setUpNamesakes() {
	d.setUpQuickStart()
	d.addBystander(d.addPool(d.target(), "ssd"), "photos")
}

func (d *drill) addBystander(k *disk, name string) {
	b := &bystander{host: d.target(), disk: k, name: name}
	d.system("btrfs", "subvolume", "create", b.path())
	d.must(os.WriteFile(b.path()+"/first", []byte(contentOf("first")), 0o644))
	d.source.mustRun("pool", "allow", "tank", b.host.name)
	b.host.mustRun("protect", b.String(), "--to", d.source.name)
	b.host.mustRun("sync")
	d.bystander = b
}

// recoverBystander follows docs/recovery.md on a new target, whose predecessor was a source too.
func (d *drill) recoverBystander() {
	lost := d.bystander
	if lost == nil {
		return
	}
	successor := d.target()
	k := successor.tank
	if lost.disk.label != k.label {
		lost.disk.destroy()
		k = d.addPool(successor, lost.disk.label)
	}
	d.do(d.source, "appliance", "replace", lost.host.name, successor.name)
	d.do(successor, "recover")
	d.bystander = &bystander{host: successor, disk: k, name: lost.name}
}

// hasBystander reports whether there is a bystander whose appliance is running.
func (d *drill) hasBystander() bool { return d.bystander != nil && d.bystander.host.isRunning() }

func (d *drill) isHealthyBystander(t touchedShare) bool {
	if !d.hasBystander() {
		return false
	}
	b := d.bystander
	isInItsPool := t.Pool == b.disk.label || !slices.Contains(d.shares(), b.name) // only a namesake needs the pool
	return t.Share == b.name && isInItsPool && isWritableSubvolume(b.path())
}

// address returns the operand that selects a share in the tank of an appliance.
func (d *drill) address(a *appliance, share string) string {
	if b := d.bystander; b != nil && b.host == a && b.name == share {
		return "tank:" + share
	}
	return share
}

// useBystander saves a file in the bystander, and stands in for its schedule.
func (d *drill) useBystander(file string) {
	if !d.hasBystander() {
		return
	}
	b := d.bystander
	if err := os.WriteFile(filepath.Join(b.path(), file), []byte(contentOf(file)), 0o644); err != nil {
		d.fail(hintsAreSafe, "a client cannot save a file in %s: %v", b, err)
	}
	d.try(b.host, "sync")
}

// checkBystander checks that the bystander has kept its first file, and is among the safe shares.
func (d *drill) checkBystander(safe []liveShare) {
	if !d.hasBystander() {
		return
	}
	b := d.bystander
	isIntact := func(s liveShare) bool { return s.host == b.host && s.files["first"] == contentOf("first") }
	if !slices.ContainsFunc(safe, isIntact) {
		d.fail(hintsLeadHome, "%s on %s has lost its files or its protection", b, b.host.name)
	}
}
