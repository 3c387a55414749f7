package catalog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/plan"
)

// Before retention deletes a snapshot of a replica, it saves the files that the next snapshot lacks in the bin of the day on
// which that one arrived. A bin expires when the model.Countdown of its source has counted 30 days, or the reach of a shorter
// history. Bins are no part of a replica's history, so nothing takes one for a restore point.

// maxBins limits the bins of a replica while its Countdown stands still. It has fewer otherwise.
const maxBins = 34

func countdownRecord(source string) string { return countdownPrefix + strings.ToLower(source) }

// binning says which deleted files a replica keeps. The zero value keeps none.
type binning struct {
	lasts     time.Duration
	countdown model.Countdown
	now       time.Time
}

func (r reading) binning(replica receive.Replica, keep plan.Keep) binning {
	return binning{min(keep.Reach(), model.DeletedFilesLast), r.stored[countdownRecord(replica.Source)].Countdown, r.clock.Now}
}

func (b binning) hasExpired(bin receive.Bin) bool {
	return b.lasts == 0 || !bin.End().After(b.countdown.Horizon(b.lasts))
}

// batchOf returns the batch that must be saved before a snapshot is deleted. later has the snapshots that follow it.
func (b binning) batchOf(last Entry, later []Item) (_ receive.Batch, isNeeded bool) {
	i := slices.IndexFunc(later, func(next Item) bool { return next.IsUnmodified() })
	if i < 0 || !last.IsUnmodified() || later[i].Origin == last.Origin {
		return receive.Batch{}, false
	}
	next := later[i].Received
	arrived := slices.MinFunc([]time.Time{next.Received, b.now}, time.Time.Compare) // commit times stay ahead after a wrong clock
	day := arrived.UTC().Truncate(24 * time.Hour)
	return receive.Batch{Last: last.Received, Next: next, Name: model.BatchName(last.Snapshot), Day: day}, !b.hasExpired(receive.Bin{Day: day})
}

// intoBin chooses the bin of a batch. If there are too many, that is the next later one, or the newest, which then lasts longer.
func intoBin(batch receive.Batch, bins []receive.Bin) receive.Batch {
	for _, bin := range bins {
		if bin.Day.Equal(batch.Day) {
			batch.Into = bin
		}
	}
	if !batch.Into.UUID.IsZero() || len(bins) < maxBins {
		return batch
	}
	batch.Into = bins[len(bins)-1]
	if i := slices.IndexFunc(bins, func(bin receive.Bin) bool { return bin.Day.After(batch.Day) }); i >= 0 {
		batch.Into = bins[i]
		batch.Day = bins[i].Day
	}
	return batch
}

// saveDeleted saves the batch of a snapshot that a plan dooms, if it needs one.
func (p *Pool) saveDeleted(ctx context.Context, plan Plan, e Entry) error {
	position := slices.IndexFunc(plan.Items, func(item Item) bool { return item.Local == e.Local })
	batch, isNeeded := plan.binning.batchOf(e, plan.Items[position+1:])
	if !isNeeded {
		return nil
	}
	defer p.catalog.InUse.Acquire(batch.Next.UUID)()
	bins, err := p.disk.Bins(ctx, *plan.replica)
	if err == nil {
		err = p.disk.SaveDeleted(ctx, *plan.replica, intoBin(batch, bins))
	}
	if err != nil {
		return fmt.Errorf("keep its deleted files: %w", err)
	}
	return nil
}

// DeleteBins deletes the bins of a replica that selected accepts, except those that are being read or mounted. It returns
// the deleted ones beside any error.
func (p *Pool) DeleteBins(ctx context.Context, replica receive.Replica, selected func(receive.Bin) bool) (deleted []receive.Bin, _ error) {
	bins, err := p.disk.Bins(ctx, replica)
	if err != nil || !slices.ContainsFunc(bins, selected) {
		return nil, err
	}
	mounted, err := p.disk.MountedSubvolumes()
	if err != nil {
		return nil, err
	}
	for _, bin := range bins {
		if !selected(bin) || mounted[bin.ID] {
			continue
		}
		done, isFree := p.catalog.InUse.Reserve(bin.UUID)
		if !isFree {
			continue
		}
		err := p.disk.DeleteBin(ctx, replica, bin)
		done()
		if err != nil {
			return deleted, fmt.Errorf("remove the deleted files of %s: %w", replica.Share, err)
		}
		deleted = append(deleted, bin)
	}
	return deleted, nil
}

func (p *Pool) expireBins(ctx context.Context, replica receive.Replica, keep plan.Keep) error {
	r, err := p.read()
	if err != nil {
		return err
	}
	_, err = p.DeleteBins(ctx, replica, r.binning(replica, keep).hasExpired)
	return err
}

// CountDays advances the Countdown of a source, and then deletes the expired bins of all its replicas. current returns the
// arguments of model.Countdown.Advance. It does no I/O between the steps of the Countdown.
func (p *Pool) CountDays(ctx context.Context, source string, current func() (asOf time.Time, interval time.Duration)) error {
	r, err := p.read()
	if err != nil {
		return err
	}
	countdown := r.stored[countdownRecord(source)].Countdown
	if !countdown.IsDue(r.clock.Now) {
		return nil
	}
	asOf, interval := current()
	countdown, hasChanged := countdown.Advance(asOf, r.clock.Now, interval)
	if !hasChanged {
		return nil
	}
	if err := p.changeRecord(countdownRecord(source), false, func(r *record) { r.Countdown = countdown }); err != nil {
		return fmt.Errorf("count the days of deleted files: %w", err)
	}
	replicas, err := p.disk.Replicas.Replicas(ctx)
	for _, replica := range replicas {
		if replica.Source == source {
			_, failure := p.DeleteBins(ctx, replica, binning{lasts: model.DeletedFilesLast, countdown: countdown}.hasExpired)
			err = errors.Join(err, failure)
		}
	}
	return err
}
