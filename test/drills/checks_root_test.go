//go:build root

package drills

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
)

// runChecks ends every drill.
func (d *drill) runChecks() {
	d.work()
	d.syncEverywhere()
	d.useBystander("second")
	d.followHints()

	d.createSubvolumes("new-share")
	d.work()
	d.syncEverywhere()
	d.useBystander("third")
	d.followHints()

	safe := d.safeShares()
	protected := d.protectedShares()
	d.checkBystander(safe)
	d.checkNothingVanished()
	if d.onRockstor {
		d.checkRockstorListing()
		d.checkRockstorRestarts()
	}

	d.powerOff()
	restored := map[*place][]tree{}
	for _, p := range d.places {
		restored[p] = d.restoreAll(p)
	}
	if slices.ContainsFunc(safe, func(s liveShare) bool { return s.host != d.source }) {
		reverse := &place{kind: targetPool, host: d.source, disk: d.source.tank} // a promoted share has its copy there
		restored[reverse] = d.restoreAll(reverse)
	}
	if d.onRockstor { // the copy of a promoted @/home goes back to the system disk
		restored[&place{kind: targetPool, host: d.source}] = d.readSystemReplicas(d.source)
	}
	d.checkSafeIsTrue(safe, restored)
	d.checkEveryPlaceIsCurrent(protected, restored)
}

// A liveShare is the content that a copy of a share or nested part must have.
type liveShare struct {
	host  *appliance
	name  string
	files tree
}

func (s liveShare) isAmong(restored []tree) bool {
	return slices.ContainsFunc(restored, func(t tree) bool { return maps.Equal(t, s.files) })
}

// readShare leaves out the excluded parts.
func (d *drill) readShare(a *appliance, name string) liveShare {
	if name == "_top" {
		return liveShare{host: a, name: name, files: d.readTop(a)}
	}
	files := d.readTree(a.path(name))
	for _, s := range d.subvolumes {
		if s.excluded && s.name() != name {
			maps.DeleteFunc(files, func(path, _ string) bool { return strings.HasPrefix(filepath.Join(name, path), s.name()+"/") })
		}
	}
	return liveShare{host: a, name: name, files: files}
}

// safeShares returns the shares that their appliances call safe.
func (d *drill) safeShares() []liveShare {
	var shares []liveShare
	for _, a := range d.running() {
		for _, p := range a.status().Protection {
			if p.Appliance != a.name || p.State != "safe" {
				continue
			}
			if d.isHealthyBystander(touchedShare{Pool: p.Pool, Share: p.Share}) {
				shares = append(shares, liveShare{host: a, name: p.Share, files: d.readTree(d.bystander.path())})
			} else {
				shares = append(shares, d.readShare(a, p.Share))
			}
		}
	}
	return shares
}

// protectedShares returns the shares that the owner expects in every place.
func (d *drill) protectedShares() []liveShare {
	var shares []liveShare
	for _, s := range d.subvolumes {
		if name, exists := s.nameOn(d.live); exists && !s.excluded && !s.isDirectory {
			shares = append(shares, d.readShare(d.live, name))
		}
	}
	return shares
}

func (d *drill) checkSafeIsTrue(safe []liveShare, restored map[*place][]tree) {
	for _, share := range safe {
		hasCopy := func(p *place) bool { return p.disk != share.host.tank && d.isRestoredBy(p, share, restored[p]) }
		if !slices.ContainsFunc(slices.Collect(maps.Keys(restored)), hasCopy) {
			d.fail(safeIsTrue, "%s calls %s safe, but no other disk restores its files", share.host.name, share.name)
		}
	}
}

func (d *drill) checkEveryPlaceIsCurrent(protected []liveShare, restored map[*place][]tree) {
	for _, p := range d.places {
		for _, share := range protected {
			if !d.isRestoredBy(p, share, restored[p]) {
				d.fail(hintsLeadHome, "no warning is left, but %s does not restore the current %s after %s", p, share.name, d.lastSync)
			}
		}
	}
}
