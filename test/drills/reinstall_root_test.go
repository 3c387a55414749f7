//go:build root

package drills

import "strings"

// repeatSetUp reinstalls the only NAS on its pool. The owner types protect instead of recover, and follows its first hint.
func (d *drill) repeatSetUp() {
	p := d.placesOf(usbVault)[0]
	d.attach(p)
	d.sync()
	old := d.source
	old.kill()
	d.source = d.prepareAppliance(old.tank, old.name)
	d.live = d.source
	p.host = d.source
	d.source.start()
	d.attach(p)

	refusal := d.try(d.source, "protect", "--to", p.disk.dir)
	hints := parseHints(d.source.name, strings.Split(refusal.stderr, "\n"))
	if refusal.ok() || len(hints) == 0 || hints[0].args[0] != "recover" {
		d.fail(hintsLeadHome, "protect does not lead to the recovery: %s", refusal)
		return
	}
	d.do(d.source, hints[0].args...)
	d.work()
	d.sync()
}
