//go:build root

package drills

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
)

// A twistScript says when a twist happens. Either function may be nil.
type twistScript struct {
	before func(*drill) // is followed by ordinary work
	during func(*drill) // starts a condition that lasts through the trouble
}

var twistScripts = map[twist]twistScript{
	plain:           {},
	added:           {before: func(d *drill) { d.createSubvolumes("music", "photos/scans") }},
	renamed:         {before: (*drill).renameSubvolumes},
	excluded:        {before: (*drill).excludeSubvolumes},
	deleted:         {before: (*drill).retireSubvolumes},
	remade:          {before: (*drill).remakeSubvolumes},
	clientSaves:     {during: func(d *drill) { d.disturb = d.saveDuring }},
	placeAway:       {during: (*drill).takePlaceAway},
	placeHangs:      {during: (*drill).hangPlace},
	earlierDrill:    {before: (*drill).rehearseRestore},
	earlierRollback: {before: (*drill).rollBackRecentWork},
	earlierFailover: {before: func(d *drill) { d.failOverAndBack() }},
	killed:          {during: func(d *drill) { d.disturb = d.killDuring }},
	resticUsed:      {during: (*drill).useRestic},
	flattened:       {before: (*drill).flattenPart},
	converted:       {before: (*drill).convertFolders},
	filesIgnored:    {before: (*drill).ignoreFiles},
}

// twisted names the share and the nested part that a twist changes.
var twisted = []string{"docs", "photos/raw"}

func (d *drill) renameSubvolumes() {
	for _, name := range twisted {
		s := d.subvolume(name)
		s.names = slices.Insert(s.names, 0, name+"-renamed")
		d.live.unmountShare(name)
		d.must(os.Rename(d.live.path(name), d.live.path(s.name())))
	}
}

// excludeSubvolumes follows docs/reference/policies.md.
func (d *drill) excludeSubvolumes() {
	var flags []string
	for _, name := range twisted {
		d.subvolume(name).excluded = true
		flags = append(flags, "--exclude", name)
	}
	for _, p := range query[policy](d.live, "policy", "list").Items {
		d.do(d.live, append([]string{"policy", "edit", p.Name}, flags...)...)
	}
}

// retireSubvolumes follows docs/reference/policies.md for a share that is deleted on purpose.
func (d *drill) retireSubvolumes() {
	for _, t := range d.deleteSubvolumes() {
		d.do(d.live, "task", "archive", t.Name)
	}
}

// remakeSubvolumes follows docs/reference/policies.md for an unrelated share that takes the name of a deleted one,
// and docs/reference/snapshots.md for the alarms that this raises.
func (d *drill) remakeSubvolumes() {
	tasks := d.deleteSubvolumes()
	d.createSubvolumes(twisted...)
	created := d.subvolumes[len(d.subvolumes)-len(twisted):]
	for _, p := range d.places {
		if p.isUSB() {
			d.attach(p)
		}
		for _, t := range tasks {
			if p.receives(t) {
				d.do(d.live, "task", "run", t.Name, "--full", "--wait")
			}
		}
		if p.kind == relayEnd {
			d.sync()
		}
		d.awaitAlarms(created, p)
		d.do(p.host, "acknowledge")
	}
}

// flattenPart replaces a nested subvolume by a plain directory with the same files. Only the hints tell the owner what to do.
func (d *drill) flattenPart() {
	s := d.subvolume("photos/raw")
	path := d.live.path(s.name())
	d.system("cp", "-a", path, path+".new")
	d.system("btrfs", "subvolume", "delete", path)
	d.must(os.Rename(path+".new", path))
	s.isDirectory = true
	d.sync()
	d.followHints()
}

// deleteSubvolumes gives up the twisted subvolumes with their files, and returns their tasks.
func (d *drill) deleteSubvolumes() []task {
	tasks := d.live.status().Tasks
	for _, name := range twisted {
		d.live.deleteSubvolume(name)
	}
	d.subvolumes = slices.DeleteFunc(d.subvolumes, func(s *subvolume) bool { return slices.Contains(twisted, s.name()) })
	return slices.DeleteFunc(tasks, func(t task) bool { return !slices.Contains(twisted, t.Share) })
}

func (d *drill) takePlaceAway() {
	d.absent = d.places[len(d.places)-1]
	d.note("%s is away", d.absent)
	if d.absent.isUSB() {
		d.absent.disk.unplug()
	} else {
		d.absent.host.shutDown()
	}
}

func (d *drill) hangPlace() {
	remote := d.placesOf(targetPool, relayEnd)
	d.absent = remote[len(remote)-1]
	d.absent.host.hang()
}

// rehearseRestore tests every place, as docs/reference/restoring.md and docs/reference/vaults.md describe.
func (d *drill) rehearseRestore() {
	d.do(d.source, "recover", "--test")
	d.do(d.source, "verify")
	for _, p := range d.placesOf(targetPool, relayEnd, usbPool) {
		scratch := d.newDisk("scratch")
		scratch.plug(d.newDir("scratch"))
		for i, r := range p.host.replicas() {
			d.do(p.host, "restore", r.Address, "--test")
			d.do(p.host, "restore", r.Address, "--from-disk", p.disk.dir, "--as", filepath.Join(scratch.dir, strconv.Itoa(i)))
		}
		scratch.destroy()
	}
	for _, p := range d.placesOf(usbVault) {
		spare := d.newAppliance("nas-spare")
		p.disk.plug(spare.usbPort())
		d.do(spare, "recover", "--from", vaultIn(p.disk.dir), "--test")
		d.do(spare, "recover", "--from", vaultIn(p.disk.dir))
		d.try(spare, "sync")
		spare.shutDown()
		spare.destroy()
		d.attach(p)
		d.do(d.source, "vault", "add", p.disk.label, vaultIn(p.disk.dir), "--take-over", "--key-file", d.keyFile())
	}
}

// rollBackRecentWork follows docs/files.md.
func (d *drill) rollBackRecentWork() {
	d.work()
	d.rollBackToLatest()
}

// useRestic makes stock restic rewrite every snapshot file and the index.
func (d *drill) useRestic() {
	for _, p := range d.placesOf(usbVault) {
		if p.disk.dir == "" { // it is unplugged
			continue
		}
		restic := []string{"--no-cache", "--retry-lock", "1m", "--repo", vaultIn(p.disk.dir), "--password-file", d.keyFile()}
		for _, command := range [][]string{{"tag", "--set", "nas"}, {"repair", "index"}, {"prune", "--repack-uncompressed"}} {
			d.system("restic", slices.Concat(restic, command)...)
		}
	}
}
