package guard

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
)

// noticeRestore corrects v if the last step has brought back files that were lost in an earlier mass change. Snapshots do not
// declare a restore of files. The alarm of that change counts as undone once all its files are back, and overwriting files with
// their pinned versions raises none.
func (c comparison) noticeRestore(ctx context.Context, v verdict) (verdict, error) {
	isLarge := c.step.Added+c.step.Modified >= model.MinLostFiles
	if !isLarge || model.IsVault(c.pool.Name) || declaresReturn(c.snap, c.earlier) {
		return v, nil
	}
	previous := c.earlier[len(c.earlier)-1]
	alarm := slices.IndexFunc(v.pins, newPin.isAlarm)
	mayHaveReturned := func(earlier newPin) bool {
		isOpen := earlier.Alarm && !earlier.Returned
		isComparable := c.entry(earlier.Snapshot).Share == c.snap.Share && earlier.Snapshot != previous.Local
		return isComparable && !earlier.Routine && (isOpen || (alarm >= 0 && c.step.Modified >= model.MinLostFiles))
	}
	var overwritten int64 // with the versions of one pinned snapshot
	for _, earlier := range c.pinsWhere(mayHaveReturned) {
		request := c.request(earlier.Snapshot)
		now, err := c.pool.CountLosses(ctx, request)
		if err != nil {
			return verdict{}, fmt.Errorf("compare with a pinned snapshot: %w", err)
		}
		if now.Lost == 0 && earlier.Alarm && !isReversed(earlier, c.earlier) {
			earlier.Returned = true
			v.updated = append(v.updated, earlier)
		}
		if alarm < 0 {
			continue
		}
		request.After = previous.Local
		before, err := c.pool.CountLosses(ctx, request)
		if err != nil {
			return verdict{}, fmt.Errorf("compare with a pinned snapshot: %w", err)
		}
		overwritten = max(overwritten, min(before.Lost-now.Lost-c.step.Added, c.step.Modified)) // additions excuse no rewrite
	}
	explainsLoss := overwritten > 0 && !c.rules.Threshold.IsReached(v.pins[alarm].Lost-overwritten, v.pins[alarm].Files)
	if explainsLoss && len(seq.Filter(c.earlier, hasGuardPin)) < maxGuardPins {
		v.pins = withoutAlarm(v.pins)
		v.pins[0].SeenAt = c.snap.Point() // it counts as acknowledged, for the places that cannot tell
	}
	return v, nil
}
