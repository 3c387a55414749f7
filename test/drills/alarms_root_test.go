//go:build root

package drills

import (
	"slices"
	"strings"
)

// awaitAlarms waits for the guards of the available places, which compare the files after a copy has ended.
func (d *drill) awaitAlarms(subvolumes []*subvolume, places ...*place) {
	for _, p := range places {
		hasAllAlarms := func() bool {
			replicas := p.host.replicas()
			return !slices.ContainsFunc(subvolumes, func(s *subvolume) bool {
				return !s.excluded && !s.isDirectory && !hasAlarm(replicas, p, s)
			})
		}
		if p.isAvailable() && !eventually(*patience, hasAllAlarms) {
			d.fail(hintsLeadHome, "%s does not raise an alarm for every mass change", p)
		}
	}
}

func hasAlarm(replicas []replica, p *place, s *subvolume) bool {
	return slices.ContainsFunc(replicas, func(r replica) bool {
		share, _, _ := strings.Cut(r.Name, "@")
		return r.MassChange != nil && r.Pool == p.pool() && slices.Contains(s.names, share)
	})
}

// acknowledgeAlarms ends the alarms on each appliance that has a copy, and on the source if no place was there.
func (d *drill) acknowledgeAlarms() {
	isAlone := !slices.ContainsFunc(d.places, (*place).isAvailable)
	for _, a := range d.running() {
		if (isAlone && a == d.live) || slices.ContainsFunc(d.places, func(p *place) bool { return p.host == a }) {
			d.do(a, "acknowledge")
		}
	}
}
