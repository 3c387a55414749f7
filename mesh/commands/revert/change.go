package revert

import (
	"context"
	"path"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/inplace"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/machine/openfiles"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/operation"
)

// Change is what a rollback, handover, failover or failback did to one share, or what a dry run would do.
type Change struct {
	Share, Pool, Path string
	Replica           string // the address of the one that a takeover uses
	Folder            string // see model.Reversion
	Nested            int    // subvolumes inside it that are included
	Unchanged         bool   // an earlier command has done it, or nothing differs
	StaysWritable     bool   // although it is no longer in use here

	Snapshot string // the state that the share has afterwards; empty if that has yet to arrive
	Taken    time.Time
	From     string // APPLIANCE:POOL, if the snapshot is fetched from there

	InPlace    bool
	Files      *inplace.Reversion // nil unless it is in place and the snapshots are local
	Saved      string             // the snapshot of the previous state
	SavedUntil time.Time          // when its pin ends; zero: never

	Task    string   // that hands it over
	Targets []string // the appliances to which a failover or failback replicates it
	Plan    restore.Plan
	Notices []finding.Notice
	Err     error // why this share failed; the others go on
}

// Changes is the result of an operation on several shares. It accompanies an error if some were changed.
type Changes struct {
	Shares  []Change
	Notices []finding.Notice
	Next    hint.List // if all shares have succeeded

	Casualties    []Casualty // that a rollback leaves out
	CasualtiesErr error      // why they are unknown
}

// Plan returns the plan of all shares.
func (c Changes) Plan() (all restore.Plan) {
	for _, share := range c.Shares {
		all.Add(share.Plan)
	}
	return all
}

// Failure returns the error of the first share that has one.
func (c Changes) Failure() error {
	for _, share := range c.Shares {
		if share.Err != nil {
			return share.Err
		}
	}
	return nil
}

// Work is a command on shares. It changes nothing if it is a dry run.
type Work struct {
	svc *Service
	Job operation.Job
	do  func(ctx context.Context, p restore.Progress, dry bool) (Changes, error)
}

// NewWork returns the Work that calls do, as an operation or as a dry run.
func (svc *Service) NewWork(job operation.Job, do func(ctx context.Context, p restore.Progress, dry bool) (Changes, error)) Work {
	return Work{svc: svc, Job: job, do: do}
}

// NewJob describes a command on some shares, or on all. Equal options identify a repeated command.
func NewJob(kind string, shares []string, options any) operation.Job {
	which := strings.Join(shares, ", ")
	if which == "" {
		which = "all shares"
	}
	return operation.Job{Kind: kind, Subject: kind + " of " + which, Description: "another " + kind + " of " + which, Options: options}
}

// Preview returns the changes that Start would make.
func (w Work) Preview(ctx context.Context) (Changes, error) {
	return w.do(ctx, restore.Progress{}, true)
}

// Start starts the work as an operation, or returns the operation that is already doing it.
func (w Work) Start(ctx context.Context) (*operation.Handle[Changes], error) {
	return operation.Start(ctx, w.svc.Operations, w.Job, func(ctx context.Context, o *operation.Operation) (Changes, error) {
		defer w.svc.Inventory.Expire()
		p := restore.ProgressOf(o)
		return w.do(openfiles.WithProgress(ctx, p.Search), p, false)
	})
}

// TakeTurn waits until no other command changes shares in place. A dry run does not wait.
func (svc *Service) TakeTurn(ctx context.Context, p restore.Progress, dry bool) (done func(), err error) {
	if dry {
		return func() {}, nil
	}
	p.Step("waiting for another rollback or failover")
	return svc.reverting.Take(ctx, btrfs.UUID{})
}

func describeKind(kind model.ReversionKind) string {
	if kind == model.Undone {
		return string(model.RolledBack)
	}
	return string(kind)
}

// Target is a local share. It may have been deleted.
type Target struct {
	Pool     btrfs.UUID
	PoolName string
	Share    string
	Folder   string // limits a rollback to this directory in the share
}

// Name returns the path of the share or folder in its pool.
func (t Target) Name() string { return path.Join(t.Share, t.Folder) }

// NamesOf returns the Name of each target.
func NamesOf(targets []Target) []string {
	var names []string
	for _, target := range targets {
		names = append(names, target.Name())
	}
	return names
}

// Casualty is a share that has lost most of its files during an incident, but too few for the guard.
type Casualty struct {
	Target
	model.Loss
	Err    error // why the share could not be compared; Loss is then zero
	PinErr error // why it has got no alarm
}
