package state

import (
	"time"

	"btrmesh/btrfs"
)

// Progress is the state of a task's runs. The pools and the target can supply it again, so the mirror has only NextRun.
type Progress struct {
	NextRun uint64 `cbor:"14,keyasint,omitzero"` // number of the next run

	FreshAt       time.Time     `cbor:"15,keyasint,omitzero"` // time of the newest state committed on the target
	LastCommitted string        `cbor:"16,keyasint,omitzero"` // name of that snapshot
	Base          btrfs.UUID    `cbor:"17,keyasint,omitzero"` // last known common snapshot; the disks take precedence
	CommittedAt   time.Time     `cbor:"45,keyasint,omitzero"` // when the target last acknowledged Base in a recorded run
	ReplicaPath   string        `cbor:"22,keyasint,omitzero"` // as reported by the target
	Took          time.Duration `cbor:"27,keyasint,omitzero"` // duration of the last run, if incremental

	Failures  uint32    `cbor:"18,keyasint,omitzero"`  // consecutive failures
	FailedRun uint64    `cbor:"264,keyasint,omitzero"` // the run whose failure stands until one succeeds, or zero
	Stalled   uint32    `cbor:"32,keyasint,omitzero"`  // consecutive resumes without progress
	NextTry   time.Time `cbor:"19,keyasint,omitzero"`  // after a failure
	Busy      string    `cbor:"28,keyasint,omitzero"`  // why the target is busy; retried at NextTry

	RunRequested  time.Time `cbor:"20,keyasint,omitzero"` // zero: not requested
	FullRequested bool      `cbor:"21,keyasint,omitzero"` // the next run sends everything
	// FullByRestore is set if a restore, not the operator, last set FullRequested. The request then does not
	// accept an unrelated share.
	FullByRestore bool `cbor:"161,keyasint,omitzero"`
}

// Findings are the facts that runs have found and cannot find again. They are mirrored, but no run waits for that.
type Findings struct {
	TargetDisk btrfs.UUID `cbor:"31,keyasint,omitzero"` // last known file system of TargetPool
	// Begun is the snapshot that the last run began to send. The target may have all or part of it.
	Begun btrfs.UUID `cbor:"52,keyasint,omitzero"`

	DeltaFailed  bool      `cbor:"91,keyasint,omitzero"` // send plain data until the next commit
	FailingSince time.Time `cbor:"56,keyasint,omitzero"` // when the first of the consecutive Failures ended

	// SkipBacklog makes the next run send the current state, because an older snapshot could not be sent. If a rollback has given that
	// snapshot up, the run skips only such snapshots.
	SkipBacklog bool `cbor:"50,keyasint,omitzero"`
	// BacklogProblem says why snapshots that wait for the target were not taken or kept.
	BacklogProblem string `cbor:"51,keyasint,omitzero"`

	// InodeFlags combines the btrfs.InodeFlags of the share's files up to the transaction FlagsChecked.
	InodeFlags   uint64 `cbor:"59,keyasint,omitzero"`
	FlagsChecked uint64 `cbor:"60,keyasint,omitzero"`
	// FlagsSaved means that the copy has the flags of all files. One from before 2.0.0 does not.
	FlagsSaved bool `cbor:"314,keyasint,omitzero"`

	// Gaps is the btrfs.GapList of the files that were unreadable in the last run. Only administrators may see their paths.
	Gaps string `cbor:"315,keyasint,omitzero"`
}
