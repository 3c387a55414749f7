//go:build root

package drills

import (
	"os"
	"path/filepath"
)

// reinstallTarget gives a share a long history, and reinstalls the target on its old pool. The history must survive
// the runs of the new task.
func (d *drill) reinstallTarget() {
	d.bringBack()
	p := d.placesOf(targetPool)[0]
	share := d.shares()[0]
	d.do(d.live, "protect", "--keep-target", "last=2", "--yes")
	d.do(d.live, "task", "edit", share, "--keep-target", "last=500")
	draft := d.live.path(share + "/draft")
	d.must(os.WriteFile(draft, []byte(contentOf("draft")), 0o644))
	d.sync()
	d.must(os.Remove(draft))

	old := p.host
	old.kill()
	p.disk.unplug()
	d.do(d.live, "appliance", "remove", old.name, "--lost")
	p.host = d.prepareAppliance(p.disk, "nas-new")
	p.host.start()
	d.do(p.host, "pool", "adopt", "tank")
	d.pair(d.live, p.host, "--receive-into", "tank")
	d.useNewTarget(d.live)
	for range 3 {
		d.work()
		d.sync()
	}
	d.wantRestored(p.host, share+"/draft", contentOf("draft"))
	d.recoverBystander()
}

// reuseName renames a share and gives its name to a new one. A reader without the database must tell them apart.
func (d *drill) reuseName() {
	d.bringBack()
	const name, archive = "projects", "projects-2025"
	writeMarker := func(content string) {
		d.must(os.WriteFile(d.live.path(name+"/marker"), []byte(contentOf(content)), 0o644))
		d.syncEverywhere()
	}
	d.createSubvolumes(name)
	writeMarker(archive)
	d.subvolume(name).names = []string{archive}
	d.live.unmountShare(name)
	d.must(os.Rename(d.live.path(name), d.live.path(archive)))
	d.syncEverywhere()
	d.createSubvolumes(name)
	writeMarker(name)

	for _, p := range d.placesOf(targetPool, usbPool, usbVault) {
		if p.isUSB() {
			d.attach(p)
		}
		from := []string{"--from", p.disk.dir}
		if p.kind == usbVault {
			from = []string{"--from", vaultIn(p.disk.dir), "--key-file", d.keyFile()}
		}
		for _, share := range []string{name, archive} {
			d.wantRestored(p.host, share+"/marker", contentOf(share), from...)
		}
		byAddress := name + "@" + d.live.name + "/marker" // the replica keeps its address, for every reader
		d.wantRestored(p.host, byAddress, contentOf(archive), from...)
	}
	for _, share := range []string{name, archive} { // the final checks know only the files of the clients
		d.must(os.Remove(d.live.path(share + "/marker")))
	}
	d.syncEverywhere()
}

// wantRestored restores one file outside the shares, and compares its content.
func (d *drill) wantRestored(a *appliance, path, want string, flags ...string) {
	dir, err := os.MkdirTemp(a.config.Dir, "restored.") // Rockstor sees no other part of the lab
	d.must(err)
	to := filepath.Join(dir, "file")
	r := a.run(append([]string{"restore", path, "--to", to}, flags...)...)
	if got, err := os.ReadFile(to); err != nil || string(got) != want {
		d.fail(nothingVanishes, "%s does not return the content of %s: %s", a.name, path, r.output())
	}
}
