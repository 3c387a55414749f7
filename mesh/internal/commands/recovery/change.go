package recovery

import (
	"context"
	"fmt"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/snapshot/model"
	"btrmesh/mesh/internal/support/operation"
)

// Change is what a rollback, handover, failover or failback did to one share, or what a dry run would do.
type Change struct {
	Share, Pool, Path string
	Folder            string // see model.Reversion
	Nested            int    // subvolumes inside it that are included
	Unchanged         bool   // an earlier command has done it, or nothing differs

	Snapshot string // the state that the share has afterwards; empty if that has yet to arrive
	Taken    time.Time
	From     string // APPLIANCE:POOL, if the snapshot is fetched from there

	InPlace    bool
	Files      *btrfs.Reversion // nil unless it is in place and the snapshots are local
	Saved      string           // the snapshot of the previous state
	SavedUntil time.Time        // when its pin ends; zero: never

	Task    string   // that hands it over
	Targets []string // the appliances to which a failover or failback replicates it
	Plan    Plan
	Notices []Notice
	Err     error // why this share failed; the others go on
}

// Changes is the result of an operation on several shares. It accompanies an error if some were changed.
type Changes struct {
	Shares    []Change
	Notices   []Notice
	Returning bool // a handover gives the shares back to the appliance that they came from

	Casualties    []Casualty // that a rollback leaves out
	CasualtiesErr error      // why they are unknown
}

// Plan returns the plan of all shares.
func (c Changes) Plan() (all Plan) {
	for _, share := range c.Shares {
		all.add(share.Plan)
	}
	return all
}

// failure returns the error of the first share that has one.
func (c Changes) failure() error {
	for _, share := range c.Shares {
		if share.Err != nil {
			return share.Err
		}
	}
	return nil
}

// progress reports to the followers of an operation. The zero value, for a dry run, reports nothing.
type progress struct{ o *operation.Operation }

func (p progress) step(format string, args ...any) {
	if p.o != nil {
		p.o.SetStep(fmt.Sprintf(format, args...))
	}
}

// percent returns a function that reports how much of a share is done.
func (p progress) percent(share, verb string) func(done, total int64) {
	last := int64(-1)
	return func(done, total int64) {
		if now := 100 * done / max(total, 1); now != last {
			last = now
			p.count(func() int64 { return 0 }) // a transfer before it has ended
			p.step("%s: %d%% %s", share, now, verb)
		}
	}
}

func (p progress) count(bytes func() int64) {
	if p.o != nil {
		p.o.CountWith(bytes)
	}
}

// ShareWork is a command on shares. It changes nothing if it is a dry run.
type ShareWork struct {
	svc *Service
	job operation.Job
	do  func(ctx context.Context, p progress, dry bool) (Changes, error)
}

func newJob(kind string, shares []string, options any) operation.Job {
	which := strings.Join(shares, ", ")
	if which == "" {
		which = "all shares"
	}
	return operation.Job{Kind: kind, Subject: kind + " of " + which, Description: "another " + kind + " of " + which, Options: options}
}

// Preview returns the changes that Start would make.
func (w ShareWork) Preview(ctx context.Context) (Changes, error) { return w.do(ctx, progress{}, true) }

// Start starts the work as an operation, or returns the operation that is already doing it.
func (w ShareWork) Start(ctx context.Context) (*operation.Handle[Changes], error) {
	return operation.Start(ctx, w.svc.Operations, w.job, func(ctx context.Context, o *operation.Operation) (Changes, error) {
		defer w.svc.Inventory.Expire()
		return w.do(ctx, progress{o}, false)
	})
}

// takeTurn waits until no other command changes shares in place. A dry run does not wait.
func (svc *Service) takeTurn(ctx context.Context, p progress, dry bool) (done func(), err error) {
	if dry {
		return func() {}, nil
	}
	p.step("waiting for another rollback or failover")
	return svc.reverting.Take(ctx, btrfs.UUID{})
}

func describeKind(kind model.ReversionKind) string {
	if kind == model.Undone {
		return string(model.RolledBack)
	}
	return string(kind)
}
