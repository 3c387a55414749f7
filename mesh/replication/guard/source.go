package guard

import (
	"context"
	"fmt"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
)

// ReviewSource examines the new snapshots of a live subvolume and writes the pins that they call for. list returns
// its snapshots, oldest first, once they have their records.
func (svc *Service) ReviewSource(ctx context.Context, pool *pools.Pool, share btrfs.UUID, list func() ([]catalog.Entry, error)) error {
	done, err := svc.turns.Take(ctx, share)
	if err != nil {
		return err
	}
	defer done()
	history, err := list()
	if err != nil {
		return err
	}
	err = svc.reviewHistory(ctx, pool, seq.Filter(history, catalog.Entry.IsUnmodified))
	if ctx.Err() == nil {
		svc.mu.Lock()
		defer svc.mu.Unlock()
		svc.sourceErrs[share] = err
	}
	return err
}

// SourceFailure returns the error of the last review of a live subvolume.
func (svc *Service) SourceFailure(share btrfs.UUID) error {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	return svc.sourceErrs[share]
}

func (svc *Service) reviewHistory(ctx context.Context, pool *pools.Pool, history []catalog.Entry) error {
	for i := firstUnreviewed(history, svc.started); i < len(history); i++ {
		snap := &history[i]
		review, err := svc.judge(ctx, pool, history[:i], *snap)
		if err != nil {
			return fmt.Errorf("check snapshot %s for a mass change: %w", snap.Name, err)
		}
		snap.Review = &review
		if err := svc.Catalog.In(pool).SetReview(snap.Local, review); err != nil {
			// The pins are in place, and a full pool needs retention to run.
			svc.Log.Warn("change counts not stored", "snapshot", snap.Name, "err", err)
		}
	}
	return nil
}

// firstUnreviewed returns the position at which the review of a history continues. Of the snapshots that an earlier
// release took, the targets have judged all but the backlog.
func firstUnreviewed(history []catalog.Entry, started time.Time) int {
	for i, e := range slices.Backward(history) {
		if e.Review != nil {
			return i + 1
		}
	}
	first := slices.IndexFunc(history, func(e catalog.Entry) bool { return e.IsUnsent() || !e.Taken.Before(started) })
	if first < 0 {
		first = len(history)
	}
	return max(first-1, 0)
}

// isOfRollback reports whether a rollback or failback made snap differ from previous, or took snap in order to replace it.
func isOfRollback(previous, snap model.Snapshot) bool {
	isReplaced := snap.Provenance.Unfinished || slices.ContainsFunc(snap.Pins, model.Pin.SavesState)
	return isReplaced || snap.Provenance.Rollback != previous.Provenance.Rollback
}

