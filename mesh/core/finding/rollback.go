package finding

import (
	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/internal/shell"
	"btrmesh/internal/step"
)

// WritesPinned means that snapshots have the writes that arrived during a restore in place.
type WritesPinned struct{ Snapshots []string }

func (f WritesPinned) explain(string) hint.Hint {
	return hint.Say("programs wrote to restored files meanwhile; their versions are pinned as snapshot %s", snapshots(f.Snapshots))
}

// WritesLeft means that some paths were not restored, because programs changed them meanwhile.
type WritesLeft struct{ Paths []string }

func (f WritesLeft) explain(string) hint.Hint {
	return hint.Say("these stay as programs saved or deleted them meanwhile: %s", shell.EscapePath(btrfs.Some(f.Paths)))
}

// InterimPins means that snapshots have the files that programs saved while a reversion was unfinished.
type InterimPins struct {
	Snapshots []string
	Before    string // the snapshot of the state before the reversion
}

func (f InterimPins) explain(string) hint.Hint {
	return hint.Say("any files that programs saved during the interruption are pinned as snapshot %s, and the state before it as %s",
		snapshots(f.Snapshots), phrase.Snapshot(f.Before))
}

// ChangedSinceRollback means that some files differ from the snapshot of the last rollback, too few for a mass change.
type ChangedSinceRollback struct {
	Snapshot string
	Count    int
}

func (f ChangedSinceRollback) explain(subject string) hint.Hint {
	return step.RollBack(subject, f.Snapshot).
		Introf("%s of %s changed during or after its rollback, too few for a mass change. To discard that as well, run", files(f.Count), subject)
}

// UnjudgedSnapshot means that a newer snapshot than the restored one may precede the mass change too.
type UnjudgedSnapshot struct{ Snapshot string }

func (f UnjudgedSnapshot) explain(subject string) hint.Hint {
	return hint.Say("snapshot %s of %s is newer and may also precede the mass change; if it is intact, choose it%s",
		phrase.Snapshot(f.Snapshot), subject, byChoosing)
}

// PinOutOfReach means that a place that cannot be searched has pinned a newer snapshot.
type PinOutOfReach struct{ Place, Snapshot string }

func (f PinOutOfReach) explain(subject string) hint.Hint {
	return hint.Say("%s cannot be searched, and has pinned a newer state of %s; once it is back, choose snapshot %s%s",
		phrase.PlaceAt(f.Place), subject, phrase.Snapshot(f.Snapshot), byChoosing)
}

// PinOnOtherHost means that a former host of the share keeps a newer snapshot from before a mass change.
type PinOnOtherHost struct{ Appliance, Task, Snapshot string }

func (f PinOnOtherHost) explain(subject string) hint.Hint {
	return restoreBeside(subject, f.Task, f.Snapshot).On(f.Appliance).
		Introf("this rollback may lack the work that was done on %s, which has pinned a newer state of %s. To get it,", f.Appliance, subject)
}

// EarlierStart means that files changed between an earlier snapshot and the restored one.
type EarlierStart struct {
	Snapshot string
	Count    int
}

func (f EarlierStart) explain(subject string) hint.Hint {
	return hint.Say("at least %s of %s had changed before that state; if the attack began there, choose snapshot %s%s",
		files(f.Count), subject, phrase.Snapshot(f.Snapshot), byChoosing)
}

// EarlierAlarm means that a share also has an alarm from an earlier incident.
type EarlierAlarm struct{ Snapshot string }

func (f EarlierAlarm) explain(subject string) hint.Hint {
	return hint.Say("%s also has an alarm from an earlier incident, on snapshot %s, which this leaves alone", subject, phrase.Snapshot(f.Snapshot))
}

// OtherIncident means that a share is not rolled back, because its alarm is no part of the latest incident.
type OtherIncident struct{ Address string }

func (f OtherIncident) explain(subject string) hint.Hint {
	return step.RollBackAlarm(f.Address).
		Introf("%s has an alarm from another incident, which this leaves alone. To reverse that too, run", subject)
}

// EarlierRollback means that an undo reverses only the last of several rollbacks.
type EarlierRollback struct {
	Snapshot string // the state before the first
}

func (EarlierRollback) explain(subject string) hint.Hint {
	return hint.Say("%s was rolled back several times, and an undo reverses only the last time", subject)
}

// byChoosing says how to roll back to a snapshot.
var byChoosing = phrase.Option(" with --to", " on the page of the share, and roll back to it")

func files(count int) string { return quantity.Count(int64(count), "file") }

func snapshots(names []string) phrase.Text {
	terms := make([]phrase.Text, len(names))
	for i, name := range names {
		terms[i] = phrase.Snapshot(name)
	}
	return phrase.Join(terms, ", ")
}
