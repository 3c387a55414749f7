//go:build root

package drills

import (
	"errors"
	"os"
	"slices"
	"syscall"
)

// fillPlace fills the disk of a place, which then goes away. The warning must stay until a copy has succeeded.
func (d *drill) fillPlace() {
	d.bringBack()
	p := d.places[slices.IndexFunc(d.places, (*place).isAvailable)]
	d.sync()
	filler := p.disk.dir + "/.filler"
	d.fill(filler)
	large := d.live.path(d.shares()[0] + "/large")
	d.system("dd", "if=/dev/urandom", "of="+large, "bs=1M", "count=4")
	d.work()
	d.sync()
	warns := func() bool {
		return slices.ContainsFunc(d.live.status().Warnings, func(c cause) bool { return c.Code == "task.no_space" })
	}
	if !eventually(*patience, warns) {
		d.fail(hintsLeadHome, "no warning says that %s is full", p)
	}
	type folderSizes struct{ Direct struct{ Bytes int64 } }
	if top := query[folderSizes](d.live, "space", d.live.path(d.shares()[0]), "--folder", ".").Item; top.Direct.Bytes < 4<<20 {
		d.fail(hintsLeadHome, "space misses the file that does not fit into %s: %+v", p, top)
	}

	if p.isUSB() {
		p.disk.unplug()
	} else {
		p.host.shutDown()
	}
	d.absent = p
	d.observe(d.live, "sync")
	if !warns() {
		d.fail(safeIsTrue, "the warning that %s is full has ended without a copy", p)
	}
	p.disk.read(func(dir string) {
		d.must(os.Remove(dir + "/.filler"))
		d.system("btrfs", "filesystem", "sync", dir)
	})
	d.must(os.Remove(large)) // the final checks know only the files of the clients
}

// fill creates a file that takes all the free space of its disk.
func (l *lab) fill(path string) {
	const step = 1 << 20
	file, err := os.Create(path)
	l.must(err)
	for size := int64(0); err == nil; size += step {
		err = syscall.Fallocate(int(file.Fd()), 0, size, step)
	}
	if !errors.Is(err, syscall.ENOSPC) {
		l.must(err)
	}
	l.must(file.Close())
}

// thinFullPlace fills the disk of a place that has some large old snapshots. With --when-full thin, the copies must go on.
func (d *drill) thinFullPlace() {
	d.bringBack()
	p := d.places[slices.IndexFunc(d.places, (*place).isAvailable)]
	for _, listed := range query[struct{ Policy string }](d.live, "policy", "list").Items {
		d.do(d.live, "policy", "edit", listed.Policy, "--when-full", "thin", "--keep-at-least", "last=1")
	}
	large := d.live.path(d.shares()[0] + "/large")
	replaceLarge := func() {
		d.system("dd", "if=/dev/urandom", "of="+large, "bs=1M", "count=20")
		d.work()
		d.sync()
	}
	disturb := d.disturb
	d.disturb = nil // a client that multiplies the files would make each snapshot a baseline of the guard, which must stay
	for range 7 {
		replaceLarge()
	}
	d.disturb = disturb
	filler := p.disk.dir + "/.filler"
	d.fill(filler)
	if d.ignored != "" && p.kind == usbVault { // larger than all that thinning could free
		ignored := d.live.path(d.shares()[0] + "/file-large3")
		d.system("dd", "if=/dev/urandom", "of="+ignored, "bs=1M", "count=130")
		defer func() { d.must(os.Remove(ignored)) }()
	}
	replaceLarge()
	if slices.ContainsFunc(d.live.status().Warnings, func(c cause) bool { return c.Code == "task.no_space" }) {
		d.fail(hintsLeadHome, "%s is full, and was not thinned: %s\n%s", p, d.lastSync, d.live.run("snapshot", "list", d.shares()[0]))
	}
	d.must(os.Remove(filler))
	d.must(os.Remove(large)) // the final checks know only the files of the clients
}
