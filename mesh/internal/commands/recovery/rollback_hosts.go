package recovery

import (
	"cmp"
	"path"
	"slices"

	"btrmesh/internal/snapshot/model"
	"btrmesh/mesh/internal/facts/inventory"
)

// A stand-in sends its backlog home before the last state. An earlier release skips it, as does a run that finds no
// room for it. No other appliance can fetch the skipped snapshots, but the stand-in's report has their alarms.

// notePinsOfOtherHosts warns if an appliance on which a subvolume was live has pinned a later state than one of the
// open alarms has. tasks are the local tasks of that subvolume.
func (r *rollingBack) notePinsOfOtherHosts(tasks []inventory.Task, open []bound) {
	for _, other := range r.Inventory.Current().Tasks() {
		isSameShare := slices.ContainsFunc(tasks, func(t inventory.Task) bool { return hostedSameShare(other, t) })
		if other.Share.Appliance == r.Me || !isSameShare {
			continue
		}
		for _, alarm := range other.Alarms {
			precedes := func(b bound) bool { return isNamedBefore(cmp.Or(b.pinned, b.Snapshot), alarm.Snapshot) }
			if alarm.Kind != model.MassChange || alarm.Reversed || !slices.ContainsFunc(open, precedes) {
				continue
			}
			notice := Notice{
				Kind: PinOnOtherHost, Share: tasks[0].ShareName, Snapshot: alarm.Snapshot,
				Appliance: r.Peers.NameOf(other.Share.Appliance), Task: other.Name,
			}
			isNoted := slices.ContainsFunc(r.result.Notices, func(n Notice) bool {
				return n.Kind == notice.Kind && n.Share == notice.Share && n.Snapshot == notice.Snapshot
			})
			if !isNoted {
				r.result.Notices = append(r.result.Notices, notice)
			}
		}
	}
}

// placeholdersIn returns the paths at which a stand-in's snapshot has a placeholder, because this appliance excludes
// the nested subvolume from the copies there. Like the failback, a rollback leaves those subvolumes as they are.
func (o *order) placeholdersIn(root model.Snapshot) []string {
	if o.purpose != forRollback || root.Share == o.task.ShareUUID || !descendsFrom(root, o.task.ShareUUID) {
		return nil
	}
	var paths []string
	for _, t := range o.finder.tasks {
		isFromTarget := func(c storedCopy) bool { return c.shelf != nil && c.shelf.Copy.ID.Source == t.Target }
		dir, isNested := inside(o.task.Share, t.Share)
		if !isNested {
			dir = "."
		}
		isInShare := isNested || t.ShareUUID == o.task.ShareUUID
		taken := o.finder.takenOf(t.ShareUUID)
		if !isInShare || len(taken) == 0 || !slices.ContainsFunc(o.finder.copiesOf(root.Origin), isFromTarget) {
			continue
		}
		sent := taken[len(taken)-1].Provenance.At(model.Place{Appliance: t.Target.String(), Pool: t.TargetPool})
		for _, part := range sent.Parts {
			if part.Excluded && !part.Paused {
				paths = append(paths, path.Join(dir, part.Path))
			}
		}
	}
	return paths
}

// hostedSameShare reports whether the task of another appliance belongs to the share of a local task.
func hostedSameShare(other, local inventory.Task) bool {
	hasSameID := !local.ID.IsZero() && other.ID == local.ID
	wasTakenOver := !local.TookOver.IsZero() && other.Share.Subvolume == local.TookOver
	return other.Kind.OfShare() && (hasSameID || wasTakenOver)
}
