package api

import (
	"fmt"
	"path"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/quantity"
	"btrmesh/internal/shell"
	"btrmesh/internal/step"
	"btrmesh/mesh/commands/restore"
)

// describeMoveNotice is describeNotice for the kinds that belong to a rollback, handover, failover or failback.
func describeMoveNotice(n restore.Notice) (string, bool) {
	subject := path.Join(n.Share, n.Part)
	allow := hint.PoolAllow.For(n.Pool, n.Successor).On(n.Appliance)
	switch n.Kind { //nolint:exhaustive // describeNotice has the others
	case restore.PartIsNewer:
		return "the nested subvolume " + subject + " stays as it is, because the snapshot does not include it", true
	case restore.PartGetsFolder:
		return subject + " was a folder then; it gets the files of that folder, and remains a subvolume", true
	case restore.PartMayGetFolder:
		return "the nested subvolume " + subject + " is newer than the snapshot; " +
			"it gets the files of a folder that was in its place, and otherwise stays as it is", true
	case restore.PartUnrelated:
		return fmt.Sprintf("%s stays as it is. To get the files that %s saved in its place, run: ", subject, n.Appliance) +
			hint.Restore.For(n.Names[0]).With("--as", n.Names[1]).String(), true
	case restore.WritesPinned:
		return "programs wrote to restored files meanwhile; their versions are pinned as snapshot " + strings.Join(n.Names, ", "), true
	case restore.WritesLeft:
		return "these stay as programs saved or deleted them meanwhile: " + shell.EscapePath(btrfs.Some(n.Names)), true
	case restore.ChangedSinceRollback:
		return fmt.Sprintf("%s of %s changed during or after its rollback, too few for a mass change. To discard that as well, run: ",
			quantity.Count(int64(n.Count), "file"), subject) + step.RollBack(subject, n.Snapshot).String(), true
	case restore.UnjudgedSnapshot:
		return fmt.Sprintf("snapshot %s of %s is newer and may also precede the mass change; if it is intact, choose it with --to",
			n.Snapshot, subject), true
	case restore.PinOutOfReach:
		return fmt.Sprintf("%s cannot be searched, and has pinned a newer state of %s; once it is back, choose snapshot %s with --to",
			n.Appliance, subject, n.Snapshot), true
	case restore.PinOnOtherHost:
		return fmt.Sprintf("this rollback may lack the work that was done on %s, which has pinned a newer state of %s. To get it, run on %s: ",
			n.Appliance, subject, n.Appliance) + restoreBeside(n).String(), true
	case restore.InterimPins:
		return fmt.Sprintf("any files that programs saved during the interruption are pinned as snapshot %s, and the state before it as %s",
			strings.Join(n.Names, ", "), n.Snapshot), true
	case restore.EarlierStart:
		return fmt.Sprintf("at least %s of %s had changed before that state; if the attack began there, choose snapshot %s with --to",
			quantity.Count(int64(n.Count), "file"), subject, n.Snapshot), true
	case restore.EarlierAlarm:
		return fmt.Sprintf("%s also has an alarm from an earlier incident, on snapshot %s, which this leaves alone", subject, n.Snapshot), true
	case restore.OlderIncident:
		return fmt.Sprintf("%s is no part of the latest incident, but returns to snapshot %s because of an older alarm. "+
			"Its present state stays pinned until you unpin it. To leave it alone, run: ", subject, n.Snapshot) +
			step.RollBackAlarm(n.Names...).String(), true
	case restore.EarlierRollback:
		return fmt.Sprintf("%s was rolled back several times, and an undo reverses only the last time", subject), true
	case restore.UnsentWork:
		return fmt.Sprintf("%s had changes in %s that never reached %s; only the pinned previous state has them",
			subject, quantity.Count(int64(n.Count), "file"), n.Appliance), true
	case restore.WorkLeft:
		if n.Count == 0 {
			return "whatever was written here since the failover stays only in " + n.Names[0], true
		}
		return fmt.Sprintf("the changes to %s since the failover stay only in %s", quantity.Count(int64(n.Count), "file"), n.Names[0]), true
	case restore.UnsentWorkLeft:
		if n.Snapshot == "" {
			return subject + " has changes that never reached " + n.Appliance + "; they stay only here, and would be pinned", true
		}
		return subject + " has a pinned state that never reached " + n.Appliance + "; to make it a share here: " + restoreBeside(n).String(), true
	case restore.UnsentPartsLeft:
		return fmt.Sprintf("the files in %s stay writable here and are not sent to %s; save them before you delete %s",
			btrfs.Some(n.Names), n.Appliance, subject), true
	case restore.PartStaysDeleted:
		return subject + " was deleted and cannot be recreated: " + n.Problem, true
	case restore.PartNotMoved:
		return subject + " has the new state, but is still called " + n.Names[0] + ": " + n.Problem, true
	case restore.RemnantLeft:
		restore := hint.Restore.For(n.Task).With("--at", n.Snapshot).With("--as", path.Base(n.Names[0])+"-restored")
		return n.Names[0] + " was deleted here; to get its last snapshot back: " + restore.String(), true
	case restore.HomeHandedOver:
		return step.UndoHandover(n.Names[0]).On(n.Appliance).Intro("it stays read-only there too until you run,").String(), true
	case restore.HomeStopped:
		return hint.TaskEnable.For(n.Task).On(n.Appliance).Intro("to resume its replication,").String(), true
	case restore.SourceOffline:
		return n.Appliance + " cannot be reached; whatever was written there after the last snapshots stays there", true
	case restore.NotHandedOver:
		return fmt.Sprintf("%s still has %s in use, and its latest changes stay there. %s",
			n.Appliance, btrfs.Some(n.Names), n.Next), true
	case restore.ReturnGranted:
		return fmt.Sprintf("%s may from now on write replicas of %s into pool %s", n.Appliance, btrfs.Some(n.Names), n.Pool), true
	case restore.ReturnNotGranted:
		return fmt.Sprintf("the shares have no copy until %s grants a pool. Run %s", n.Appliance, allow), true
	case restore.HandoverUnsent:
		return fmt.Sprintf("%s has not granted a pool, so the changes travel only during the failback. To send them earlier, run %s",
			n.Appliance, allow), true
	case restore.FirstRunFailed:
		return fmt.Sprintf("the first run to %s failed and will be retried: %s", n.Appliance, n.Problem), true
	case restore.HolderUnavailable:
		return fmt.Sprintf("%s also kept copies of %s, but gets none from here: %s", n.Appliance, subject, n.Problem), true
	case restore.RockstorSeesSnapshot:
		return "Rockstor may list " + n.Names[0] + " as a snapshot. It is live data, so do not delete it there", true
	case restore.RockstorNeedsName:
		return fmt.Sprintf("%q is called %s here, because Rockstor cannot read that name or already uses it", n.Names[0], n.Names[1]), true
	case restore.RockstorForgets:
		return "Rockstor forgets " + n.Names[0] + " once it is read-only, with its exports and Rock-on volumes, " +
			"because it was made from a snapshot. Add them again wherever the share is in use next", true
	case restore.RockstorExport:
		e := n.Export
		return shell.Plain(fmt.Sprintf("the %s export of %s is %s %s", e.Protocol, n.Names[0], e.Name, strings.Join(e.Settings, "; "))), true
	case restore.RockstorExportsUnread:
		return "not all exports of " + n.Names[0] + " can be listed: " + shell.Plain(n.Problem), true
	case restore.PoolUnread:
		return fmt.Sprintf("pool %s was not searched, and may have other or newer copies: %s", n.Pool, n.Problem), true
	}
	return "", false
}

// restoreBeside returns the command that restores the snapshot of a notice as a new share, under the name that status suggests.
func restoreBeside(n restore.Notice) hint.Hint {
	as := strings.ReplaceAll(n.Share, "/", "-") + "-" + n.Snapshot
	return hint.Restore.For(n.Task).With("--at", n.Snapshot).With("--as", as)
}
