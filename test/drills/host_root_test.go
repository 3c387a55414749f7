//go:build root

package drills

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
)

// This file checks what Rockstor and its clients see.

var (
	// moveCommands make shares live on the appliance on which they run.
	moveCommands = []string{"failover", "failback", "recover"}
	mountCommand = regexp.MustCompile(`sudo (umount|mount|mountpoint) .*`)
)

// returnToRockstor follows each command on Rockstor. The owner pastes the mount commands of a successful result, which
// must suffice. Only then does an open page of Rockstor refresh.
func (d *drill) returnToRockstor(r result) {
	a := r.appliance
	if r.ok() && r.args[0] != "sync" { // nobody reads the output of the schedule
		for _, line := range mountCommand.FindAllString(r.output(), -1) {
			a.paste(line)
		}
	}
	if r.ok() && slices.Contains(moveCommands, r.args[0]) {
		d.checkMounted(a, r.String())
	}
	if err := a.system.Refresh(); err != nil {
		d.fail(hostIsUnharmed, "Rockstor cannot refresh: %v, after %s", err, r)
	}
}

// checkMounted checks that /mnt2/NAME is the subvolume itself, for each of the owner's shares that is live on a Rockstor.
func (d *drill) checkMounted(a *appliance, after string) {
	for _, s := range d.subvolumes {
		name, _ := s.nameOn(a)
		isLiveShare := !strings.Contains(name, "/") && isWritableSubvolume(a.path(name))
		if isLiveShare && !isSameFile(a.path(name), a.system.Mnt2(name)) {
			d.fail(hostIsUnharmed, "/mnt2/%s on %s is not the live share after %s", name, a.name, after)
		}
	}
}

// remountSwappedShare pastes the hint of a warning after a swap with mv, which leaves Rockstor's mount on the old subvolume.
func (d *drill) remountSwappedShare(share, code string) {
	if !d.onRockstor {
		return
	}
	d.sync()
	if warning, found := d.awaitUnsafe(share, code); found {
		d.live.paste(warning.Hints[0])
		d.checkMounted(d.live, warning.Hints[0])
	}
}

// checkRockstorRestarts ends a drill on Rockstor.
func (d *drill) checkRockstorRestarts() {
	d.checkMounted(d.live, "the last hint")
	for _, a := range d.running() {
		if a.system != nil {
			d.restartRockstor(a)
		}
	}
}

// restartRockstor checks that, after a restart, clients find each writable share of each pool with its former bytes.
func (d *drill) restartRockstor(a *appliance) {
	a.shutDown()
	before := d.readWritableShares(a)
	d.note("Rockstor restarts on %s", a.name)
	if err := a.system.Restart(); err != nil {
		d.fail(hostIsUnharmed, "Rockstor's start-up fails on %s: %v", a.name, err)
	}
	a.start()
	for dir, files := range before {
		name := filepath.Base(dir)
		mount := a.system.Mnt2(name)
		if !isSameFile(dir, mount) || !maps.Equal(d.readTree(mount), files) {
			d.fail(hostIsUnharmed, "after a restart of %s, /mnt2/%s does not show %s", a.name, name, dir)
		}
	}
}

// readWritableShares reads the writable subvolumes at the top of Rockstor's pools. The keys are their paths.
func (d *drill) readWritableShares(a *appliance) map[string]tree {
	shares := map[string]tree{}
	for _, k := range d.disks {
		if k.manager != a.system {
			continue
		}
		dirs, err := filepath.Glob(k.dir + "/*")
		d.must(err)
		for _, dir := range dirs {
			if isWritableSubvolume(dir) {
				shares[dir] = d.readTree(dir)
			}
		}
	}
	return shares
}

// checkServed checks that some share of Rockstor shows exactly the given files. btrmesh may choose its name.
func (d *drill) checkServed(a *appliance, share liveShare) {
	shows := func(name string) bool { return maps.Equal(d.readTree(a.system.Mnt2(name)), share.files) }
	if !slices.ContainsFunc(a.system.Shares(), shows) {
		d.fail(hostIsUnharmed, "none of %q on %s has the files of %s", a.system.Shares(), a.name, share.name)
	}
}

// checkRockstorListing checks that Rockstor lists the live shares, and that the owner was warned of each live
// subvolume that it lists as a snapshot.
func (d *drill) checkRockstorListing() {
	listing := d.live.system.ListAsRockstor(d.live.tank.dir)
	for _, s := range d.subvolumes {
		name, exists := s.nameOn(d.live)
		warns := func(r result) bool { return strings.Contains(r.output(), "Rockstor may list") }
		switch {
		case !exists:
		case !strings.Contains(name, "/") && !slices.Contains(listing.Shares, name):
			d.fail(nothingVanishes, "Rockstor does not list the share %s", name)
		case slices.Contains(listing.Snapshots, name) && !slices.ContainsFunc(d.outputs, warns):
			d.fail(nothingVanishes, "Rockstor lists the live %s as a snapshot, and no command said so", name)
		}
	}
}

func isWritableSubvolume(dir string) bool {
	const subvolumeInode, mayWrite = 256, 2
	var stat syscall.Stat_t
	return syscall.Lstat(dir, &stat) == nil && stat.Ino == subvolumeInode && syscall.Access(dir, mayWrite) == nil
}

func isSameFile(path, other string) bool {
	first, err := os.Stat(path)
	if err != nil {
		return false
	}
	second, err := os.Stat(other)
	return err == nil && os.SameFile(first, second)
}
