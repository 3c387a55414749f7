package finding

import (
	"path"

	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/step"
)

// UnsentWork means that some changes never reached the appliance that took over.
type UnsentWork struct {
	Appliance string
	Count     int // of files
}

func (f UnsentWork) explain(subject string) hint.Hint {
	return hint.Say("%s had changes in %s that never reached %s; only the pinned previous state has them", subject, files(f.Count), f.Appliance)
}

// SourceOffline means that the source may have later changes.
type SourceOffline struct{ Appliance string }

func (f SourceOffline) explain(string) hint.Hint {
	return hint.Say("%s cannot be reached; whatever was written there after the last snapshots stays there", f.Appliance)
}

// NotHandedOver means that some shares are still in use on their source.
type NotHandedOver struct {
	Appliance string
	Shares    []string
	Next      hint.Hint
}

func (f NotHandedOver) explain(string) hint.Hint {
	return f.Next.Introf("%s still has %s in use, and changes after its last run stay there. %s", f.Appliance, btrfs.Some(f.Shares), f.Next.Lead)
}

// LateWrites means that a share has changed after its handover, because it stayed writable.
type LateWrites struct{ Appliance, Share, Task string }

func (f LateWrites) explain(string) hint.Hint {
	return hint.TaskConflicts.For(f.Task).On(f.Appliance).
		Introf("%s was changed on %s after its handover, and those changes stay there. Keep clients away from it, and list them",
			f.Share, f.Appliance)
}

// LastRunFailed means that a failover lacks changes that its source has.
type LastRunFailed struct {
	Appliance string
	Problem   phrase.Text
}

func (f LastRunFailed) explain(string) hint.Hint {
	return hint.Say("%s has not sent all of its latest changes: %s", f.Appliance, f.Problem)
}

// ReturnGranted means that an appliance may now write some shares into a pool.
type ReturnGranted struct {
	Appliance, Pool string
	Shares          []string
}

func (f ReturnGranted) explain(string) hint.Hint {
	return hint.Say("%s may from now on write replicas of %s into pool %s", f.Appliance, btrfs.Some(f.Shares), f.Pool)
}

// ReturnNotGranted means that the former source does not let its successor write into a pool.
type ReturnNotGranted struct{ Appliance, Pool, Successor string }

func (f ReturnNotGranted) explain(string) hint.Hint {
	return hint.PoolAllow.For(f.Pool, f.Successor).On(f.Appliance).Introf("the shares have no copy until %s grants a pool. Run", f.Appliance)
}

// HandoverUnsent means that the last changes wait for the failback, for lack of a grant.
type HandoverUnsent struct{ Appliance, Pool, Successor string }

func (f HandoverUnsent) explain(string) hint.Hint {
	return hint.PoolAllow.For(f.Pool, f.Successor).On(f.Appliance).
		Introf("%s has not granted a pool, so the changes travel only during the failback. To send them earlier, run", f.Appliance)
}

// FirstRunFailed means that the first copy after a takeover failed.
type FirstRunFailed struct {
	Appliance string
	Problem   phrase.Text
}

func (f FirstRunFailed) explain(string) hint.Hint {
	return hint.Say("the first run to %s failed and will be retried: %s", f.Appliance, f.Problem)
}

// HolderUnavailable means that a former holder cannot get a copy.
type HolderUnavailable struct {
	Appliance string
	Problem   phrase.Text
}

func (f HolderUnavailable) explain(subject string) hint.Hint {
	return hint.Say("%s also kept copies of %s, but gets none from here: %s", f.Appliance, subject, f.Problem)
}

// WorkLeft means that new or changed files stay in a read-only subvolume.
type WorkLeft struct {
	Path  string
	Count int // 0 if it is not known
}

func (f WorkLeft) explain(string) hint.Hint {
	if f.Count == 0 {
		return hint.Say("whatever was written here since the failover stays only in %s", f.Path)
	}
	return hint.Say("the changes to %s since the failover stay only in %s", files(f.Count), f.Path)
}

// UnsentWorkLeft means that a share that is given up has changes that never reached its stand-in.
type UnsentWorkLeft struct {
	Appliance      string
	Task, Snapshot string // that keep them; empty in a dry run
}

func (f UnsentWorkLeft) explain(subject string) hint.Hint {
	if f.Snapshot == "" {
		return hint.Say("%s has changes that never reached %s; they stay only here, and would be pinned", subject, f.Appliance)
	}
	return restoreBeside(subject, f.Task, f.Snapshot).
		Introf("%s has a pinned state that never reached %s; to make it a share here", subject, f.Appliance)
}

// UnsentPartsLeft means that some nested subvolumes were not sent.
type UnsentPartsLeft struct {
	Appliance string
	Parts     []string
}

func (f UnsentPartsLeft) explain(subject string) hint.Hint {
	return hint.Say("the files in %s stay writable here and are not sent to %s; save them before you delete %s",
		btrfs.Some(f.Parts), f.Appliance, subject)
}

// RemnantLeft means that a task keeps a snapshot of a deleted subvolume.
type RemnantLeft struct{ Name, Task, Snapshot string }

func (f RemnantLeft) explain(string) hint.Hint {
	return hint.Restore.For(f.Task).With("--at", f.Snapshot).With("--as", path.Base(f.Name)+"-restored").
		Introf("%s was deleted here; to get its last snapshot back", f.Name)
}

// HomeHandedOver means that the handover of the share at its home has to be undone.
type HomeHandedOver struct {
	Appliance string
	Operand   string // names the share there
}

func (f HomeHandedOver) explain(string) hint.Hint {
	return step.UndoHandover(f.Operand).On(f.Appliance).Intro("it stays read-only there too until you run,")
}

// HomeStopped means that the task of the share at its home has to be enabled.
type HomeStopped struct{ Appliance, Task string }

func (f HomeStopped) explain(string) hint.Hint {
	return hint.TaskEnable.For(f.Task).On(f.Appliance).Intro("to resume its replication,")
}
