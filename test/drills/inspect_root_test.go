//go:build root

package drills

import (
	"fmt"
	"path/filepath"
	"slices"
)

// writeOffLosses forgets the files that no surviving disk has. A trouble calls it right after its damage,
// so that it never excuses a file that btrmesh loses afterwards.
func (d *drill) writeOffLosses() {
	d.survivors = map[string][]string{}
	var lost []string
	for _, s := range d.subvolumes {
		lost = append(lost, s.files...)
	}
	for _, k := range d.disks {
		isVault := slices.ContainsFunc(d.placesOf(usbVault), func(p *place) bool { return p.disk == k })
		if !isVault {
			k.read(func(dir string) {
				files := d.readTree(dir)
				lost = without(lost, files.goodFiles())
				for path := range files {
					name := filepath.Base(path)
					d.survivors[name] = append(d.survivors[name], filepath.Join(dir, path))
				}
			})
		}
	}
	for _, p := range d.placesOf(usbVault) {
		if len(lost) > 0 {
			lost = without(lost, d.filesInVault(p))
		}
	}
	d.note("no surviving disk has %v", lost)
	for _, s := range d.subvolumes {
		s.files = without(s.files, lost)
	}
}

// filesInVault returns the names of the complete files in all snapshots of a vault.
func (d *drill) filesInVault(p *place) []string {
	inspector := d.inspectVault(p)
	defer inspector.destroy()
	var names []string
	for _, r := range inspector.replicas() {
		for _, entry := range query[fileList](inspector, "file", "find", "file-", "--in", r.Address).Item.Entries {
			if entry.Size < len(contentOf(entry.Name)) { // a client was still writing it
				d.note("%s has only %d bytes of %s", p, entry.Size, entry.Name)
				continue
			}
			names = append(names, entry.Name)
		}
	}
	return names
}

// inspectVault returns a new, unpaired appliance that has taken over a copy of a vault.
func (d *drill) inspectVault(p *place) *appliance {
	inspector := d.newAppliance("inspector")
	location := vaultIn(inspector.tank.dir)
	d.copyVault(p, location)
	inspector.mustRun("vault", "add", "copy", location, "--take-over", "--key-file", d.keyFile())
	return inspector
}

func (d *drill) copyVault(p *place, destination string) {
	if p.isAvailable() {
		p.host.hang() // so that the copy is consistent
		defer p.host.start()
	}
	p.disk.read(func(dir string) { d.system("cp", "-a", vaultIn(dir), destination) })
}

// inspectPool returns a new, unpaired appliance that has adopted a copy of a disk. The disk's host must be off.
func (d *drill) inspectPool(p *place) *appliance {
	inspector := d.prepareAppliance(p.disk.clone(), "inspector")
	inspector.start()
	inspector.mustRun("pool", "adopt", "tank")
	return inspector
}

// restoreAll returns the newest state of each replica that a separate appliance can restore from a copy of a place.
func (d *drill) restoreAll(p *place) []tree {
	d.note("inspection of %s", p)
	inspect := d.inspectPool
	if p.kind == usbVault {
		inspect = d.inspectVault
	}
	inspector := inspect(p)
	defer inspector.destroy()
	var restored []tree
	for i, r := range inspector.replicas() {
		name := fmt.Sprintf("restored-%d", i)
		if inspector.run("restore", r.Address, "--as", name).ok() {
			restored = append(restored, d.readTree(inspector.path(name)))
		}
	}
	return restored
}

// readSystemReplicas returns the newest state of each replica on the system disk of an appliance.
func (d *drill) readSystemReplicas(a *appliance) []tree {
	links, err := filepath.Glob(a.system.Path("/.btrmesh/replicas/*/*/latest"))
	d.must(err)
	var trees []tree
	for _, link := range links {
		dir, err := filepath.EvalSymlinks(link)
		d.must(err)
		trees = append(trees, d.readTree(dir))
	}
	return trees
}
