package finding

import (
	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/step"
)

// LeftOutPromoted means that a share is live on another appliance.
type LeftOutPromoted struct{ Next hint.Hint }

func (f LeftOutPromoted) explain(subject string) hint.Hint {
	return f.Next.Introf("%s is left out: it was promoted on another appliance. To fail back, first", subject)
}

// LeftOutNameTaken means that a share has the name of a relayed copy.
type LeftOutNameTaken struct{}

func (LeftOutNameTaken) explain(subject string) hint.Hint {
	return hint.Say("%s is left out: only a relayed copy of it was found, and a share has its name already", subject)
}

// LeftOutNameCopied means that the disk has another share of that name.
type LeftOutNameCopied struct{}

func (LeftOutNameCopied) explain(subject string) hint.Hint {
	return hint.Say("%s is left out: this appliance has copied another share of that name to the disk", subject)
}

// LeftOutDeleted means that the owner has deleted a share.
type LeftOutDeleted struct{}

func (LeftOutDeleted) explain(subject string) hint.Hint {
	return step.Recover(subject).Introf("%s is left out, because it was deleted. To get it back", subject)
}

// LeftOutUncopied means that a task has never sent its share.
type LeftOutUncopied struct {
	Task     string
	Snapshot string // may have its files as a folder
}

func (f LeftOutUncopied) explain(subject string) hint.Hint {
	end := hint.TaskDisable.For(f.Task)
	if f.Snapshot == "" {
		return end.Introf("%s is lost: it had no copy on another disk. To end its task", subject)
	}
	return end.Introf("%s was never copied as a subvolume. If it was a folder before, snapshot %s has its files. To end its task",
		subject, phrase.Snapshot(f.Snapshot))
}

// StaysFolder means that a recovery leaves a folder in the place of a part.
type StaysFolder struct {
	Pool string
	Last LastCopy // as a subvolume; its Task is empty if there is none
}

func (f StaysFolder) explain(subject string) hint.Hint {
	text := phrase.Sprintf("%s is a folder of the share around it, and does not return as a subvolume. ", subject)
	if f.Last.Task == "" {
		return hint.TaskArchive.For(f.Pool + ":" + subject).Intro(text + "Afterwards, end its tasks")
	}
	return f.Last.restore().Intro(text + "The subvolume may have newer work. To get its last copy while that place is available")
}

// Postponed means that the owner has named other shares.
type Postponed struct{ Shares []string }

func (f Postponed) explain(string) hint.Hint {
	return step.Recover().Introf("this leaves %s for later. To recover the rest", btrfs.Some(f.Shares))
}

// NoRoom means that some shares do not fit into the pool.
type NoRoom struct{ Shares []string }

func (f NoRoom) explain(string) hint.Hint {
	return hint.Say("the pool has no room for %s, which will come last and probably fail; name the shares to recover, or add space",
		btrfs.Some(f.Shares))
}

// NotAssembled means that a test could not put the parts of a share together.
type NotAssembled struct{ Problem phrase.Text }

func (f NotAssembled) explain(string) hint.Hint {
	return hint.Say("the subvolumes were tested one by one, but not put together: %s", f.Problem)
}

// PlannedAfterMassChange means that a recovery restores the state after a mass change.
type PlannedAfterMassChange struct{ Snapshot string }

func (f PlannedAfterMassChange) explain(subject string) hint.Hint {
	return hint.Say("many files of %s were deleted or rewritten after snapshot %s, and this restores the newest state; "+
		"afterwards, status shows how to restore the earlier one", subject, phrase.Snapshot(f.Snapshot))
}

// StaysDisabled means that a recovered task was not running.
type StaysDisabled struct{ Task string }

func (f StaysDisabled) explain(string) hint.Hint {
	return hint.TaskEnable.For(f.Task).Introf("%s was not running and stays disabled. To start it", f.Task)
}

// HadMoved means that a share had left for another appliance, which was not found.
type HadMoved struct{}

func (HadMoved) explain(subject string) hint.Hint {
	return hint.Say("%s had moved to another appliance, and was not found there. That appliance and its copies may have newer work", subject)
}

// SettingsGuessed means that the copies do not have all settings of a share.
type SettingsGuessed struct{}

func (SettingsGuessed) explain(subject string) hint.Hint {
	return hint.Say("the settings of %s are only partly known; check its tasks afterwards, and add any policy again", subject)
}

// PolicyKept means that a policy of the lost appliance is not restored, because another one has its name.
type PolicyKept struct {
	Name string
	Add  hint.Hint // adds it under a free name
}

func (f PolicyKept) explain(string) hint.Hint {
	return f.Add.Introf("the earlier policy %s is not restored, because one with other rules has its name here. To have both", f.Name)
}

// SecondReplica means that a copy gets no task, because another one sends the share to its place.
type SecondReplica struct{ Last LastCopy }

func (f SecondReplica) explain(subject string) hint.Hint {
	return f.Last.restore().Introf("%s has a second replica of %s, which is kept but not continued. It may have other work. To restore it,",
		f.Last.Holder, subject)
}

// NoTask means that a share comes from a relayed copy.
type NoTask struct{}

func (NoTask) explain(subject string) hint.Hint {
	return hint.Say("%s comes from a relayed copy and gets no task; add one afterwards", subject)
}

// IgnoredFilesElsewhere means that a share was restored without its ignored files.
type IgnoredFilesElsewhere struct {
	Pool  string // of the share
	Place string // that may have them
}

func (f IgnoredFilesElsewhere) explain(subject string) hint.Hint {
	return hint.Restore.For(f.Pool+":"+subject).
		Introf("%s came back without its ignored files. To add those that %s has", subject, phrase.PlaceAt(f.Place))
}
