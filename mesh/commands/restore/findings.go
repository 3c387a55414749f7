package restore

import (
	"path"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/facts/inventory"
)

// findings returns what speaks against restoring one subvolume of a choice from a copy.
func (o *Order) findings(c Choice, part nesting.Part, from StoredCopy) []finding.Notice {
	var notices []finding.Notice
	if newest, isAttacked := c.attacked[part.Path]; isAttacked {
		notices = append(notices, finding.Of(finding.AttackPassedOver{Readable: part.Snapshot.Name, Newest: newest.Name}))
	}
	if !c.isDeliberate(part.Path) {
		restored := part.Snapshot
		restored.Provenance.Ignored = from.Provenance.Ignored
		notices = o.Finder.otherTips(restored)
	}
	// The parts of a handover end with their own last snapshots.
	isHandedOver := from.Shelf != nil && from.Shelf.Task.HasSentLast()
	if !part.Exact && !isHandedOver {
		notices = append(notices, finding.Of(finding.PartOfOtherTime{Snapshot: part.Snapshot.Name}))
	}
	if part.Snapshot.Provenance.Edited {
		notices = append(notices, finding.Of(finding.Edited{Snapshot: part.Snapshot.Name}))
	}
	if files := part.Snapshot.Provenance.Gaps; !files.IsEmpty() {
		notices = append(notices, finding.Of(finding.Unreadable{Snapshot: part.Snapshot.Name, Files: files}))
	}
	if from.IsFiltered() {
		notices = o.withFilterNotices(notices, part, from)
	}
	if passed := c.passedOver(part); passed != "" {
		notices = append(notices, finding.Of(finding.PassedOver{Snapshot: passed}))
	}
	if part.Path == "." && c.empty != "" {
		notices = append(notices, finding.Of(finding.EmptyPassedOver{Snapshot: c.empty}))
	}
	if before := o.Finder.massChangeBefore(part.Snapshot); before != "" {
		notices = append(notices, finding.Of(finding.AfterMassChange{Snapshot: before}))
	}
	if part.Path == "." && o.Replica != nil {
		notices = append(notices, modifications(c, *o.Replica)...)
	}
	notices = append(notices, o.reportedDefects(part.Snapshot, from)...)
	for _, gap := range o.gapsHidingNewer(c, part, from) {
		notices = append(notices, finding.Of(finding.NewerMayExist{Appliance: gap.Appliance, Pool: gap.Pool, Problem: gap.Reason}))
	}
	if part.Path == "." {
		notices = append(notices, o.closerElsewhere(c.Root)...)
	}
	if o.Purpose != ForTest {
		notices = append(notices, o.CreateNotices(path.Join(o.As, part.Path))...)
	}
	for i := range notices {
		notices[i].Part = PartName(part.Path)
	}
	return notices
}

// closerElsewhere names the absent places that may have a better snapshot than chosen for the time of the order.
func (o *Order) closerElsewhere(chosen model.Snapshot) (notices []finding.Notice) {
	if o.Task == nil || o.Snapshot.Before.IsZero() {
		return nil
	}
	tasks := o.Finder.TasksOf(chosen)
	for _, gap := range o.gapsHidingCloser(o.Finder.HistoryOf(chosen.Share, tasks), chosen, tasks) {
		notices = append(notices, finding.Of(finding.CloserMayExist{Appliance: gap.Appliance, Pool: gap.Pool, Snapshot: chosen.Name}))
	}
	return notices
}

// modifications reports that the chosen snapshot of a replica, or a newer one, has changed since it was received.
func modifications(c Choice, r inventory.Replica) []finding.Notice {
	if c.modified != nil {
		return []finding.Notice{{Finding: finding.Modified{Problem: c.modified.Problem}}}
	}
	if newest := r.Newest(); !c.Named && newest.Problem != "" && newest.Dir != c.Root.Name {
		return []finding.Notice{{Finding: finding.PassedOver{Snapshot: newest.Dir, IsModified: true}}}
	}
	return nil
}

// reportedDefects lists what the reports of the mesh say against a subvolume that is made from a replica.
func (o *Order) reportedDefects(s model.Snapshot, from StoredCopy) []finding.Notice {
	if from.Shelf == nil {
		return nil
	}
	var notices []finding.Notice
	writer := from.Shelf.Task
	if len(writer.Omits) > 0 && !s.Provenance.ListsParts {
		notices = append(notices, finding.Of(finding.Omitted{Parts: writer.Omits}))
	}
	for _, c := range o.Finder.Reported().CopiesOf(s.Share) {
		isOwnPromotion := c.ID.Holder == o.Me && c.ID.Pool == o.Pool.UUID
		if c.State == inventory.Promoted && !isOwnPromotion {
			notices = append(notices, finding.Of(finding.PromotedElsewhere{Appliance: o.Peers.NameOf(c.ID.Holder)}))
		}
	}
	return notices
}

// unsearched returns the places that have copies of the share of s, and whose present snapshots are unknown.
func (o *Order) unsearched(s model.Snapshot) []model.Gap {
	f := o.Finder
	gaps := o.gapsOfShare(f, f.TasksOf(s), func(btrfs.UUID) bool { return false })
	for _, c := range f.Reported().CopiesOf(s.Share) {
		holder, _ := f.Reported().Member(c.ID.Holder)
		if _, wasAsked := f.Gaps[holder.ID]; wasAsked {
			gaps = append(gaps, f.GapsAt(holder.ID, c.PoolName)...)
		} else if c.Offline || !holder.Online {
			gaps = append(gaps, model.Gap{Appliance: o.Peers.NameOf(holder.ID), Pool: c.PoolName, Reason: "it is offline"})
		}
	}
	return gaps
}

// gapsHidingNewer returns the places that were not searched, and to which a local task may have sent something
// newer than the copy that a restore of the newest state uses.
func (o *Order) gapsHidingNewer(c Choice, part nesting.Part, from StoredCopy) []model.Gap {
	// The pool that takes the snapshots always keeps the newest, so nothing elsewhere is newer.
	isNewestTaken := from.Shelf == nil && from.Origin == from.Local && c.passed == ""
	tasks := o.Finder.TasksOf(from.Snapshot)
	if c.isDeliberate(part.Path) || isNewestTaken || len(tasks) == 0 {
		return nil
	}
	history := o.Finder.HistoryOf(from.Share, tasks)
	return o.gapsOfShare(o.Finder, tasks, func(origin btrfs.UUID) bool {
		return slices.ContainsFunc(history, func(s model.Snapshot) bool { return s.Origin == origin })
	})
}
