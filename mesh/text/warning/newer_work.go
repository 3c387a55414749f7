package warning

import (
	"path"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/text/apiview"
)

// newerWorkCondition offers the restore of an abandoned snapshot until that is done, and then only the acknowledgement.
func newerWorkCondition(inv *inventory.Inventory, at alarmPlace, subject string, a model.Alarm) control.Condition {
	hints := hint.List{at.restore(a.Snapshot), at.acknowledge(a.Snapshot)}
	if name, isDone := at.restoredAs(a); isDone {
		hints = hint.List{at.acknowledge(a.Snapshot).Remark("once you have taken what you need from " + shell.Quote(name))}
	}
	return apiview.Condition(warncode.SnapshotAbandoned, phrase.Of(subject), at.withDisk(slices.Concat(at.addIgnored, hints)),
		"snapshot %s of %s has %s that a restore left out. It is kept on %s until you acknowledge this.",
		phrase.Snapshot(a.Snapshot), at.name, lackedBy(inv, at.source), phrase.PlaceAt(at.place))
}

// lackedBy names the content for which the abandoned snapshots of a source are kept.
func lackedBy(inv *inventory.Inventory, source certs.ID) string {
	for _, t := range inv.TasksOf(source) {
		if slices.ContainsFunc(t.BasePosition.Forks, func(f model.Fork) bool { return f.Filter != "" }) {
			return "ignored files or newer work"
		}
	}
	return "newer work"
}

// addIgnoredHints returns the hint that completes the share of at, or nil unless that was restored from a filtered copy.
func (svc *Service) addIgnoredHints(tree *sharetree.Tree, at alarmPlace) hint.List {
	for _, t := range tree.TasksOf(at.source) {
		if t.Phase.Runs() && slices.ContainsFunc(at.subvolumes, t.BasePosition.Forks.LostIgnoredFilesOf) && tree.ShareOf(t) != nil {
			add := hint.Restore.For(tree.ShareOf(t).Root().Address()).Remark("once, to add the ignored files")
			return hint.List{svc.View.On(at.source, add)}
		}
	}
	return nil
}

// newerWorkHints returns the hints for all newer work of the source of at. A restore comes first while any remains to be done.
func (at alarmPlace) newerWorkHints() hint.List {
	for _, other := range append([]alarmPlace{at}, at.others...) {
		for _, a := range other.alarms {
			if a.Kind != model.AbandonedBranch || other.source != at.source {
				continue
			}
			if _, isDone := other.restoredAs(a); !isDone {
				return slices.Concat(other.addIgnored, hint.List{other.restoreWhole(a), at.acknowledgeNewer.Remark("once you have restored it")})
			}
		}
	}
	return hint.List{at.acknowledgeNewer.Remark("once you have taken what you need from the restored shares")}
}

// restoredAs returns the local share that a hint has made from the snapshot of an alarm, alone or as a part.
func (at alarmPlace) restoredAs(a model.Alarm) (string, bool) {
	names := []string{restoredName(at.key, a.Snapshot), restoredName(at.share, a.Snapshot)}
	for outer := at.node.Parent(); outer != nil; outer = outer.Parent() {
		for _, other := range outer.Items {
			names = append(names, path.Join(restoredName(other.key, a.Snapshot), outer.PathTo(at.node)))
		}
	}
	for _, name := range names {
		if at.isRestoredFrom(at.subvolumes, name) {
			return name, true
		}
	}
	return "", false
}

// restoreWhole returns the command that restores the snapshot of an alarm, with the shares around it that have that alarm too.
func (at alarmPlace) restoreWhole(a model.Alarm) hint.Hint {
	isSame := func(b model.Alarm) bool { return b.Kind == a.Kind && b.Snapshot == a.Snapshot }
	for _, other := range slices.Concat(at.node.Around(), at.node.Items) {
		isDone := at.isRestoredFrom(other.subvolumes, restoredName(other.key, a.Snapshot))
		if slices.ContainsFunc(other.alarms, isSame) && !isDone {
			return other.restore(a.Snapshot)
		}
	}
	return at.restore(a.Snapshot)
}

func (at alarmPlace) isRestoredFrom(subvolumes []btrfs.UUID, name string) bool {
	return slices.ContainsFunc(subvolumes, func(of btrfs.UUID) bool { return at.restored[inventory.RestoredCopy{Name: name, Of: of}] })
}

func acknowledgeNewerWork(source string) hint.Hint {
	return hint.Acknowledge.Switch("--newer-work").With("--from", source)
}
