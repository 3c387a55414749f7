package finding

import (
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/ignore"
	"btrmesh/internal/phrase"
)

// Modified means that the restored snapshot changed after its commit.
type Modified struct{ Problem string }

func (f Modified) explain(subject string) hint.Hint {
	return about(subject, "the snapshot changed after it was received: %s", f.Problem)
}

// PassedOver means that a newer snapshot than the restored one is damaged or modified.
type PassedOver struct {
	Snapshot   string
	IsModified bool
}

func (f PassedOver) explain(subject string) hint.Hint {
	if f.IsModified {
		return about(subject, "the newer snapshot %s changed after it was received; %s restores it as it is",
			phrase.Snapshot(f.Snapshot), phrase.Option("--at", "choosing it"))
	}
	return about(subject, "the newer snapshot %s is damaged; %s restores its readable files",
		phrase.Snapshot(f.Snapshot), phrase.Option("--skip-damaged", "skipping damaged files"))
}

// InDoubt means that the copy may share damage that reading it did not show.
type InDoubt struct{}

func (InDoubt) explain(subject string) hint.Hint {
	return about(subject, "verification found damaged files in this replica, although all files of this snapshot could be read")
}

// AfterMassChange means that an earlier snapshot precedes a mass change.
type AfterMassChange struct{ Snapshot string }

func (f AfterMassChange) explain(subject string) hint.Hint {
	return about(subject, "many files were deleted or rewritten after the earlier snapshot %s", phrase.Snapshot(f.Snapshot))
}

// AttackPassedOver means that the last readable state is restored instead of the newest, because an alarm has evidence.
type AttackPassedOver struct{ Readable, Newest string }

func (f AttackPassedOver) explain(subject string) hint.Hint {
	return about(subject, "possible ransomware: this is the last readable state, snapshot %s. Later work is in the newest one, %s",
		phrase.Snapshot(f.Readable), phrase.Snapshot(f.Newest))
}

// AttackedStatePinned means that the newest snapshot of an AttackPassedOver is kept for a while.
type AttackedStatePinned struct {
	Snapshot string
	Until    time.Time
}

func (f AttackedStatePinned) explain(subject string) hint.Hint {
	return about(subject, "snapshot %s is pinned until %s", phrase.Snapshot(f.Snapshot), f.Until.Format(time.DateOnly))
}

// AttackedStateNotPinned means that the newest snapshot of an AttackPassedOver may expire.
type AttackedStateNotPinned struct {
	Snapshot string
	Problem  phrase.Text
}

func (f AttackedStateNotPinned) explain(subject string) hint.Hint {
	return about(subject, "take any later work from snapshot %s now, because it could not be pinned: %s",
		phrase.Snapshot(f.Snapshot), f.Problem)
}

// Omitted means that some nested subvolumes have no task.
type Omitted struct{ Parts []string }

func (f Omitted) explain(subject string) hint.Hint {
	return about(subject, "the replica omits the nested subvolumes %s", btrfs.Some(f.Parts))
}

// PromotedElsewhere means that the share is live on another appliance.
type PromotedElsewhere struct{ Appliance string }

func (f PromotedElsewhere) explain(subject string) hint.Hint {
	return about(subject, "the share was already promoted on %s", f.Appliance)
}

// WorkElsewhere means that the last snapshot of a place has work that the restored one lacks.
type WorkElsewhere struct {
	Place    string
	Snapshot string      // empty if it is not known
	Task     string      // restores it, if the share is already back
	Order    model.Order // of the restored state to Snapshot
}

func (f WorkElsewhere) explain(subject string) hint.Hint {
	place := phrase.PlaceAt(f.Place)
	if f.Task != "" {
		return restoreBeside(subject, f.Task, f.Snapshot).Introf("%s has work that %s lacks. Restore it beside the share", place, subject)
	}
	tip := phrase.Sprintf("snapshot %s on %s", phrase.Snapshot(f.Snapshot), place)
	if f.Snapshot == "" {
		tip = "the last snapshot on " + place
	}
	switch {
	case f.Order == model.SameInPart, f.Order == model.NewerInPart:
		return about(subject, "%s may have ignored files that the chosen snapshot lacks", tip)
	case f.Order == model.Older && f.Snapshot != "":
		return about(subject, "%s has a newer snapshot, %s", place, phrase.Snapshot(f.Snapshot))
	case f.Order == model.Older:
		return about(subject, "%s has a newer snapshot", place)
	case f.Order == model.Diverged:
		return about(subject, "the history has branched, and %s may have work that the chosen snapshot lacks", tip)
	}
	return about(subject, "no record shows whether %s is older or newer than the chosen snapshot", tip)
}

