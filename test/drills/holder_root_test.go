//go:build root

package drills

import (
	"os"
	"slices"
	"testing"
)

// These troubles need a third appliance and the schedule's own pace, so they are combined with no other set-up or twist.
const (
	holderReplaced trouble = "holder-replaced"
	holderRetired  trouble = "holder-retired"
)

//test:long
//test:split
func TestDrills_Holders(t *testing.T) {
	runDrills(t, []combination{{quickStart, plain, holderReplaced}, {quickStart, plain, holderRetired}})
}

// replaceFullHolder fills the holder that the policy has chosen. The owner then does nothing.
func (d *drill) replaceFullHolder() {
	full := d.placesOf(targetPool)[0]
	draft := d.leaveOnlyInHistory()
	d.addHolder(targetPool, d.source, "nas-c")
	d.do(d.source, "policy", "edit", "everything", "--replace-after", "1m")
	filler := full.disk.dir + "/.filler"
	d.fill(filler)
	large := d.source.path("photos/large")
	d.system("dd", "if=/dev/urandom", "of="+large, "bs=1M", "count=4")
	if synced := d.source.run("sync"); synced.ok() {
		d.t.Fatalf("%s is not full: %s", full, synced)
	}

	sendsPhotos := func(t task) bool { return full.receives(t) && t.Share != "docs" }
	if !eventually(*patience, func() bool { return !slices.ContainsFunc(d.source.status().Tasks, sendsPhotos) }) {
		d.fail(hintsLeadHome, "the tasks to %s have not ended: %s", full, d.source.run("task", "list"))
	}
	d.wantHealthWithoutHints(d.source)
	d.wantRestored(d.source, draft, contentOf("draft"))

	d.must(os.Remove(large)) // the final checks know only the files of the clients
	d.must(os.Remove(filler))
	d.system("btrfs", "filesystem", "sync", full.disk.dir)
	d.do(d.source, "appliance", "drain", full.host.name) // it may still have docs, but the final checks expect all shares in each place
	d.awaitLastTask(full)
}

// retireHolder drains and removes a working holder that copies a share of its own to the other two appliances.
func (d *drill) retireHolder() {
	old := d.placesOf(targetPool)[0]
	next := d.addHolder(targetPool, d.source, "nas-c")
	old.host.createSubvolume("scans")
	d.must(os.WriteFile(old.host.path("scans/page"), []byte(contentOf("page")), 0o644))
	for _, a := range []*appliance{d.source, next.host} {
		a.mustRun("pool", "allow", "tank", old.host.name)
		old.host.mustRun("task", "add", "scans", "--to", a.name, "--pool", "tank", "--every", "1h")
	}
	old.host.mustRun("sync")

	d.do(d.source, "appliance", "drain", old.host.name)
	d.awaitLastTask(old)
	d.do(d.source, "appliance", "remove", old.host.name)
	old.host.destroy()
	isOnline := func() bool { return slices.Contains(next.host.status().Appliances, member{old.host.name, "online"}) }
	if !eventually(*patience, func() bool { return !isOnline() }) {
		d.t.Fatalf("%s has not heard of the removal", next.host.name)
	}
	d.wantHealthWithoutHints(d.source)
	d.wantHealthWithoutHints(next.host)
}

// awaitLastTask waits until the source sends nothing to a place, and then expects no more copies there.
func (d *drill) awaitLastTask(p *place) {
	if !eventually(*patience, func() bool { return !slices.ContainsFunc(d.source.status().Tasks, p.receives) }) {
		d.fail(hintsLeadHome, "the drain of %s has not ended: %s", p, d.source.run("task", "list"))
	}
	d.places = slices.DeleteFunc(d.places, func(other *place) bool { return other == p })
}

func (d *drill) wantHealthWithoutHints(a *appliance) {
	if synced := d.source.run("sync"); !synced.ok() {
		d.fail(hintsLeadHome, "sync fails: %s", synced)
	}
	if checked := a.run("status", "--check"); !checked.ok() {
		d.fail(hintsLeadHome, "%s needs the owner: %s", a.name, checked)
	}
}