// judge counts the changes of snap and pins earlier snapshots as needed.
func (svc *Service) judge(ctx context.Context, pool *pools.Pool, earlier []catalog.Entry, snap catalog.Entry) (model.Review, error) {
	var previous catalog.Entry
	if len(earlier) > 0 {
		previous = earlier[len(earlier)-1]
	}
	if previous.Review == nil {
		all, err := pool.CountChanges(ctx, btrfs.CountRequest{After: snap.Local})
		return model.Review{Files: all.Added, Series: snap.Local}, err
	}
	ignored := svc.filtersOf(snap.Share)
	isRollback := isOfRollback(previous.Snapshot, snap.Snapshot)
	wantsSample := !isRollback && snap.Provenance.Moved() == nil
	changes, err := countStep(ctx, pool, btrfs.LossRequest{Before: previous.Local, After: snap.Local, Ignored: ignored}, wantsSample)
	if err != nil {
		return model.Review{}, err
	}
	review := *previous.Review
	review.Files += changes.Added - changes.Deleted
	c := comparison{Deps: svc.Deps, pool: pool, earlier: earlier, snap: snap, request: func(before btrfs.UUID) btrfs.LossRequest {
		return btrfs.LossRequest{Before: before, After: snap.Local, Moved: snap.Provenance.Moved(), Ignored: ignored}
	}}
	c.step = changes.Changes
	if isRollback {
		return model.Review{Files: review.Files, Series: snap.Local}, c.store(verdict{updated: c.reopened()})
	}
	review.Lost += changes.Lost
	if changes.Lost == 0 || review.Lost < model.MinLostFiles {
		v, err := c.noticeRestore(ctx, verdict{})
		if err != nil {
			return model.Review{}, err
		}
		return review, c.store(v)
	}
	baselines := keptBaselines(earlier, review, snap.Taken)
	baselines[len(baselines)-1].sampled = changes.sampled
	v, err := svc.judgeSource(ctx, c, baselines)
	if err != nil || !v.isMassChange() {
		return review, err
	}
	if v.isAttack {
		if v.pins, err = c.withLastCheck(v.pins); err != nil {
			return model.Review{}, err
		}
	}
	if err := c.store(v); err != nil {
		return model.Review{}, err
	}
	if v.isAttack {
		if err := c.alarmParts(ctx); err != nil {
			return model.Review{}, err
		}
	}
	if _, err := svc.Inventory.Ask(ctx, svc.Inventory.Me); err != nil { // the local places would raise an alarm of their own
		svc.Log.Warn("inventory not updated", "err", err)
	}
	return model.Review{Files: review.Files, Series: snap.Local}, nil
}

// keptBaselines chooses the baselines of a new snapshot among the earlier ones, because a source keeps none for that
// purpose. The last is the previous snapshot. The losses of the others are upper bounds.
func keptBaselines(earlier []catalog.Entry, review model.Review, now time.Time) []baseline {
	var baselines []baseline
	for i, e := range earlier {
		if e.Review == nil || e.Review.Series != review.Series {
			continue
		}
		b := baseline{snapshot: e.Local, files: e.Review.Files, lost: review.Lost - e.Review.Lost}
		if i == len(earlier)-1 {
			return append(baselines, b)
		}
		next := earlier[i+1]
		hasOnlyGrown := next.Review != nil && next.Review.Lost == e.Review.Lost
		isRecent := now.Sub(next.Taken) <= baselineLife
		if isRecent && !hasOnlyGrown && needsBaseline(append(baselines, b), next.Taken) {
			b.since = next.Taken
			baselines = append(baselines, b)
		}
	}
	return baselines
}

// judgeSource completes the rules of c and the losses of the baselines, and returns the verdict.
func (svc *Service) judgeSource(ctx context.Context, c comparison, baselines []baseline) (verdict, error) {
	setting := sourceSetting(svc.Inventory.Current(), svc.Inventory.Me, c.snap.Share)
	for i, b := range baselines {
		isExact := b.since.IsZero() && c.snap.Provenance.Moved() == nil
		if isExact || !b.trips(setting) {
			continue
		}
		exact, err := c.pool.CountLosses(ctx, c.request(b.snapshot))
		if err != nil {
			return verdict{}, err
		}
		baselines[i].lost = exact.Lost
	}
	c.rules = rules{setting, svc.Inventory.RoutineOfShare(c.snap.Share)}
	seen, err := c.sample(ctx, baselines)
	if err != nil {
		return verdict{}, err
	}
	v, err := c.judge(ctx, baselines, seen)
	if err != nil || !v.isMassChange() {
		return verdict{}, err
	}
	svc.Inventory.Expire() // the owner may just have made an exception
	inv, err := svc.Inventory.Refresh(ctx, peers.SurveyTime)
	if err != nil {
		return verdict{}, err
	}
	setting = sourceSetting(inv, svc.Inventory.Me, c.snap.Share)
	c.rules = rules{setting, svc.Inventory.RoutineOfShare(c.snap.Share)}
	if v, err = c.judge(ctx, baselines, seen); err != nil {
		return verdict{}, err
	}
	return c.withoutMovedOnSource(ctx, v), nil
}
