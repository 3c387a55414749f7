//go:build root

package drills

import (
	"cmp"
	"os"
	"strings"
)

// shortenHistory keeps one snapshot of a share in a vault, while its new snapshots lack files for several reasons. The share
// is too small for the guard, whose baseline would keep another snapshot.
func (d *drill) shortenHistory() {
	d.bringBack()
	p := d.placesOf(usbVault)[0]
	d.attach(p)
	const share = "thesis"
	d.live.createSubvolume(share)
	d.subvolumes = append(d.subvolumes, &subvolume{names: []string{share}})
	d.do(d.live, "policy", "edit", firstVault, "--keep-target", "last=1")
	d.ignoreEverything(p, share)
	d.pinBeforeDeleting(p, share)
	d.moveIntoPausedPart(p, share)
	d.loseUncopiedParts(p, share)
	d.renameExceptedShare(p)
}

// moveIntoPausedPart moves a file into a part whose task is disabled, so that no later snapshot in the vault has it.
func (d *drill) moveIntoPausedPart(p *place, share string) {
	part := share + "/done"
	d.live.createSubvolume(part)
	d.subvolumes = append(d.subvolumes, &subvolume{names: []string{part}})
	page := d.backUpPage(share + "/chapter")
	task := "thesis-done-" + p.disk.label
	d.do(d.live, "task", "disable", task)
	d.system("mv", d.live.path(share+"/chapter"), d.live.path(part))
	d.wantKeptIn(p, page)
	d.must(os.RemoveAll(d.live.path(part + "/chapter"))) // the final checks know only the files of the clients
	d.do(d.live, "task", "enable", task)
}

// renameExceptedShare renames a share that an exception of the patterns names by its full path.
func (d *drill) renameExceptedShare(p *place) {
	const before, after = "wedding", "family"
	d.live.createSubvolume(before)
	exception := "!" + d.live.path(before+"/keep/page")
	d.do(d.live, "policy", "edit", firstVault, "--ignore", cmp.Or(d.ignored, "*.tmp"), "--ignore", "page", "--ignore", exception)
	d.sync()
	d.must(os.Rename(d.live.path(before), d.live.path(after)))
	d.subvolumes = append(d.subvolumes, &subvolume{names: []string{after, before}})
	d.wantKeptIn(p, d.backUpPage(after+"/keep"))
	d.must(os.RemoveAll(d.live.path(after + "/keep")))
	d.do(d.live, "policy", "edit", firstVault, "--ignore", "off", "--ignore", cmp.Or(d.ignored, "off"))
}

// pinBeforeDeleting pins the share's last snapshot with a file, which must then outlast the retention of the vault.
func (d *drill) pinBeforeDeleting(p *place, share string) {
	page := d.backUpPage(share + "/submitted")
	d.do(d.live, "snapshot", "pin", share, "latest")
	d.must(os.RemoveAll(d.live.path(share + "/submitted")))
	d.wantKeptIn(p, page)
}

// ignoreEverything saves the pattern * by mistake, and corrects it after some runs.
func (d *drill) ignoreEverything(p *place, share string) {
	draft := share + "/draft"
	d.must(os.WriteFile(d.live.path(draft), []byte(contentOf(draft)), 0o644))
	d.sync()
	d.do(d.live, "policy", "edit", firstVault, "--ignore", "*")
	d.wantKeptIn(p, draft)
	d.do(d.live, "policy", "edit", firstVault, "--ignore", "off", "--ignore", cmp.Or(d.ignored, "off"))
	d.must(os.Remove(d.live.path(draft))) // the final checks know only the files of the clients
}

// loseUncopiedParts converts folders while no policy gives the parts tasks, and then deletes them by mistake. Each folder is
// newer than the snapshots that stay for the others.
func (d *drill) loseUncopiedParts(p *place, share string) {
	d.withoutPolicy(firstVault, func() {
		d.deleteRenamedPart(p, share+"/notes")
		d.deleteInnerPart(p, share+"/figures")
	})
}

// withoutPolicy removes a policy for the duration of work. Its tasks keep running, but new subvolumes get none.
func (d *drill) withoutPolicy(name string, work func()) {
	settings := d.newDir("export") + "/settings"
	d.must(os.WriteFile(settings, []byte(d.live.mustRun("export").stdout), 0o600))
	d.do(d.live, "policy", "remove", name, "--keep-tasks")
	work()
	d.do(d.live, "apply", settings)
}

func (d *drill) deleteRenamedPart(p *place, part string) {
	page := d.backUpPage(part)
	folder := d.live.path(part)
	d.do(d.live, "share", "convert", folder)
	d.wantKeptIn(p, page)
	d.must(os.Rename(folder, folder+"-old"))
	d.sync()
	d.system("btrfs", "subvolume", "delete", folder+"-old")
	d.wantKeptIn(p, page)
}

// deleteInnerPart copies a new part, but deletes the one inside it before any snapshot lists that.
func (d *drill) deleteInnerPart(p *place, part string) {
	page := d.backUpPage(part + "/raw")
	folder := d.live.path(part)
	d.do(d.live, "share", "convert", folder)
	d.do(d.live, "share", "convert", folder+"/raw")
	d.system("btrfs", "subvolume", "delete", folder+"/raw")
	d.subvolumes = append(d.subvolumes, &subvolume{names: []string{part}})
	if len(d.placesOf(targetPool)) > 0 { // its policy copies the part, so status asks for nothing
		d.do(d.live, "task", "add", part, "--to", p.disk.label, "--every", "1h", "--keep-target", "last=1", "--ignore", cmp.Or(d.ignored, "off"))
	} else {
		d.addTaskByHint(p, part)
	}
	d.wantKeptIn(p, page)
}

// addTaskByHint follows the hint of status that sends a part to a place.
func (d *drill) addTaskByHint(p *place, part string) {
	d.sync()
	wanted := "task add tank:" + part + " --to " + p.host.name + " --pool " + p.pool()
	found := eventually(*patience, func() bool {
		for _, w := range d.live.warnings() {
			for _, h := range parseHints(d.live.name, w.Hints) {
				if strings.HasPrefix(strings.Join(h.args, " "), wanted) {
					return d.do(d.live, append(h.args, "--keep-target", "last=1")...)
				}
			}
		}
		return false
	})
	if !found {
		d.fail(hintsLeadHome, "status does not offer %s: %v", wanted, d.live.warnings())
	}
}

// backUpPage creates a folder with one file, syncs, and returns the name of the file.
func (d *drill) backUpPage(folder string) string {
	page := folder + "/page"
	d.must(os.MkdirAll(d.live.path(folder), 0o755))
	d.must(os.WriteFile(d.live.path(page), []byte(contentOf(page)), 0o644))
	d.sync()
	return page
}

// wantKeptIn lets retention work, and then restores a file from the disk of a vault alone.
func (d *drill) wantKeptIn(p *place, file string) {
	for range 2 {
		d.work()
		d.sync()
	}
	d.wantRestored(p.host, file, contentOf(file), "--from", vaultIn(p.disk.dir), "--key-file", d.keyFile())
}
