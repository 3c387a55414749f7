//go:build root

package drills

import (
	"os"
	"slices"
)

// useMounts lets clients see other files than those of a share: in a folder, in another mount, and through an export.
func (d *drill) useMounts() {
	d.bringBack()
	d.mountOverFolder()
	d.nestMounts()
	d.swapExportedShare()
}

// nestMounts mounts one share inside a mount of another, like @home in @, and restores a file by that path.
func (d *drill) nestMounts() {
	const inner = "homes"
	d.createSubvolumes(inner)
	d.sync()
	outer := d.live.config.Dir + "/system-mount" // Rockstor sees no other directory of the lab
	d.must(os.Mkdir(outer, 0o755))
	d.system("mount", "--bind", d.live.path(d.shares()[0]), outer)
	defer d.system("umount", outer)
	home := outer + "/home"
	d.must(os.Mkdir(home, 0o755))
	d.system("mount", "--bind", d.live.path(inner), home)
	defer d.system("umount", home)

	file := d.subvolume(inner).files[0]
	d.must(os.Remove(home + "/" + file))
	if r := d.live.run("restore", home+"/"+file); d.readTree(home)[file] != contentOf(file) {
		d.fail(nothingVanishes, "a file in a nested mount does not come back: %s", r)
	}
}

// mountOverFolder moves a folder to another disk, and mounts that in its place.
func (d *drill) mountOverFolder() {
	share := d.shares()[0]
	folder := d.live.path(share + "/video")
	d.must(os.Mkdir(folder, 0o755))
	d.must(os.WriteFile(folder+"/cut", []byte("draft"), 0o644))
	d.sync()
	d.system("mount", "--bind", d.newDir("video"), folder)
	d.must(os.WriteFile(folder+"/cut", []byte("edit"), 0o644))
	d.sync()
	d.awaitUnsafe(share, "share.mount_inside")

	d.observe(d.live, "restore", folder+"/cut", "--overwrite")
	if d.readTree(folder)["cut"] != "edit" {
		d.fail(nothingVanishes, "a restore has overwritten a file that no snapshot has")
	}
	d.system("umount", folder)
	d.must(os.RemoveAll(folder)) // the final checks know only the files of the clients
}

// swapExportedShare replaces a share that is mounted elsewhere, as Rockstor's are. The owner pastes the first hint.
func (d *drill) swapExportedShare() {
	const share = "exported"
	d.createSubvolumes(share)
	d.syncEverywhere()
	path := d.live.path(share)
	export := d.live.config.Dir + "/export"
	if d.onRockstor {
		export = d.live.system.Mnt2(share)
	} else {
		d.must(os.Mkdir(export, 0o755))
		d.system("mount", "--bind", path, export)
		defer d.system("umount", export)
	}
	d.system("btrfs", "subvolume", "snapshot", path, path+".new")
	d.must(os.Rename(path, path+".old"))
	d.must(os.Rename(path+".new", path))
	d.sync()
	warning, found := d.awaitUnsafe(share, "share.replaced_mounted")
	if !found {
		return
	}
	d.live.paste(warning.Hints[0])
	d.work()
	if lacking := without(d.subvolume(share).files, d.readTree(export).goodFiles()); len(lacking) > 0 {
		d.fail(hintsLeadHome, "after %s, the export lacks %q", warning.Hints[0], lacking)
	}
}

// awaitUnsafe returns the warning with the given code, and checks that the share is not called safe beside it.
func (d *drill) awaitUnsafe(share, code string) (cause, bool) {
	var now status
	hasCode := func(c cause) bool { return c.Code == code }
	found := eventually(*patience, func() bool {
		now = d.live.status()
		return slices.ContainsFunc(now.Warnings, hasCode)
	})
	if !found || slices.Contains(now.Protection, protection{d.live.name, "tank", share, "safe"}) {
		d.fail(safeIsTrue, "want %s at risk with the warning %s, got %v and %v", share, code, now.Protection, now.Warnings)
		return cause{}, false
	}
	d.auditStatus()
	return now.Warnings[slices.IndexFunc(now.Warnings, hasCode)], true
}
