package rollback

import (
	"cmp"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/facts/inventory"
)

// A stand-in sends its backlog home before the last state. A run that finds no room for it
// skips it. No other appliance can fetch the skipped snapshots, but the stand-in's report has their alarms.

// notePinsOfOtherHosts warns if an appliance on which a subvolume was live has pinned a later state than one of the
// open alarms has. tasks are the local tasks of that subvolume.
func (r *rollingBack) notePinsOfOtherHosts(tasks []inventory.Task, open []restore.Bound) {
	for _, other := range r.Inventory.Current().Tasks() {
		isSameShare := slices.ContainsFunc(tasks, func(t inventory.Task) bool { return t.HasSameShare(other) })
		if other.Share.Appliance == r.Me || !isSameShare {
			continue
		}
		for _, alarm := range other.Alarms {
			precedes := func(b restore.Bound) bool { return restore.IsNamedBefore(cmp.Or(b.Pinned, b.Snapshot), alarm.Snapshot) }
			if alarm.Kind != model.MassChange || alarm.Reversed || !slices.ContainsFunc(open, precedes) {
				continue
			}
			notice := finding.Notice{Share: tasks[0].ShareName, Finding: finding.PinOnOtherHost{
				Snapshot: alarm.Snapshot, Appliance: r.Peers.NameOf(other.Share.Appliance), Task: other.Name,
			}}
			isNoted := slices.ContainsFunc(r.result.Notices, func(n finding.Notice) bool {
				pin, ok := n.Finding.(finding.PinOnOtherHost)
				return ok && n.Share == notice.Share && pin.Snapshot == alarm.Snapshot
			})
			if !isNoted {
				r.result.Notices = append(r.result.Notices, notice)
			}
		}
	}
}
