package inventory

import (
	"time"

	"btrmesh/certs"
	"btrmesh/state/task"
)

// AllCurrent returns the time up to which a local pool has the changes of all shares that a source sends to it, and the longest
// interval of their runs. The time is zero if one of them has no copy there, or if the source has reported none.
func (svc *Service) AllCurrent(source certs.ID, pool string) (asOf time.Time, interval time.Duration) {
	inv := svc.Among(func(id certs.ID) bool { return id == source })
	isFirst := true
	for _, t := range inv.TasksOf(source) {
		mayGetFiles := (t.Phase == task.Active || t.Phase == task.Disabled) && !t.IsGivenUp() && !t.IsGone() && !t.HasMoved()
		if t.Target != svc.Me || t.TargetPool != pool || !mayGetFiles {
			continue
		}
		held, _ := inv.Copy(t.Route())
		if isFirst || held.AsOf.Before(asOf) {
			asOf = held.AsOf
		}
		isFirst = false
		interval = max(interval, time.Duration(t.Settings.EverySeconds)*time.Second)
	}
	return asOf, interval
}
