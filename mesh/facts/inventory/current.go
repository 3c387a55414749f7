package inventory

import (
	"time"

	"btrmesh/certs"
	"btrmesh/state/task"
)

// AllCurrent returns the time up to which a local pool has the changes of all shares that a source sends to it, and the longest
// interval of their runs. The time is zero if one of them has no copy there, or if the source has reported none.
func (svc *Service) AllCurrent(source certs.ID, pool string) (asOf time.Time, interval time.Duration) {
	copies := svc.ReportOf(svc.Me).Copies // each run of a first copy asks, so this builds no Inventory
	held := make(map[Route]time.Time, len(copies))
	for i := range copies {
		held[copies[i].Route()] = copies[i].AsOf
	}
	isFirst := true
	for _, t := range svc.ReportOf(source).Tasks {
		mayGetFiles := (t.Phase == task.Active || t.Phase == task.Disabled) && !t.IsGivenUp() && !t.IsGone() && !t.HasMoved()
		if t.Target != svc.Me || t.TargetPool != pool || !mayGetFiles {
			continue
		}
		if at := held[t.Route()]; isFirst || at.Before(asOf) {
			asOf = at
		}
		isFirst = false
		interval = max(interval, time.Duration(t.Settings.EverySeconds)*time.Second)
	}
	return asOf, interval
}
