package loss

import (
	"slices"
	"time"

	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
)

// SharesBehind returns a task for each share that may have files of a replica without a backup of its own. Those files had moved
// out of the replica's share by a given time. tasks are all those of its source.
func SharesBehind(tasks []inventory.Task, replica inventory.ReplicaKey, movedBy time.Time) (behind []inventory.Task) {
	isSettled := map[inventory.ShareID]bool{}
	for _, t := range tasks {
		isWhole := t.Kind == lifecycle.Replicate && !t.Settings.IgnoresFiles()
		hasFiles := isWhole && !t.Base.IsZero() && !t.Behind && !t.AsOf.Before(movedBy)
		if t.Kind.OfShare() && !t.IsGivenUp() && (hasFiles || t.Key == replica) {
			isSettled[t.Share] = true
		}
	}
	for _, t := range tasks {
		isListed := slices.ContainsFunc(behind, func(other inventory.Task) bool { return other.Share == t.Share })
		if t.Kind.OfShare() && !t.IsGivenUp() && !t.IsGone() && !isSettled[t.Share] && !isListed {
			behind = append(behind, t)
		}
	}
	return behind
}
