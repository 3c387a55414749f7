//go:build root

package drills

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// moveToBiggerDisk copies the shares with cp, and follows docs/maintenance.md. The history must continue without an alarm.
func (d *drill) moveToBiggerDisk() {
	d.bringBack()
	part := d.shares()[0] + "/skipped" // too small for the guard
	d.source.createSubvolume(part)
	d.must(os.WriteFile(d.source.path(part+"/page"), []byte(contentOf("page")), 0o644))
	draft := d.leaveOnlyInHistory()
	tank := d.source.tank
	d.whileSourceIsOff(func() {
		old := tank.clone()
		tank.replace()
		tank.plug(d.source.path(""))
		old.read(func(dir string) { d.copyShares(dir, tank.dir) })
		old.destroy()
		d.source.deleteSubvolume(part)
		d.must(os.Mkdir(d.source.path(part), 0o755)) // as rsync -x leaves it
	})
	d.writeOffLosses()
	d.pasteFirst(d.source, strings.Split(d.try(d.source, "pool", "adopt", "tank", "--copied").output(), "\n"))
	d.do(d.source, "pool", "adopt", "tank", "--copied")
	if d.readTree(d.source.path(part))["page"] != contentOf("page") {
		d.fail(nothingVanishes, "the hints of the move have left %s empty", part)
	}
	d.must(os.RemoveAll(d.source.path(part + "/page"))) // the final checks know only the files of the clients
	d.subvolumes = append(d.subvolumes, &subvolume{names: []string{part}})
	d.work()
	d.syncEverywhere()
	d.wantRestored(d.source, draft, contentOf("draft"))
}

// copyShares copies everything but .btrmesh, and keeps subvolumes as such.
func (d *drill) copyShares(from, to string) {
	const script = `cd "$1" && find . -mindepth 1 -name .btrmesh -prune -o -type d -inum 256 -print | while read -r name; do
		mkdir -p "$2/$(dirname "$name")" && btrfs -q subvolume create "$2/$name"; done && cp -a ./* "$2"`
	d.system("sh", "-c", script, "sh", from, to)
}

// leaveOnlyInHistory copies a file to every place, deletes it, and copies that state too. It returns the file's path in the pool.
func (d *drill) leaveOnlyInHistory() string {
	draft := d.shares()[0] + "/draft"
	d.must(os.WriteFile(d.live.path(draft), []byte(contentOf("draft")), 0o644))
	d.syncEverywhere()
	d.must(os.Remove(d.live.path(draft)))
	d.syncEverywhere()
	return draft
}

// succeedTarget reinstalls the target on its old pools and under its old name, and follows docs/maintenance.md.
func (d *drill) succeedTarget() {
	d.bringBack()
	draft := d.leaveOnlyInHistory()
	target := d.target()
	target.kill()
	d.must(os.RemoveAll(target.config.StateDir()))
	target.start()

	replaced := d.source.mustRun("appliance", "replace", target.name, "--no-wait", "--yes")
	d.do(target, "recover", "--from", inviteCode.FindString(replaced.stdout), "--at", d.source.address)
	d.awaitContact()
	d.work()
	d.sync()
	d.wantRestored(target, draft, contentOf("draft"))
}

// forgetShare copies a new share with a part to every place, and follows docs/maintenance.md to remove it from all of them.
func (d *drill) forgetShare() {
	d.bringBack()
	const name = "downloads"
	for _, subvolume := range []string{name, name + "/films"} {
		d.source.createSubvolume(subvolume)
		d.must(os.WriteFile(filepath.Join(d.source.path(subvolume), "film"), []byte(contentOf("film")), 0o644))
	}
	d.syncEverywhere()
	for _, p := range d.placesOf(usbPool, usbVault) {
		d.attach(p)
		d.do(d.source, "share", "forget", name)
		d.wantNoReplicaOf(d.source, name, p)
	}
	d.do(d.source, "share", "forget", name)
	for _, p := range d.placesOf(targetPool) {
		d.do(p.host, "share", "forget", name+"@"+d.source.name)
		d.wantNoReplicaOf(p.host, name, p)
	}
	if d.readTree(d.source.path(name))["films/film"] != contentOf("film") {
		d.fail(nothingVanishes, "share forget has changed %s", name)
	}
	d.source.deleteSubvolume(name + "/films") // the final checks know only the shares of the clients
	d.source.deleteSubvolume(name)
}

func (d *drill) wantNoReplicaOf(a *appliance, share string, p *place) {
	if slices.ContainsFunc(a.replicas(), func(r replica) bool { return r.Pool == p.pool() && strings.HasPrefix(r.Name, share) }) {
		d.fail(hintsLeadHome, "%s still has a replica of %s", p, share)
	}
}
