package inventory

import (
	"context"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/pools"
	"btrmesh/state"
)

// delivery is the progress of one task of a share, in transactions of its pool.
type delivery struct {
	sent      uint64 // of the snapshot that the place has; zero if there is none or it is unknown
	hasFailed bool
	attempted uint64 // of the newest snapshot when the failures began
}

// behind reports for each delivery of a share whether its place lacks a change that a run has failed to copy. changed is the
// transaction of the share's last change. A place without a failure needs only the first such change, and has its schedule for
// later ones. Otherwise one broken place would put a busy share at risk between all runs to the others.
func behind(deliveries []delivery, changed uint64) []bool {
	var refused uint64
	for _, d := range deliveries {
		if d.hasFailed && d.sent < changed {
			refused = max(refused, d.sent+1, d.attempted)
		}
	}
	result := make([]bool, len(deliveries))
	for i, d := range deliveries {
		result[i] = d.sent < changed && (d.hasFailed || d.sent < refused)
	}
	return result
}

// hasFailed reports whether the last run of t that came to an end has failed. A disk that has left on purpose is no failure,
// but it takes an earlier one with it.
func (svc *Service) hasFailed(t state.Task) bool {
	return (t.Enabled && t.Failures > 0 && !svc.IsAway(t)) || !svc.faultOf(t).IsZero()
}

// markBehind sets Behind in the entries of the tasks of a pool. resolved has their shares, by the index in tasks and report.Tasks.
// It reads nothing unless a task has failed.
func (svc *Service) markBehind(ctx context.Context, pool *pools.Pool, tasks []state.Task, resolved map[int]btrfs.Share, report *Report) {
	byShare := map[btrfs.UUID][]int{}
	for i, share := range resolved {
		byShare[share.UUID] = append(byShare[share.UUID], i)
	}
	for _, indexes := range byShare {
		if !slices.ContainsFunc(indexes, func(i int) bool { return svc.hasFailed(tasks[i]) }) {
			continue
		}
		own := make([]state.Task, len(indexes))
		for n, i := range indexes {
			own[n] = tasks[i]
		}
		lacks, err := svc.findBehind(ctx, pool, resolved[indexes[0]], own)
		if err != nil {
			svc.Log.Debug("share not compared with its copies", "task", own[0].Name, "err", err)
		}
		for n, i := range indexes {
			report.Tasks[i].Behind = err != nil || lacks[n] // unknown is never safe
		}
	}
}

// findBehind applies behind to the tasks of a share.
func (svc *Service) findBehind(ctx context.Context, pool *pools.Pool, share btrfs.Share, tasks []state.Task) ([]bool, error) {
	changed, err := pool.Generation(ctx, share)
	if err != nil {
		return nil, err
	}
	snapshots, err := pool.Snapshots.Snapshots(ctx)
	if err != nil {
		return nil, err
	}
	deliveries := make([]delivery, len(tasks))
	for i, t := range tasks {
		deliveries[i] = delivery{hasFailed: svc.hasFailed(t), attempted: newestUntil(snapshots, share, t.FailingSince)}
		if base := slices.IndexFunc(snapshots, func(s btrfs.Snapshot) bool { return s.Origin == t.Base }); base >= 0 {
			deliveries[i].sent = snapshots[base].OTransID
		}
	}
	return behind(deliveries, changed), nil
}

// newestUntil returns the transaction of the last snapshot that a share had at a time, or zero.
func newestUntil(snapshots []btrfs.Snapshot, share btrfs.Share, limit time.Time) (transID uint64) {
	for _, s := range snapshots {
		if s.ShareUUID == share.UUID && !s.Time.After(limit) {
			transID = max(transID, s.OTransID)
		}
	}
	return transID
}
