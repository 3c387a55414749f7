package api

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/quantity"
	"btrmesh/internal/shell"
	"btrmesh/internal/step"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/facts/placement"
	"btrmesh/mesh/text/say"
)

// joinNotices returns the distinct notices of a restore as one line.
func joinNotices(notices []restore.Notice) string {
	return strings.Join(describeNotices(notices), "; ")
}

// setWarnings gives o the notices in both of its forms.
func setWarnings(o *control.Operation, notices []restore.Notice) {
	o.Warning = joinNotices(notices)
	o.WarningList = describeNotices(notices)
}

func describeNotices(notices []restore.Notice) []string {
	var lines []string
	for _, n := range notices {
		if line := describeNotice(n); !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	return lines
}

// describeTip compares the last snapshot of a place with the chosen one.
func describeTip(n restore.Notice) string {
	tip := "snapshot " + n.Snapshot + " on " + n.Appliance
	if n.Snapshot == "" {
		tip = "the last snapshot on " + n.Appliance
	}
	switch n.Order {
	case model.SameInPart, model.NewerInPart:
		return tip + " may have ignored files that the chosen snapshot lacks"
	case model.Older:
		if !n.Ignored.IsZero() {
			return tip + " is newer, but leaves out " + n.Ignored.String()
		}
		return n.Appliance + " has a newer snapshot" + say.Prefixed(", ", n.Snapshot)
	case model.Diverged:
		return "the history has branched, and " + tip + " may have work that the chosen snapshot lacks"
	default:
		return "no record shows whether " + tip + " is older or newer than the chosen snapshot"
	}
}

func describeNotice(n restore.Notice) string {
	subject := path.Join(n.Share, n.Part)
	about := func(text string) string {
		if subject == "" {
			return text
		}
		return subject + ": " + text
	}
	if text, isOfGap := describeGapNotice(subject, n); isOfGap {
		return text
	}
	if text, isOfMove := describeMoveNotice(n); isOfMove {
		return text
	}
	switch n.Kind { //nolint:exhaustive // describeGapNotice and describeMoveNotice have the others
	case restore.Modified:
		return about("the snapshot changed after it was received: " + n.Problem)
	case restore.PassedOver:
		if n.Problem == "" {
			return about("the newer snapshot " + n.Snapshot + " is damaged; --skip-damaged restores its readable files")
		}
		return about("the newer snapshot " + n.Snapshot + " changed after it was received; --snapshot restores it as it is")
	case restore.InDoubt:
		return about("verification found damaged files in this replica, although all files of this snapshot could be read")
	case restore.AfterMassChange:
		return about("many files were deleted or rewritten after the earlier snapshot " + n.Snapshot)
	case restore.FlagsLost:
		return about(n.Flags.Warning())
	case restore.Omitted:
		return about("the replica omits the nested subvolumes " + btrfs.Some(n.Names))
	case restore.PromotedElsewhere:
		return about("the share was already promoted on " + n.Appliance)
	case restore.WorkElsewhere:
		if n.Task != "" {
			return n.Appliance + " has work that " + subject + " lacks. Restore it beside the share: " + restoreBeside(n).String()
		}
		return about(describeTip(n))
	case restore.NewerMayExist:
		return about(n.Appliance + say.Prefixed(":", n.Pool) + " was not searched, and may have a newer snapshot: " + n.Problem)
	case restore.CloserMayExist:
		return about(n.Appliance + say.Prefixed(":", n.Pool) + " is away, and may have a snapshot that is closer to that time than " + n.Snapshot)
	case restore.PartOfOtherTime:
		return describeOtherTime(subject, n)
	case restore.MovedFilesPinned:
		return fmt.Sprintf("snapshot %s of %s is pinned for that restore until %s",
			n.Moved.Snapshot, n.Moved.From, n.Until.Format(time.DateOnly))
	case restore.MovedFilesNotPinned:
		return fmt.Sprintf("restore from snapshot %s of %s now, because it could not be pinned: %s", n.Moved.Snapshot, n.Moved.From, n.Problem)
	case restore.PartWasFolder:
		return describeFormerFolder(subject, n.Folder)
	case restore.PartNotPlaced:
		return "the nested subvolume " + subject + " is left out, because the snapshot has other data at its path"
	case restore.PartInHandover:
		return fmt.Sprintf("the handover of the nested subvolume %s had not finished, so %s may have later changes", subject, n.Appliance)
	case restore.NotAnAncestor:
		return hint.TaskRun.For(n.Task).Switch("--full").Intro("the files were copied one by one, so if this replaces the share, run").String()
	case restore.NoCommonSnapshot:
		return n.Task + " has no snapshot in common with its target, so its first run is full"
	case restore.LeftOutPromoted:
		return subject + " is left out: it was promoted on another appliance. " + n.Next.Intro("To fail back, first").String()
	case restore.NoLongerCopied:
		return describeLastCopy(n.Last)
	case restore.LeftOutDeleted:
		return subject + " is left out, because it was deleted. To get it back: " + step.Recover(n.Share).String()
	case restore.LeftOutUncopied:
		fate := " is lost: it had no copy on another disk"
		if n.Snapshot != "" {
			fate = " was never copied as a subvolume. If it was a folder before, snapshot " + n.Snapshot + " has its files"
		}
		return subject + fate + ". To end its task: " + hint.TaskDisable.For(n.Task).String()
	case restore.StaysFolder:
		return describeFolderInstead(n)
	case restore.Postponed:
		return "this leaves " + btrfs.Some(n.Names) + " for later. To recover the rest: " + step.Recover().String()
	case restore.NoRoom:
		return "the pool has no room for " + btrfs.Some(n.Names) + ", which will come last and probably fail; " +
			"name the shares to recover, or add space"
	case restore.DiskOnlyRead:
		return "the disk at " + n.Names[0] + " is only read, because it is read-only or not one of this appliance's pools. " +
			"To continue its copies, make it the writable pool " + n.Pool + ", and repeat the command"
	case restore.DiskOfStranger:
		return "pool " + n.Pool + " has copies of " + n.Lost + ". " + step.RecoverFrom(n.Names[0]).Intro("If that appliance is lost").String()
	case restore.NotAssembled:
		return "the subvolumes were tested one by one, but not put together: " + n.Problem
	case restore.ForeignSnapshots:
		return "passed over " + quantity.Count(int64(n.Count), "snapshot") + " of other programs in vault " + n.Pool + "; see restic snapshots"
	case restore.Edited:
		if n.Snapshot != "" {
			return about("restic has changed snapshot " + n.Snapshot + ", so files may be missing or incomplete in it")
		}
		return "restic has rewritten or repaired " + btrfs.Some(n.Names) + " in vault " + n.Pool + ", so files may be missing or incomplete there"
	case restore.Filtered:
		elsewhere := say.Prefixed(", but may be in the earlier snapshot ", n.Snapshot)
		return about("this copy leaves out " + n.Ignored.String() + "; those files are not restored" + elsewhere)
	case restore.IgnoredFilesElsewhere:
		return subject + " came back without its ignored files. To add those that " + n.Appliance + " has: " +
			hint.Restore.For(n.Pool+":"+n.Share).String()
	case restore.EmptyPassedOver:
		return about("the newer snapshot " + n.Snapshot + " is passed over, because its patterns leave out every file")
	case restore.IgnoredFilesStay:
		return about("this copy leaves out " + n.Ignored.String() + "; those files stay as they are")
	case restore.AbsentFromVault:
		return "vault " + n.Pool + " has no snapshot of " + btrfs.Some(n.Names)
	case restore.OtherVault:
		return "vault " + n.Pool + " has copies too, which may be newer. To use and continue them: " + step.RecoverFromAny().String()
	case restore.NewerVault:
		return "the same disk has a newer vault than " + n.Pool + ", with its own recovery sheet. " +
			step.RecoverFrom(n.Names[0]).Intro("Unless another machine uses it, recover from it too").String()
	case restore.NeighboursUnread:
		return "the disk of vault " + n.Pool + " was not searched for a newer vault: " + n.Problem
	case restore.DiskAway:
		return n.Appliance + ":" + n.Pool + " is unplugged, and was not searched"
	case restore.LeftOutNameTaken:
		return subject + " is left out: only a relayed copy of it was found, and a share has its name already"
	case restore.LeftOutNameCopied:
		return subject + " is left out: this appliance has copied another share of that name to the disk"
	case restore.PlannedAfterMassChange:
		return fmt.Sprintf("many files of %s were deleted or rewritten after snapshot %s, and this restores the newest state; "+
			"afterwards, status shows how to restore the earlier one", subject, n.Snapshot)
	case restore.HadMoved:
		return subject + " had moved to another appliance, and was not found there. That appliance and its copies may have newer work"
	case restore.StaysDisabled:
		return hint.TaskEnable.For(n.Task).Introf("%s was not running and stays disabled. To start it", n.Task).String()
	case restore.PolicyKept:
		return "the earlier policy " + n.Policy.Name + " is not restored, because one with other rules has its name here. " +
			"To have both: " + addPolicyCommand(*n.Policy).String()
	case restore.SettingsGuessed:
		return "the settings of " + subject + " are only partly known; check its tasks afterwards, and add any policy again"
	case restore.OtherHolder:
		return shell.Command("%s has copies too. They may be newer. To use and continue them, run there: ", n.Appliance) +
			step.Replace(n.Lost, n.Successor).String()
	case restore.RelayOfMember:
		return shell.Command("%s has a relayed copy of %s, which belongs to %s. If that is lost, run there: ", n.Appliance, subject, n.Lost) +
			step.Replace(n.Lost, n.Successor).String()
	case restore.SecondReplica:
		return fmt.Sprintf("%s has a second replica of %s, which is kept but not continued. It may have other work. To restore it, %s",
			n.Last.Holder, subject, restoreLastCopy(n.Last))
	case restore.NoTask:
		return subject + " comes from a relayed copy and gets no task; add one afterwards"
	case restore.NoPoolToReceive:
		return fmt.Sprintf("%s sends its copies to pool %s, which is not available here. Mount a btrfs disk with that label, and then run: %s",
			n.Appliance, n.Pool, step.RecoverFrom(n.Appliance))
	case restore.PlaceUnwritable:
		return fmt.Sprintf("nothing is copied to %s for now: %s", n.Pool, n.Problem)
	case restore.HolderUntrusted:
		return fmt.Sprintf("%s is not trusted with this appliance's files, so its copies of %s do not continue. If it is your holder: %s",
			n.Appliance, btrfs.Some(n.Names), hint.ApplianceTrust.For(n.Appliance))
	}
	return about(fmt.Sprintf("notice %d", n.Kind))
}

func restoreEarlier(files restore.EarlierFiles) hint.Hint {
	return hint.Restore.For(files.From).With("--at", files.Snapshot).With("--to", files.To)
}

// describeOtherTime says that a part and its share are from different times, and how to get the files that neither has.
func describeOtherTime(subject string, n restore.Notice) string {
	text := subject + " is from snapshot " + n.Snapshot + ", which was not taken together with the share around it"
	if n.Moved.Snapshot == "" {
		return text
	}
	return text + ". Files that moved between them may be in neither. To get those, and any deleted since: " + restoreEarlier(n.Moved).String()
}

// describeFolderInstead says that a recovery leaves a folder in the place of a part.
func describeFolderInstead(n restore.Notice) string {
	text := n.Share + " is a folder of the share around it, and does not return as a subvolume. "
	if n.Last.Task == "" {
		return text + hint.TaskArchive.For(n.Pool+":"+n.Share).Intro("Afterwards, end its tasks").String()
	}
	return text + "The subvolume may have newer work. To get its last copy while that place is available: " + restoreLastCopy(n.Last).String()
}

// describeFormerFolder says how to get the files that a part without a copy had as a folder.
func describeFormerFolder(subject string, folder restore.FormerFolder) string {
	if folder.IsRestored {
		return subject + " has no copy as a subvolume, so it returns as the folder that it was in snapshot " + folder.Snapshot
	}
	command := restoreEarlier(folder.EarlierFiles)
	if folder.IsCertain {
		return subject + " was converted from a folder after snapshot " + folder.Snapshot + ". To get its files of that time: " + command.String()
	}
	return subject + " became a subvolume after snapshot " + folder.Snapshot + ". If it was a folder then, to get its files: " + command.String()
}

// describeLastCopy says why a share or part is left out, and how to get it.
func describeLastCopy(last restore.LastCopy) string {
	subject := last.Share
	if last.HasNamesake {
		subject = "an earlier share that was also called " + subject
	}
	if last.Task != "" {
		return subject + " is left out, because it is no longer copied. To restore its last copy: " + restoreLastCopy(last).String()
	}
	return subject + " is left out: it was excluded or deleted on purpose, or its tasks were archived. To restore its last copy, " +
		restoreLastCopy(last).String()
}

func restoreLastCopy(last restore.LastCopy) hint.Hint {
	as := strings.ReplaceAll(last.Share, "/", "-") + "-last"
	if last.Task != "" {
		return hint.Restore.For(last.Task).With("--as", as)
	}
	return hint.Restore.For(last.Replica).With("--as", as).On(last.Holder)
}

// addPolicyCommand returns the command that adds an omitted policy under its free name.
func addPolicyCommand(p restore.OmittedPolicy) hint.Hint {
	command := hint.PolicyAdd.For(p.FreeName).SwitchIf("--all", len(p.Shares) == 0)
	add := func(flag string, values ...string) {
		for _, value := range values {
			command = command.WithFlags(hint.NewFlag("--"+flag, value))
		}
	}

	add("share", p.Shares...)
	for _, entry := range p.Exclude { // a recovery does not bring those shares back, and only a glob may match nothing
		add("exclude", placement.AsGlob(entry))
	}
	add("to", p.To...)
	if len(p.To) == 0 {
		replaceAfter := "off"
		if p.ReplaceAfter > 0 {
			replaceAfter = input.SecondsText(int64(p.ReplaceAfter / time.Second))
		}
		add("copies", strconv.FormatInt(p.Copies, 10))
		add("replace-after", replaceAfter)
	}
	for _, in := range setting.Inputs() {
		if text := in.Text(p.Settings); text != "" && text != in.Text(setting.Defaults(false)) {
			command = command.WithFlags(in.Flags(p.Settings)...)
		}
	}
	return command
}
