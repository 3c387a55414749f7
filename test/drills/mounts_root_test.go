//go:build root

package drills

import (
	"cmp"
	"os"
	"slices"
	"strings"
)

// useMounts lets clients see other files than those of a share: in a folder, in another mount, and through an export.
func (d *drill) useMounts() {
	d.bringBack()
	d.mountOverFolder()
	d.nestMounts()
	d.swapExportedShare()
	if d.onRockstor {
		d.saveWhileUnmounted()
		d.saveInVisibleSnapshot()
	}
	if only := d.places[0]; len(d.places) == 1 && only.kind == usbVault {
		d.mountIgnoredFolder()
		d.putVaultOnSource(only)
		d.serveVaultFromSource(only)
	}
}

// saveWhileUnmounted lets a program create the missing mount point of a share, as a container does.
func (d *drill) saveWhileUnmounted() {
	const share = "uploads"
	d.createSubvolumes(share)
	d.sync()
	d.live.unmountShare(share)
	export := d.live.system.Mnt2(share)
	d.must(os.MkdirAll(export, 0o755))
	d.must(os.WriteFile(export+"/scan", []byte("new"), 0o644))
	d.system("chattr", "+i", export)
	warning, found := d.awaitUnsafe(share, "share.saved_unmounted")
	if !found {
		return
	}
	d.live.paste(warning.Hints[0])
	if d.readTree(export)["saved-while-unmounted/scan"] != "new" {
		d.fail(nothingVanishes, "the export lacks the new file after %s", warning.Hints[0])
	}
	d.must(os.RemoveAll(export + "/saved-while-unmounted")) // the final checks know only the files of the clients
}

// saveInVisibleSnapshot lets a client work in a writable snapshot that Rockstor shows inside a share.
func (d *drill) saveInVisibleSnapshot() {
	const share = "drafts"
	d.createSubvolumes(share)
	d.live.system.AddVisibleSnapshot(share, "trial")
	defer d.live.system.DeleteVisibleSnapshot(share, "trial")
	d.sync()
	if !eventually(*patience, func() bool { return d.isCalledSafe(share) }) {
		d.fail(hintsLeadHome, "%s is not safe beside an unchanged snapshot", share)
	}
	essay := d.live.system.Mnt2(share) + "/.trial/essay"
	d.must(os.WriteFile(essay, []byte("new"), 0o644))
	d.system("sync", "--file-system", essay)
	d.awaitUnsafe(share, "share.mount_inside")
}

// mountIgnoredFolder shows a folder that the only place leaves out at a path that no pattern matches.
func (d *drill) mountIgnoredFolder() {
	share := d.shares()[0]
	downloads := d.live.path(d.shares()[1] + "/downloads")
	scans := d.live.path(share + "/scans")
	d.must(os.MkdirAll(downloads+"/scans", 0o755))
	d.must(os.Mkdir(scans, 0o755))
	d.system("mount", "--bind", downloads+"/scans", scans)
	d.do(d.live, "policy", "edit", firstVault, "--ignore", "/downloads", "--ignore", cmp.Or(d.ignored, "*.tmp"))
	d.sync()
	d.followWarning(share, "share.mount_inside", func() {})
	d.system("umount", scans)
	d.must(os.Remove(scans))
	d.must(os.RemoveAll(downloads))
	d.do(d.live, "policy", "edit", firstVault, "--ignore", "off", "--ignore", cmp.Or(d.ignored, "off"))
	d.sync()
}

// putVaultOnSource leaves a copy of a vault beneath its mount point, on the disk of the shares, and starts without the backup disk.
func (d *drill) putVaultOnSource(p *place) {
	port := p.disk.dir
	beneath := d.source.path(".usb")
	d.must(os.Mkdir(beneath, 0o755))
	d.source.shutDown()
	d.copyVault(p, vaultIn(beneath))
	p.disk.unplug()
	d.system("mount", "--bind", beneath, port)
	d.switchOn(d.source)
	d.followWarning(d.shares()[0], "vault.on_source", func() {
		d.system("umount", "--lazy", port)
		d.attach(p)
	})
	d.must(os.RemoveAll(beneath))
}

// followWarning awaits a warning about a share, does the manual work, and pastes the first hint. The share must become safe.
func (d *drill) followWarning(share, code string, prepare func()) {
	warning, found := d.awaitUnsafe(share, code)
	prepare()
	if !found {
		return
	}
	command, _, _ := strings.Cut(warning.Hints[0], "  #")
	_, args, _ := strings.Cut(command, "btrmesh ")
	d.do(d.live, strings.Fields(args)...)
	if !eventually(*patience, func() bool { return d.isCalledSafe(share) }) {
		d.fail(hintsLeadHome, "%s is not safe after %s", share, command)
	}
}

func (d *drill) isCalledSafe(share string) bool {
	return slices.Contains(d.live.status().Protection, protection{d.live.name, "tank", share, "safe"})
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
