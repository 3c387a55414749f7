//go:build root

package drills

import (
	"os"
	"slices"
	"strings"
)

// retireTarget moves the copies to a new NAS, and wipes the old one. A file that only the history has must survive that.
func (d *drill) retireTarget() {
	d.bringBack()
	old := d.placesOf(targetPool)[0]
	share := d.shares()[0]
	draft := d.live.path(share + "/draft")
	d.must(os.WriteFile(draft, []byte(contentOf("draft")), 0o644))
	d.sync()
	d.must(os.Remove(draft))
	for range 3 {
		d.work()
		d.sync()
	}

	successor := d.addHolder(targetPool, d.live, "nas-new")
	drain := []string{"appliance", "drain", old.host.name, "--to", successor.host.name}
	d.do(d.live, drain...)
	var progress result
	isFinished := eventually(*patience, func() bool {
		progress = d.live.run(drain...)
		return d.hasDrainEnded(progress.stdout)
	})
	if !isFinished {
		d.fail(hintsLeadHome, "the drain does not finish: %s", progress)
	}
	d.do(d.live, "appliance", "remove", old.host.name)
	old.host.destroy()
	d.places = slices.DeleteFunc(d.places, func(p *place) bool { return p == old })
	d.wantRestored(successor.host, share+"/draft", contentOf("draft"))
	d.sync()
}

// hasDrainEnded reports whether a drain has moved all shares, apart from the excluded ones, which it must name.
func (d *drill) hasDrainEnded(output string) bool {
	var excluded int
	for _, s := range d.subvolumes {
		if !s.excluded {
			continue
		}
		excluded++
		if !strings.Contains(output, "the copy of "+s.name()+" cannot move: no task copies it") {
			return false
		}
	}
	if excluded == 0 {
		return strings.Contains(output, "is finished")
	}
	return strings.Contains(output, "is waiting") && strings.Count(output, "warning") == excluded
}
