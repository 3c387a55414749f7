package rollback

import (
	"context"
	"errors"

	"btrmesh/mesh/commands/revert"
)

// ResumeReversions finishes the rollbacks and failbacks that a crash has interrupted. It leaves one that has failed
// since the daemon started to the owner, because each attempt pins another snapshot.
func (svc *Service) ResumeReversions(ctx context.Context) error {
	var failures []error
	for _, target := range svc.Reverts.Interrupted(ctx) {
		work := svc.Rollback(Request{Shares: []revert.Target{target}, Resume: true})
		work.Job.Subject = "interrupted " + work.Job.Subject // a repeated command waits for it instead of failing
		o, err := work.Start(ctx)
		if err == nil {
			err = o.Wait(ctx)
		}
		failures = append(failures, err)
	}
	return errors.Join(failures...)
}

func (r *rollingBack) resumeShare(ctx context.Context, in rollbackPool, live revert.BoundShare, folder string) error {
	pending, isPending := in.reversions.Pending(live.UUID)
	if !isPending {
		r.addUnchanged(in, live, folder)
		return nil
	}
	change, err := r.Reverts.Resume(ctx, in.Pool, pending, r.progress, r.dry)
	if err != nil {
		return err
	}
	r.result.Shares = append(r.result.Shares, change)
	return nil
}
