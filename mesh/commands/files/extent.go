package files

import (
	"btrmesh/btrfs"
	"btrmesh/files/browse"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/state/task"
)

// asTargetOf adds what is known about a location that a task writes. One that is out of reach for good stays empty.
func asTargetOf(writer inventory.Task, location browse.Location, extent browse.Extent) browse.Location {
	switch {
	case writer.Phase == task.Archived:
		location.Excuse = browse.Retired
	case writer.Settings.MayBeAway():
		location.Excuse = browse.Away
	}
	if !location.Extent.Empty {
		location.Extent = extent
	}
	return location
}

// extentOfCopy returns what the last report of a copy says.
func extentOfCopy(reported inventory.Copy) browse.Extent {
	if reported.Snapshot.IsZero() {
		return browse.Extent{}
	}
	return browse.Extent{Newest: []btrfs.UUID{reported.Snapshot}, TakenAt: reported.TakenAt}
}

// extentOfTarget returns what the target of t may have. Only t writes there, so a report matters only until
// the target has acknowledged a run.
func extentOfTarget(t state.Task, reported inventory.Copy, isReported bool) browse.Extent {
	if !t.Base.IsZero() {
		extent := browse.Extent{Newest: []btrfs.UUID{t.Base}, Pending: t.Begun}
		if reported.Snapshot == t.Base && (t.Begun.IsZero() || t.Begun == t.Base) {
			extent.TakenAt = reported.TakenAt
		}
		return extent
	}
	extent := browse.Extent{Newest: extentOfCopy(reported).Newest, Pending: t.Begun}
	mayBeInherited := t.Recovering || shares.Lineage(t) != t.ShareUUID || t.Unconfirmed
	extent.Empty = !isReported && !mayBeInherited && t.Begun.IsZero() && t.LastCommitted == ""
	return extent
}

// extentOfSource returns what the pool of a share may have. That is known only if its tasks were sending every snapshot.
func extentOfSource(tasks []state.Task) browse.Extent {
	var extent browse.Extent
	for _, t := range tasks {
		if !t.Enabled {
			continue
		}
		hasUnsent := t.LocalOnly || t.Base.IsZero() || t.Failures > 0 || t.Busy != "" || t.Window != ""
		if hasUnsent {
			return browse.Extent{}
		}
		extent.Newest = append(extent.Newest, t.Base)
		if !t.Begun.IsZero() {
			extent.Newest = append(extent.Newest, t.Begun)
		}
	}
	return extent
}

// asLastSeen adds the last report of a replica to its location, which is an unavailable local pool.
func (c *shareIndex) asLastSeen(location browse.Location, ref replicaRef) browse.Location {
	for _, reported := range c.Inventory.ReportOf(c.Me).Copies {
		if id := reported.ID; id.Source == ref.Source && id.Pool == ref.Disk && string(id.Key) == ref.Share {
			writer, _ := c.current().Writer(reported.Route())
			return asTargetOf(writer, location, extentOfCopy(reported))
		}
	}
	return location
}
