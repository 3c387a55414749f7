package inventory

import (
	"cmp"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/facts/shares"
)

// upgraded completes a stored report that an earlier release made. It is all that is known of a member that is lost, or is
// refused until its upgrade.
func upgraded(r Report) Report {
	for i, t := range r.Tasks {
		r.Tasks[i].Role = cmp.Or(t.Role, shares.RoleImpliedBy(t.Phase))
	}
	for i, c := range r.Copies {
		if change := c.MassChange; len(c.Alarms) == 0 && change.Snapshot != "" {
			r.Copies[i].Alarms = []model.Alarm{{
				Kind: model.MassChange, Snapshot: change.Snapshot, Files: change.Files, Lost: change.Lost, Until: change.PinnedUntil,
			}}
		}
	}
	return r
}
