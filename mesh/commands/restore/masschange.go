package restore

import (
	"slices"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/inventory"
)

// massChangeBefore names the first snapshot that precedes both an unacknowledged mass change and s, or returns "".
func (f *Finder) massChangeBefore(s model.Snapshot) string {
	history := f.HistoryOf(s.Share, f.TasksOf(s))
	return firstPinned(history, f.massChangesBefore(s, history))
}

// firstPinned names the earliest snapshot of some alarms, or returns "".
func firstPinned(history []model.Snapshot, alarms []Bound) (first string) {
	for _, alarm := range alarms {
		if first == "" || isEarlierIn(history, alarm.Snapshot, first) {
			first = alarm.Snapshot
		}
	}
	return first
}

// massChangesBefore returns the tightest bounds of the unacknowledged mass changes whose results s may have.
func (f *Finder) massChangesBefore(s model.Snapshot, history []model.Snapshot) []Bound {
	tasks := f.TasksOf(s)
	var bounds []Bound
	add := func(alarms []model.Alarm, in inventory.Copy, there []model.Snapshot) {
		for _, alarm := range seq.Filter(alarms, func(a model.Alarm) bool { return a.Kind == model.MassChange }) {
			bounds = append(bounds, Bound{Alarm: alarm, Copy: in, History: there})
		}
	}
	listed := map[inventory.ReplicaID]bool{}
	for _, at := range f.Shelves {
		if at.HasShare(s.Share) || slices.ContainsFunc(tasks, at.IsWrittenBy) {
			listed[at.Copy.ID] = true
			add(at.Copy.Alarms, at.Copy, f.Records(at))
		}
	}
	for _, c := range f.Reported().CopiesOf(s.Share) {
		if !listed[c.ID] { // its holder was not asked, or is offline
			add(c.Alarms, c, nil)
		}
	}
	unreported := slices.DeleteFunc(model.Alarms(history), func(a model.Alarm) bool {
		return slices.ContainsFunc(bounds, func(b Bound) bool { return b.Snapshot == a.Snapshot })
	})
	add(unreported, inventory.Copy{}, history)
	wasRolledBack := slices.ContainsFunc(history, func(later model.Snapshot) bool { return later.Declines(s) })
	followsRollback := len(s.Provenance.Forks) > 0 || !s.Provenance.Rollback.To.IsZero()
	return seq.Filter(Tightest(bounds), func(alarm Bound) bool {
		isOver := alarm.Reversed && !wasRolledBack && followsRollback
		return !isOver && isEarlierIn(history, alarm.Snapshot, s.Name)
	})
}

// isEarlierIn reports whether the snapshot called a precedes that called b. If the history lacks one, their times decide.
func isEarlierIn(history []model.Snapshot, a, b string) bool {
	i := slices.IndexFunc(history, func(s model.Snapshot) bool { return s.Name == a })
	j := slices.IndexFunc(history, func(s model.Snapshot) bool { return s.Name == b })
	if i >= 0 && j >= 0 {
		return i < j
	}
	first, err := time.Parse(SnapshotLayout, a)
	if err != nil {
		return false
	}
	second, err := time.Parse(SnapshotLayout, b)
	return err == nil && first.Before(second)
}
