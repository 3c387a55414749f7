//go:build root

package drills

import (
	"bytes"
	"os"
	"path"
	"strings"
	"syscall"
	"time"
)

// convertFolders follows docs/getting-started.md for a folder at the top of the tank, and for one that has most files of its
// share. A client keeps saving, and the daemon is killed when each folder is swapped.
func (d *drill) convertFolders() {
	folders := []*subvolume{{names: []string{"vms"}}, {names: []string{"photos/scans"}}}
	image := d.live.path("vms/disk.img")
	content := bytes.Repeat([]byte("sector"), 100_000)
	for _, s := range folders {
		d.must(os.Mkdir(d.live.path(s.name()), 0o755))
		d.system("chattr", "+C", d.live.path(s.name()))
		for range 3 * initialFiles {
			d.must(d.save(s))
		}
	}
	d.must(os.WriteFile(image, content, 0o600))
	d.syncEverywhere()
	before := time.Now().Format(time.RFC3339)

	d.subvolumes = append(d.subvolumes, folders...)
	for _, s := range folders {
		convert := func() result { return d.live.run("share", "convert", d.live.path(s.name())) }
		d.saveDuring(d.live, func() result { return d.live.killAt(d.live.watchSwapIn(path.Dir(s.name())), convert) })
		d.live.kill()
		d.switchOn(d.live)
		d.do(d.live, "share", "convert", d.live.path(s.name()))
	}
	if have, err := os.ReadFile(image); err != nil || !bytes.Equal(have, content) {
		d.fail(nothingVanishes, "the conversion has changed %s: %v", image, err)
	}
	d.must(os.Remove(image))
	d.syncEverywhere()
	for _, share := range []string{"photos", "photos/scans"} {
		r := d.live.run("rollback", share, "--to", before, "--dry-run")
		if !r.ok() {
			d.fail(hintsLeadHome, "no rollback leads to the time before the conversion: %s", r)
		}
		for _, p := range d.places {
			if !p.isAvailable() && !strings.Contains(r.output(), p.name()+" is away") {
				d.fail(hintsLeadHome, "the rollback does not say that %s may have a closer snapshot: %s", p, r)
			}
		}
	}
	d.work()
	d.syncEverywhere() // a place reviews each snapshot before it accepts the next
	for _, a := range d.running() {
		if status := a.execute("status", "--json").stdout; strings.Contains(status, "mass_change") {
			d.fail(hintsLeadHome, "the conversions have left a warning on %s:\n%s", a.name, a.execute("status", "--verbose").output())
		}
	}
}

// createFolder adds a folder with one file to a share.
func (d *drill) createFolder(name string) {
	s := &subvolume{names: []string{name}, isDirectory: true}
	d.subvolumes = append(d.subvolumes, s)
	d.must(os.Mkdir(d.live.path(name), 0o755))
	d.must(d.save(s))
}

// loseDiskWithPartsBehind loses the source's disk after files have moved into an old and a new part, and only the share
// around them was copied again.
func (d *drill) loseDiskWithPartsBehind() {
	p := d.places[0]
	d.attach(p)
	d.createSubvolumes("work", "work/done")
	d.createFolder("work/scans")
	moved := d.saveWanted(d.subvolume("work"))
	wanted := []string{moved, d.saveWanted(d.subvolume("work/scans"))}
	d.sync()
	d.do(d.source, "task", "disable", "work/done")
	d.do(d.source, "vault", "limit", p.disk.label, "100K") // the new part does not arrive before its task is disabled
	d.system("dd", "if=/dev/urandom", "of="+d.source.path("work/scans/large"), "bs=1M", "count=16")
	d.system("mv", d.live.path("work/"+moved), d.live.path("work/done"))
	d.do(d.source, "share", "convert", d.live.path("work/scans"))
	d.do(d.source, "task", "disable", "work/scans")
	d.observe(d.source, "task", "cancel", "work-scans-"+p.disk.label)
	d.do(d.source, "vault", "limit", p.disk.label, "off")
	d.sync()

	d.replaceDisk(d.source, d.source.tank)
	d.do(d.source, "recover") // it needs --allow-missing if the last snapshot precedes the disabling of the new part
	if missing := without(wanted, d.readTree(d.live.path("work")).goodFiles()); len(missing) > 0 {
		d.fail(nothingVanishes, "the recovery does not bring back %v", missing)
	}
	d.do(d.source, "task", "enable", "work/done")
}

// recoverFromOlderDisk starts a recovery with disks that know neither of a conversion nor of the last disk of the rotation.
func (d *drill) recoverFromOlderDisk() {
	folder := d.shares()[0] + "/letters"
	d.createFolder(folder)
	d.syncEverywhere()
	d.addVault("green")
	d.do(d.source, "policy", "edit", firstVault, "--to", firstVault, "--to", "blue", "--to", "green")
	d.do(d.source, "share", "convert", d.live.path(folder))
	d.must(d.save(d.subvolume(folder)))
	d.sync()
	d.loseSource()
}

// watchSwapIn returns a file that becomes readable when an entry is moved into a directory of the tank.
func (a *appliance) watchSwapIn(dir string) *os.File {
	fd, err := syscall.InotifyInit1(syscall.IN_CLOEXEC | syscall.IN_NONBLOCK)
	a.lab.must(err)
	_, err = syscall.InotifyAddWatch(fd, a.path(dir), syscall.IN_MOVED_TO)
	a.lab.must(err)
	return os.NewFile(uintptr(fd), "inotify")
}
