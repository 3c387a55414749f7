package state

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/state/task"
)

// Task is a replication task whose source is this appliance. Recurring tasks are never deleted,
// which preserves their history.
type Task struct {
	task.Settings

	Name       string     `cbor:"1,keyasint,omitzero"` // at most 63 bytes
	Share      string     `cbor:"2,keyasint,omitzero"`
	ShareUUID  btrfs.UUID `cbor:"3,keyasint,omitzero"`
	Pool       btrfs.UUID `cbor:"4,keyasint,omitzero"` // local pool that holds the share
	PoolName   string     `cbor:"5,keyasint,omitzero"`
	Target     certs.ID   `cbor:"6,keyasint,omitzero"`
	TargetPool string     `cbor:"7,keyasint,omitzero"` // pool name on the target
	Enabled    bool       `cbor:"9,keyasint,omitzero"`
	Changed    time.Time  `cbor:"10,keyasint,omitzero"` // last enabled or disabled
	Created    time.Time  `cbor:"13,keyasint,omitzero"`

	NextRun       uint64     `cbor:"14,keyasint,omitzero"` // number of the next run
	FreshAt       time.Time  `cbor:"15,keyasint,omitzero"` // time of the newest state committed on the target
	LastCommitted string     `cbor:"16,keyasint,omitzero"` // name of that snapshot
	Base          btrfs.UUID `cbor:"17,keyasint,omitzero"` // last known common snapshot; the disks take precedence
	Failures      uint32     `cbor:"18,keyasint,omitzero"` // consecutive failures
	NextTry       time.Time  `cbor:"19,keyasint,omitzero"` // after a failure
	RunRequested  time.Time  `cbor:"20,keyasint,omitzero"` // zero: not requested
	FullRequested bool       `cbor:"21,keyasint,omitzero"` // the next run sends everything
	ReplicaPath   string     `cbor:"22,keyasint,omitzero"` // as reported by the target
	Stalled       uint32     `cbor:"32,keyasint,omitzero"` // consecutive resumes without progress
	DeltaFailed   bool       `cbor:"91,keyasint,omitzero"` // send plain data until the next commit

	Took time.Duration `cbor:"27,keyasint,omitzero"` // duration of the last run, if incremental
	Busy string        `cbor:"28,keyasint,omitzero"` // why the target is busy; retried at NextTry

	// ReplicaName is set if the replica's name differs from Share, as when a share of the same name
	// from another pool has the same target.
	ReplicaName string `cbor:"29,keyasint,omitzero"`

	// Elsewhere is set if the share was seen outside the pool's path, where another share may have its
	// name.
	Elsewhere bool `cbor:"30,keyasint,omitzero"`

	// PackedIgnore holds a long Settings.Ignore while the task is encoded. It is empty otherwise.
	PackedIgnore string `cbor:"155,keyasint,omitzero"`

	TargetDisk btrfs.UUID `cbor:"31,keyasint,omitzero"` // last known file system of TargetPool

	// Returns is the replica snapshot that its source asked to have sent back. Delivering it ends the
	// task.
	Returns btrfs.UUID `cbor:"35,keyasint,omitzero"`

	// ReceivedFrom is the original source if the task relays a replica. Share then has the form
	// SHARE@SOURCE.
	ReceivedFrom certs.ID `cbor:"33,keyasint,omitzero"`
	// RelaysParts makes a relay maintain tasks for the parts of its replica.
	RelaysParts bool `cbor:"190,keyasint,omitzero"`
	// RelayedWith is the Received name of the relay that maintains this task, until the owner changes the task.
	RelayedWith string `cbor:"191,keyasint,omitzero"`

	// Lineage is the subvolume that the share descends from through rollbacks and
	// failbacks. Zero means ShareUUID. The target prunes only within one lineage.
	Lineage btrfs.UUID `cbor:"42,keyasint,omitzero"`
	// Restored is the local snapshot from which the share was last restored. It
	// identifies the restored share as a descendant after that snapshot is deleted.
	Restored btrfs.UUID `cbor:"43,keyasint,omitzero"`

	// Phase is empty until the first transition. Enabled is kept in step with it.
	Phase task.Phase `cbor:"44,keyasint,omitzero"`
	// CommittedAt is when the target last acknowledged Base in a recorded run.
	CommittedAt time.Time `cbor:"45,keyasint,omitzero"`

	// LocalOnly is set if the task has no target.
	LocalOnly bool `cbor:"49,keyasint,omitzero"`
	// SkipBacklog makes the next run send the current state, because an older snapshot could not be sent.
	SkipBacklog bool `cbor:"50,keyasint,omitzero"`
	// Begun is the snapshot that the last run began to send. The target may have all or part of it.
	Begun btrfs.UUID `cbor:"52,keyasint,omitzero"`
	// Relative is the snapshot of another share that the first copy last began to build on.
	Relative btrfs.UUID `cbor:"160,keyasint,omitzero"`
	// BacklogProblem says why snapshots that wait for the target were not taken or kept.
	BacklogProblem string `cbor:"51,keyasint,omitzero"`

	// Policy names the policy that maintains the task, if any.
	Policy string `cbor:"53,keyasint,omitzero"`
	// Set is the outermost share of the nested subvolumes that Policy replicates together with this one,
	// or zero if there are none. The task of that share has it too.
	Set btrfs.UUID `cbor:"54,keyasint,omitzero"`
	// Replaces is the drained appliance whose copy this task replaces, until that drain ends.
	Replaces certs.ID `cbor:"55,keyasint,omitzero"`
	// FailingSince is when the first of the consecutive Failures ended.
	FailingSince time.Time `cbor:"56,keyasint,omitzero"`
	// FailedRun is the number of the run whose failure stands until one succeeds, or zero.
	FailedRun uint64 `cbor:"264,keyasint,omitzero"`

	// ReturnsIncrement allows a restore to build on a snapshot that its source still has.
	ReturnsIncrement bool `cbor:"57,keyasint,omitzero"`
	// FullByRestore is set if a restore, not the operator, last set FullRequested. The request then does not
	// accept an unrelated share.
	FullByRestore bool `cbor:"161,keyasint,omitzero"`
	// Recovering is set while a recovery has created the task but not yet started it.
	Recovering bool `cbor:"58,keyasint,omitzero"`
	// Unconfirmed is set while a recovered task exists only on the word of a target that is not trusted. The
	// task cannot be enabled, and gives the target no access. ResumeOnTrust enables it once that ends.
	Unconfirmed   bool `cbor:"110,keyasint,omitzero"`
	ResumeOnTrust bool `cbor:"111,keyasint,omitzero"`

	// InodeFlags combines the btrfs.InodeFlags of the share's files up to the transaction FlagsChecked.
	InodeFlags   uint64 `cbor:"59,keyasint,omitzero"`
	FlagsChecked uint64 `cbor:"60,keyasint,omitzero"`

	// LocalDays makes retention count days, weeks, months and years in the source's time zone. Without it,
	// they are counted in UTC.
	LocalDays bool `cbor:"61,keyasint,omitzero"`

	// SettledKeep is the value of KeepTarget that is a default, or that the replica is known to have had. Any other value
	// is a new choice of the owner, which may shorten the replica's history.
	SettledKeep string `cbor:"210,keyasint,omitzero"`

	// AddedInside is the subvolume around the share when the task was added, if that had a task. AddedGeneration is the
	// generation of the share then. Together they place a part in the history of that subvolume.
	AddedInside     btrfs.UUID `cbor:"275,keyasint,omitzero"`
	AddedGeneration uint64     `cbor:"276,keyasint,omitzero"`
}

