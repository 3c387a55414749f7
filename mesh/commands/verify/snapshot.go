package verify

import (
	"context"

	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/facts/inventory"
)

// StartRestoreTest starts to restore a snapshot of a replica and to read all of its files. The source may no longer have an
// older snapshot, so only the newest is also compared, and only while the source is online.
func (svc *Service) StartRestoreTest(
	ctx context.Context, r inventory.Replica, which restore.Selector, allowMissing bool,
) (*operation.Handle[*Result], error) {
	if which.IsNewest() {
		which.Text = r.Newest().Dir
	}
	canCompare := r.ID.Source == svc.Me || svc.Peers.Get(r.ID.Source).Online
	if canCompare && which.Text == r.Newest().Dir {
		return svc.startTree(ctx, r, testRestore, Scope{AllowMissing: allowMissing})
	}
	type options struct {
		snapshot     string
		allowMissing bool
	}
	job := jobFor(r, testRestore)
	job.Subject += treeSuffix
	job.Options = options{which.Text, allowMissing}
	return operation.Start(ctx, svc.Operations, job, func(ctx context.Context, o *operation.Operation) (*Result, error) {
		outcome, err := svc.Restores.TestSnapshot(ctx, r, which, allowMissing, o)
		if err != nil {
			return &Result{Restore: outcome}, err
		}
		return &Result{Restore: outcome, Tested: outcome.Plan.Parts[0].Snapshot, ReadBytes: o.Status().DoneBytes}, nil
	})
}
