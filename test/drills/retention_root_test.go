//go:build root

package drills

import (
	"cmp"
	"os"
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
	d.deleteUncopiedPart(p, share)
}

// ignoreEverything saves the pattern * by mistake, and corrects it after some runs.
func (d *drill) ignoreEverything(p *place, share string) {
	draft := share + "/draft"
	d.must(os.WriteFile(d.live.path(draft), []byte(contentOf(draft)), 0o644))
	d.sync()
	d.do(d.live, "policy", "edit", firstVault, "--ignore", "*")
	d.wantKeptIn(p, draft)
	d.do(d.live, "policy", "edit", firstVault, "--ignore", cmp.Or(d.ignored, "off"))
	d.must(os.Remove(d.live.path(draft))) // the final checks know only the files of the clients
}

// deleteUncopiedPart converts a folder while no policy gives the part a task, and then deletes it by mistake.
func (d *drill) deleteUncopiedPart(p *place, share string) {
	folder := d.live.path(share + "/notes")
	page := share + "/notes/page"
	d.must(os.Mkdir(folder, 0o755))
	d.must(os.WriteFile(d.live.path(page), []byte(contentOf(page)), 0o644))
	d.sync()
	settings := d.newDir("export") + "/settings"
	d.must(os.WriteFile(settings, []byte(d.live.mustRun("export").stdout), 0o600))
	d.do(d.live, "policy", "remove", firstVault, "--keep-tasks")
	d.do(d.live, "share", "convert", folder)
	d.wantKeptIn(p, page)
	d.system("btrfs", "subvolume", "delete", folder)
	d.wantKeptIn(p, page)
	d.do(d.live, "apply", settings)
}

// wantKeptIn lets retention work, and then restores a file from the disk of a vault alone.
func (d *drill) wantKeptIn(p *place, file string) {
	for range 2 {
		d.work()
		d.sync()
	}
	d.wantRestored(p.host, file, contentOf(file), "--from", vaultIn(p.disk.dir), "--key-file", d.keyFile())
}
