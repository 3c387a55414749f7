//go:build root

package drills

import (
	"os"
	"slices"
	"strings"
	"time"
)

// returnToClone puts an older block-level clone in the place of the data disk.
func (d *drill) returnToClone() { d.returnToImage(d.source.tank.image) }

// returnToMachineImage also sets back the state directory.
func (d *drill) returnToMachineImage() {
	state := d.source.config.StateDir()
	if d.source.system != nil { // the daemon has another root directory
		state = d.source.system.Path(state)
	}
	d.returnToImage(d.source.tank.image, state)
}

// returnToImage copies files of the source, lets the work go on, and puts the copies back. The owner then follows
// docs/troubleshooting.md.
func (d *drill) returnToImage(paths ...string) {
	d.sync()
	d.whileSourceIsOff(func() {
		for _, path := range paths {
			d.system("cp", "-a", "--sparse=always", path, path+".copy")
		}
	})
	d.work()
	d.sync()
	d.whileSourceIsOff(func() {
		for _, path := range paths {
			d.must(os.RemoveAll(path))
			d.must(os.Rename(path+".copy", path))
		}
		time.Sleep(time.Second) // no real image returns so fast that it repeats the name of a lost snapshot
	})
	d.writeOffLosses()
	d.bringBack()
	d.work()
	d.syncEverywhere()
	for _, w := range d.source.status().Warnings {
		if w.Code == "snapshot.abandoned" {
			commands := slices.DeleteFunc(w.Hints, func(hint string) bool { return strings.HasPrefix(hint, "first plug in ") })
			d.outputs = append(d.outputs, result{appliance: d.source, args: []string{"status"}, stdout: commands[0]})
		}
	}
	for _, p := range d.places {
		if p.isUSB() {
			d.attach(p)
		}
		d.outputs = slices.DeleteFunc(d.outputs, func(r result) bool { return !r.ok() && restoreDestination(r.args) != "" })
		d.pastePrintedRestores()
		d.try(p.host, "acknowledge", "--newer-work")
	}
}

func (d *drill) whileSourceIsOff(do func()) {
	tank := d.source.tank
	dir := tank.dir
	d.source.shutDown()
	tank.unplug()
	do()
	tank.plug(dir)
	d.switchOn(d.source)
}

// rollBackToEditedSnapshot has restic remove a live file from the history in a vault, and asks for a state that only
// places still have. Whether or not the rollback succeeds, the file must stay.
func (d *drill) rollBackToEditedSnapshot() {
	const name = "large.iso"
	p := d.placesOf(usbVault)[0]
	share := d.shares()[0]
	d.attach(p)
	d.must(os.WriteFile(d.live.path(share+"/"+name), []byte(contentOf(name)), 0o644))
	d.sync()
	before := time.Now().Format(time.RFC3339Nano)
	for range 3 {
		d.work()
		d.sync()
	}
	d.system("restic", "--no-cache", "--retry-lock", "1m", "--repo", vaultIn(p.disk.dir), "--password-file", d.keyFile(),
		"rewrite", "--exclude", name, "--forget")
	d.do(d.source, "vault", "check", p.disk.label)
	if r := d.try(d.live, "rollback", share, "--to", before); !r.ok() {
		d.pastePrintedRestores()
	}
	if d.readTree(d.live.path(share))[name] != contentOf(name) {
		d.fail(nothingVanishes, "the rollback has removed %s", name)
	}
}
