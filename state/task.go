package state

import (
	"cmp"
	"errors"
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
	// Settings are those that apply to the copy. Only OwnSettings are stored, so a change to another must also clear its bit in Follows.
	task.Settings
	Progress
	Findings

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

	// ReplicaName is set if the replica's name differs from Share, as when a share of the same name
	// from another pool has the same target.
	ReplicaName string `cbor:"29,keyasint,omitzero"`

	// Elsewhere is set if the share was seen outside the pool's path, where another share may have its
	// name.
	Elsewhere bool `cbor:"30,keyasint,omitzero"`

	// PackedIgnore holds a long Settings.Ignore while the task is encoded. It is empty otherwise.
	PackedIgnore string `cbor:"155,keyasint,omitzero"`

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

	// LocalOnly is set if the task has no target.
	LocalOnly bool `cbor:"49,keyasint,omitzero"`
	// Relative is the snapshot of another share that the first copy last began to build on.
	Relative btrfs.UUID `cbor:"160,keyasint,omitzero"`

	// Policy names the policy that maintains the task, if any.
	Policy string `cbor:"53,keyasint,omitzero"`
	// Follows has the settings that come from Policy or from the place. It is zero without a policy.
	Follows task.Keys `cbor:"310,keyasint,omitzero"`
	// OfPlace has those of Follows that come from the place. It is derived like their values.
	OfPlace task.Keys `cbor:"-"`
	// Inherited has those of its own retentions that the copy was found with, and that the owner has not chosen.
	Inherited task.Keys `cbor:"311,keyasint,omitzero"`
	// Set is the outermost share of the nested subvolumes that Policy replicates together with this one,
	// or zero if there are none. The task of that share has it too.
	Set btrfs.UUID `cbor:"54,keyasint,omitzero"`
	// Replaces is the drained appliance whose copy this task replaces, until that drain ends.
	Replaces certs.ID `cbor:"55,keyasint,omitzero"`
	// Scope says whether the parts of the share get tasks like this one.
	Scope task.Scope `cbor:"313,keyasint,omitzero"`
	// Exclusions are the parts that get none. It is empty for a task that is Alone.
	Exclusions task.Exclusions `cbor:"330,keyasint,omitzero"`

	// ReturnsIncrement allows a restore to build on a snapshot that its source still has.
	ReturnsIncrement bool `cbor:"57,keyasint,omitzero"`
	// Recovering is set while a recovery has created the task but not yet started it.
	Recovering bool `cbor:"58,keyasint,omitzero"`
	// Unconfirmed is set while a recovered task exists only on the word of a target that is not trusted. The
	// task cannot be enabled, and gives the target no access. ResumeOnTrust enables it once that ends.
	Unconfirmed   bool `cbor:"110,keyasint,omitzero"`
	ResumeOnTrust bool `cbor:"111,keyasint,omitzero"`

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

// Place returns the pool or vault to which t sends.
func (t Task) Place() PolicyTarget { return PolicyTarget{Appliance: t.Target, Pool: t.TargetPool} }

// Task returns the task called name and whether it exists.
func (tx *Tx) Task(name string) (Task, bool, error) {
	stored, exists, err := get[Task](tx, keyOf(kindTask, []byte(name)))
	if !exists {
		return Task{}, false, err
	}
	t, err := tx.newDeriver().derive(stored)
	return t, err == nil, err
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
	t.Settings = t.OwnSettings().Values
	return tx.put(t, kindTask, []byte(t.Name))
}

// Tasks returns all tasks by name. See [Tx] for corrupt entries.
func (tx *Tx) Tasks() ([]Task, error) {
	all, err := tx.cache.list.get(tx, struct{}{}, func() ([]Task, error) {
		stored, err := tx.storedTasks()
		errs := []error{err}
		d := tx.newDeriver()
		readable := stored[:0]
		for _, t := range stored {
			if t, err = d.derive(t); err != nil {
				errs = append(errs, err)
				continue
			}
			readable = append(readable, t)
		}
		return readable, errors.Join(errs...)
	})
	return slices.Clone(all), err
}
