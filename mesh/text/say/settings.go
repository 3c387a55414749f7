package say

import (
	"strings"

	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/setting"
)

// Destination names the target of a task: "nas-b:tank" or "local only".
func Destination(t control.Task) string {
	if t.LocalOnly {
		return "local only"
	}
	return t.Target + ":" + t.TargetPool
}

// Schedule says when a task runs: "every 5m", "daily at 02:00" or `on schedule "0 2 * * 1"`.
func Schedule(t control.TaskSettings) string { return setting.Schedule(t) }

// DailyTime returns the time of day of a task that runs once every day, or "".
func DailyTime(t control.TaskSettings) string { return setting.DailyTime(t) }

// Retention describes the retention policies of a task.
func Retention(t control.TaskSettings, localOnly bool) string {
	if localOnly {
		return t.SourceRetention()
	}
	return t.SourceRetention() + " on the source, " + t.KeepTarget + " on the target"
}

// Pruning says how many snapshots a change of retention deletes.
func Pruning(p control.Pruning) string {
	if !p.MayDelete() {
		return "This deletes no existing snapshot."
	}
	var places []string
	if p.Source > 0 {
		places = append(places, quantity.Count(p.Source, "snapshot")+" on the source")
	}
	if p.IsIncomplete {
		places = append(places, "an unknown number of snapshots on the target, which could not be asked")
	} else if p.Target > 0 {
		places = append(places, quantity.Count(p.Target, "snapshot")+" on the target")
	}
	return "The next run that finds a change deletes " + strings.Join(places, " and ") + ". " + mayDisplaceMore
}

// mayDisplaceMore follows a number of deletions, which is counted among the snapshots that exist before the run.
const mayDisplaceMore = "Its new snapshot may displace more."