// Received returns the original share name of the replica that t relays.
func (t Task) Received() string { return t.Share[:max(strings.LastIndexByte(t.Share, '@'), 0)] }

// Replica returns the name that identifies the replica on the target.
func (t Task) Replica() string { return cmp.Or(t.ReplicaName, t.Share) }

// Task returns the task called name and whether it exists.
func (tx *Tx) Task(name string) (Task, bool, error) {
	return get[Task](tx, keyOf(kindTask, []byte(name)))
}

// NamedTask returns a task that must exist.
func (tx *Tx) NamedTask(name string) (Task, error) {
	t, ok, err := tx.Task(name)
	if err == nil && !ok {
		err = fmt.Errorf("task %s is gone", name)
	}
	return t, err
}

// ChangeTask changes a task that must exist.
func (tx *Tx) ChangeTask(name string, change func(*Task)) error {
	t, err := tx.NamedTask(name)
	if err != nil {
		return err
	}
	change(&t)
	return tx.PutTask(t)
}

// DeleteTask deletes a one-off task and keeps its history.
func (tx *Tx) DeleteTask(name string) error {
	tx.noteTask(name)
	key := keyOf(kindTask, []byte(name))
	defer tx.cache.forget(key)
	return tx.drop(key)
}

// PutTask adds or replaces a task. Its name must pass [CheckTask].
func (tx *Tx) PutTask(t Task) error {
	if err := CheckTask(t.Name); err != nil {
		return fmt.Errorf("put task: %w", err)
	}
	tx.noteTask(t.Name)
	return tx.put(t, kindTask, []byte(t.Name))
}

// Tasks returns all tasks by name. See [Tx] for corrupt entries.
func (tx *Tx) Tasks() ([]Task, error) {
	all, err := tx.cache.list.get(tx, struct{}{}, func() ([]Task, error) {
		return appendList(make([]Task, 0, tx.cache.size()), tx, []byte{kindTask})
	})
	return slices.Clone(all), err
}
