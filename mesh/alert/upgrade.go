package alert

import (
	"btrmesh/mesh/core/control"
	"btrmesh/state"
)

// Earlier releases stored one alert for each warning. The migration of the state cannot tell which cause a warning belongs
// to, because causes exist only while the daemon runs.

// identitiesOf returns the identity of c, and those under which earlier releases stored its alerts: one that names
// members, and one for each warning.
func identitiesOf(c control.Cause) []control.CauseID {
	ids := []control.CauseID{c.ID}
	isListed := map[control.CauseID]bool{c.ID: true}
	for _, w := range c.Warnings {
		for _, id := range []control.CauseID{w.CauseID(), w.ID()} {
			if !isListed[id] {
				isListed[id] = true
				ids = append(ids, id)
			}
		}
	}
	return ids
}

// upgraded completes an alert that recorded no shares, and perhaps no level, from the cause that it belongs to.
func upgraded(d state.AlertDelivery, c control.Cause) (_ state.AlertDelivery, wasIncomplete bool) {
	if d.Version != 0 {
		return d, false
	}
	d.Version = state.AlertDeliveryVersion
	d.ShareDigests = digests(c.Shares)
	for _, w := range c.Warnings {
		if w.ID() == idOf(d) {
			d.ShareDigests = digests(w.Scope.Shares)
			d.Urgent = w.Scope.Urgent
			d.Level = w.Level
		}
	}
	return d, true
}