// NewerMayExist means that a place that may have a newer snapshot was not searched.
type NewerMayExist struct {
	Appliance, Pool string
	Problem         string
}

func (f NewerMayExist) explain(subject string) hint.Hint {
	return about(subject, "%s was not searched, and may have a newer snapshot: %s", phrase.Place(f.Appliance, f.Pool), f.Problem)
}

// CloserMayExist means that a place that is away may have a better snapshot for the given time.
type CloserMayExist struct {
	Appliance, Pool string
	Snapshot        string // the chosen one
}

func (f CloserMayExist) explain(subject string) hint.Hint {
	return about(subject, "%s is away, and may have a snapshot that is closer to that time than %s",
		phrase.Place(f.Appliance, f.Pool), phrase.Snapshot(f.Snapshot))
}

// Edited means that restic has changed the chosen snapshot.
type Edited struct{ Snapshot string }

func (f Edited) explain(subject string) hint.Hint {
	return about(subject, "restic has changed snapshot %s, so files may be missing or incomplete in it", phrase.Snapshot(f.Snapshot))
}

// Filtered means that the chosen copy lacks ignored files.
type Filtered struct {
	Ignored  ignore.Filter
	Snapshot string // an earlier one that has them, if any
}

func (f Filtered) explain(subject string) hint.Hint {
	const text = "this copy leaves out %s; those files are not restored"
	if f.Snapshot == "" {
		return about(subject, text, f.Ignored)
	}
	return about(subject, text+", but may be in the earlier snapshot %s", f.Ignored, phrase.Snapshot(f.Snapshot))
}

// IgnoredFilesStay means that a restore in place does not change the files that the copy ignores.
type IgnoredFilesStay struct{ Ignored ignore.Filter }

func (f IgnoredFilesStay) explain(subject string) hint.Hint {
	return about(subject, "this copy leaves out %s; those files stay as they are", f.Ignored)
}

// IgnoredFilesAdded means that the files which the chosen copy ignores come from another snapshot.
type IgnoredFilesAdded struct {
	Ignored         ignore.Filter
	Snapshot, Place string
}

func (f IgnoredFilesAdded) explain(subject string) hint.Hint {
	return about(subject, "this copy leaves out %s; those that snapshot %s on %s has are added from there",
		f.Ignored, phrase.Snapshot(f.Snapshot), phrase.PlaceAt(f.Place))
}

// DeletedFilesAdded means that some deleted paths have returned, because another share or part is from before their deletion.
type DeletedFilesAdded struct{ Paths []string }

func (f DeletedFilesAdded) explain(subject string) hint.Hint {
	return about(subject, "brought back the recently deleted %s, which may have moved into a share or part whose copy is older",
		btrfs.Some(f.Paths))
}

// FilesNotAdded means that the ignored or recently deleted files could not be added.
type FilesNotAdded struct {
	Share   string // POOL:NAME
	Problem phrase.Text
}

func (f FilesNotAdded) explain(string) hint.Hint {
	return hint.Restore.For(f.Share).Introf("%s may lack ignored or moved files: %s. To add all files that it ever had", f.Share, f.Problem)
}

// EmptyPassedOver means that the patterns of a newer snapshot leave out every file.
type EmptyPassedOver struct{ Snapshot string }

func (f EmptyPassedOver) explain(subject string) hint.Hint {
	return about(subject, "the newer snapshot %s is passed over, because its patterns leave out every file", phrase.Snapshot(f.Snapshot))
}

// NotAnAncestor means that the share was copied file by file, so its task cannot continue incrementally.
type NotAnAncestor struct{ Task string }

func (f NotAnAncestor) explain(string) hint.Hint {
	return hint.TaskRun.For(f.Task).Switch("--full").Intro("the files were copied one by one, so if this replaces the share, run")
}

// NoCommonSnapshot means that a task has to send everything again.
type NoCommonSnapshot struct{ Task string }

func (f NoCommonSnapshot) explain(string) hint.Hint {
	return hint.Say("%s has no snapshot in common with its target, so its first run is full", f.Task)
}
