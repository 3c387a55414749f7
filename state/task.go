package state

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/state/task"
)

// Task is a replication task of this appliance as the source. Tasks are never
// deleted, so that their history stays.
type Task struct {
	task.Settings

	Name       string     `cbor:"1,keyasint,omitzero"` // at most 63 bytes
	Share      string     `cbor:"2,keyasint,omitzero"`
	ShareUUID  btrfs.UUID `cbor:"3,keyasint,omitzero"`
	Pool       btrfs.UUID `cbor:"4,keyasint,omitzero"` // of the share, here
	PoolName   string     `cbor:"5,keyasint,omitzero"`
	Target     certs.ID   `cbor:"6,keyasint,omitzero"`
	TargetPool string     `cbor:"7,keyasint,omitzero"` // its name there
	Enabled    bool       `cbor:"9,keyasint,omitzero"`
	Changed    time.Time  `cbor:"10,keyasint,omitzero"` // last enabled or disabled
	Created    time.Time  `cbor:"13,keyasint,omitzero"`

	NextRun       uint64     `cbor:"14,keyasint,omitzero"` // number of the next run
	FreshAt       time.Time  `cbor:"15,keyasint,omitzero"` // newest moment known to be committed there
	LastCommitted string     `cbor:"16,keyasint,omitzero"` // name of that snapshot
	Base          btrfs.UUID `cbor:"17,keyasint,omitzero"` // newest common snapshot known; what is on disk decides
	Failures      uint32     `cbor:"18,keyasint,omitzero"` // in a row
	NextTry       time.Time  `cbor:"19,keyasint,omitzero"` // after a failure
	RunRequested  time.Time  `cbor:"20,keyasint,omitzero"` // zero: not requested
	FullRequested bool       `cbor:"21,keyasint,omitzero"` // the operator's word for a full send
	ReplicaPath   string     `cbor:"22,keyasint,omitzero"` // on the target, as it says
	Stalled       uint32     `cbor:"32,keyasint,omitzero"` // resumes in a row that brought nothing

	Took time.Duration `cbor:"27,keyasint,omitzero"` // by the last run if it was incremental
	Busy string        `cbor:"28,keyasint,omitzero"` // what the target is occupied with; NextTry is when it is asked again

	ReplicaName string `cbor:"29,keyasint,omitzero"` // where it is not Share: another pool's share of that name goes there, too

	Elsewhere bool `cbor:"30,keyasint,omitzero"` // the share was seen outside of the pool's path, where another one can have its name

	TargetDisk btrfs.UUID `cbor:"31,keyasint,omitzero"` // the file system that TargetPool was when it was last heard of

	HandedOver time.Time `cbor:"34,keyasint,omitzero"` // to the target: the share is read-only from the next run on; zero: not

	Returns btrfs.UUID `cbor:"35,keyasint,omitzero"` // the one snapshot of a replica that its source asked back; it ends the task

	ReceivedFrom certs.ID `cbor:"33,keyasint,omitzero"` // Share is a replica, SHARE@SOURCE, that is sent on; zero: it is a share

	// Lineage is the subvolume that the share descends from through rollbacks and
	// failbacks. Zero means ShareUUID. The target prunes only within one lineage.
	Lineage btrfs.UUID `cbor:"42,keyasint,omitzero"`
	// Restored is the local snapshot from which the share was last restored. It
	// identifies the restored share as a descendant after that snapshot is deleted.
	Restored btrfs.UUID `cbor:"43,keyasint,omitzero"`
	// Phase is empty until the first transition. Enabled and HandedOver are kept in step with it.
	Phase task.Phase `cbor:"44,keyasint,omitzero"`
	// CommittedAt is when the target last acknowledged Base in a recorded run.
	CommittedAt time.Time `cbor:"45,keyasint,omitzero"`
	// PreviousName is the name that the share had before its last rename.
	PreviousName string `cbor:"46,keyasint,omitzero"`
}

// Received returns the share at its source of the replica that t sends on.
func (t Task) Received() string { return t.Share[:max(strings.LastIndexByte(t.Share, '@'), 0)] }

// Replica returns the name of the replica on the target, by which it finds it.
func (t Task) Replica() string { return cmp.Or(t.ReplicaName, t.Share) }

// Task returns the task called name, false if there is none.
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

// DeleteTask forgets a task that was only for one run. Its history stays.
func (tx *Tx) DeleteTask(name string) error {
	tx.noteTask(name)
	return tx.drop(keyOf(kindTask, []byte(name)))
}

// PutTask adds t or replaces the one of its name. It fails if that is not 1 to
// 63 of A-Z a-z 0-9 _ . -
func (tx *Tx) PutTask(t Task) error {
	if err := CheckTask(t.Name); err != nil {
		return fmt.Errorf("put task: %w", err)
	}
	tx.noteTask(t.Name)
	return tx.put(t, kindTask, []byte(t.Name))
}

// Tasks returns all tasks by name; see Tx for corrupt ones.
func (tx *Tx) Tasks() ([]Task, error) { return list[Task](tx, []byte{kindTask}) }
