//go:build root

package drills

import "slices"

// letTargetSleep switches the second appliance off as --away allows. Nothing may warn, and the copies must catch up.
func (d *drill) letTargetSleep() {
	d.bringBack()
	p := d.placesOf(targetPool)[0]
	d.do(d.live, "policy", "edit", "everything", "--to", p.String(), "--away", "7d")
	d.sync()
	d.observe(d.live, "sync") // copies the files that a client saved during the last one
	before := d.live.status().Warnings
	p.host.shutDown()
	d.absent = p
	var synced result
	if !eventually(*patience, func() bool { synced = d.live.run("sync"); return synced.ok() }) {
		d.fail(hintsLeadHome, "sync fails while %s may be off: %s", p, synced)
	}
	d.work()
	if synced = d.live.run("sync"); synced.ok() {
		d.fail(nothingVanishes, "sync succeeds although no place has the new files: %s", synced)
	}
	for _, c := range d.live.status().Warnings {
		if !slices.ContainsFunc(before, func(earlier cause) bool { return earlier.Code == c.Code }) {
			d.fail(hintsLeadHome, "status has the warning %s while %s may be off", c.Code, p)
		}
	}
	d.bringBack()
}
