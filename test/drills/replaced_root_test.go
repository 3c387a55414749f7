//go:build root

package drills

import (
	"os"
	"slices"
	"strings"
)

// replaceShare deletes a share with its parts, and gives its name to a new one. The owner then pastes the first hint of
// status twice: it restores the share, and then moves it into place. The next hint brings in the work of the meantime.
func (d *drill) replaceShare() {
	const share = "photos"
	d.sync()
	path := d.live.path(share)
	for _, s := range slices.Backward(d.subvolumes) {
		if name, exists := s.nameOn(d.live); exists && !s.isDirectory && strings.HasPrefix(name+"/", share+"/") {
			d.live.deleteSubvolume(name)
		}
	}
	d.writeOffLosses()
	if diff := d.live.run("snapshot", "diff", share, "latest"); diff.ok() && !strings.Contains(diff.output(), "the live share is not here") {
		d.fail(nothingVanishes, "snapshot diff does not say that %s is gone: %s", share, diff.output())
	}
	if len(d.placesOf(usbPool)) > 0 { // in these set-ups, a client recreates the folder
		d.must(os.Mkdir(path, 0o755))
	} else {
		d.live.createSubvolume(share)
	}
	d.must(os.WriteFile(path+"/new", []byte(contentOf("new")), 0o644))
	d.try(d.live, "sync")

	restore, found := d.awaitFirstHint("sudo btrmesh restore ")
	if !found || !d.do(d.live, parseHints(d.live.name, restore)[0].args...) {
		return
	}
	swap, found := d.awaitFirstHint("sudo mv ")
	if !found {
		return
	}
	d.live.paste(swap[0])
	d.remountSwappedShare(share, "share.other_mounted")
	if d.readTree(path + "-new")["new"] != contentOf("new") {
		d.fail(nothingVanishes, "the file of the new share is gone after %s", swap[0])
	}
	if _, command, found := strings.Cut(swap[1], ": "); found && strings.HasPrefix(swap[1], "then") {
		d.live.paste(command)
	}
	if !slices.Contains(d.readTree(path).goodFiles(), "new") {
		d.fail(nothingVanishes, "the hints %q leave the file of the new share outside %s", swap, share)
	}
}

// awaitFirstHint returns the hints of the warning about a deleted share, once the first has the given prefix.
func (d *drill) awaitFirstHint(prefix string) (hints []string, found bool) {
	found = eventually(*patience, func() bool {
		for _, w := range d.live.warnings() {
			if w.Code == "share.deleted" {
				hints = w.Hints
			}
		}
		return len(hints) > 0 && strings.HasPrefix(hints[0], prefix)
	})
	if !found {
		d.fail(hintsLeadHome, "the hints are %q, want %q first", hints, prefix)
	}
	d.auditStatus()
	return hints, found
}

// rollBackByHand swaps a share for a snapshot of it, which lacks its parts. The owner pastes the hints that move them back.
func (d *drill) rollBackByHand() {
	const share = "photos"
	path := d.live.path(share)
	d.system("btrfs", "subvolume", "snapshot", path, path+".new")
	d.must(os.Rename(path, path+".old"))
	d.must(os.Rename(path+".new", path))
	d.observe(d.live, "sync")
	for _, s := range d.subvolumes {
		if !s.isDirectory && strings.HasPrefix(s.name(), share+"/") {
			d.moveBack(s)
		}
	}
	d.remountSwappedShare(share, "share.replaced_mounted")
}

// moveBack pastes the hint that returns a part to its share.
func (d *drill) moveBack(part *subvolume) {
	var move string
	hasHint := func() bool {
		for _, w := range d.live.status().Causes {
			for _, hint := range w.Hints {
				if command, isMove := strings.CutPrefix(hint, "to move it back: sudo "); isMove && strings.HasSuffix(hint, "/"+part.name()) {
					move = command
				}
			}
		}
		return move != ""
	}
	if !eventually(*patience, hasHint) {
		d.fail(nothingVanishes, "no hint moves %s back", part.name())
		return
	}
	d.system("sh", "-c", move)
}
