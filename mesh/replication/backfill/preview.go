package backfill

import (
	"context"

	"btrmesh/btrfs"
)

// Preview compares the copies of a job that has not begun, and reports whether it has nothing to do. It changes nothing.
func (svc *Service) Preview(ctx context.Context, job Job) (_ Progress, isComplete bool) {
	c := &copying{Service: svc, Job: job}
	if err := c.readOldCopy(ctx); err != nil {
		return Progress{Err: err}, false
	}
	pins, err := c.missingPins(ctx)
	if err != nil {
		return Progress{Err: err}, false
	}
	bins, err := c.Holders.Bins(ctx, job.From)
	if err != nil {
		return Progress{Err: err}, false
	}
	listed, err := c.list(ctx, job.To)
	if err != nil {
		return Progress{Err: err}, false
	}
	isSent := func(btrfs.UUID) bool { return false }
	missing, left := compare(job.Task.ShareUUID, c.from, historyOf(listed)).missing(c.keep, c.isPinned, isSent, c.Now())
	progress := Progress{Snapshots: len(missing), Bins: len(bins)}
	if left != (LeftOutError{}) {
		progress.Err = &left
	}
	return progress, progress == Progress{} && len(pins) == 0
}
