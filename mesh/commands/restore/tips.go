package restore

import (
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/facts/inventory"
)

// tip is the last snapshot of one subvolume in one place.
type tip struct {
	model.Position
	name, place string
	repeats     model.Point // see model.Provenance
	intact      bool
	settled     bool // the owner has acknowledged that a restore left it out, or it has no work of its own
}

// tips holds the tips of one share in all places.
type tips struct {
	list    []tip
	commits model.Commits
}

// otherTips names the snapshots that may have work which a restore of s lacks.
func (f *Finder) otherTips(s model.Snapshot) []finding.Notice {
	all := f.tipsOf(s)
	var notices []finding.Notice
	for _, t := range all.list {
		if order, isLacking := all.lacks(s.Position(), t); isLacking {
			notices = append(notices, finding.Of(finding.WorkElsewhere{Snapshot: t.name, Place: t.place, Order: order}))
		}
	}
	return notices
}

// WorkLackedBy is like the check of a restore for a share that is live already. It returns the names of the snapshots
// that may have work which the share lacks, for each of its replicas. The share has been sent to those that are continued.
func (f *Finder) WorkLackedBy(live model.Position, continued, others []*Shelf) map[*Shelf][]string {
	var all tips
	tipsIn := map[*Shelf][]tip{}
	for i, at := range slices.Concat(continued, others) {
		first := len(all.list)
		all.add("", f.HistoryIn([]*Shelf{at}), len(at.abandoned()) == 0)
		tipsIn[at] = all.list[first:]
		if i < len(continued) {
			all.commits[i] = append(all.commits[i], live)
		}
	}
	lacked := map[*Shelf][]string{}
	for at, list := range tipsIn {
		names := at.abandoned()
		for _, t := range list {
			_, isLacking := all.lacks(live, t)
			if isLacking && !t.addsNothingTo(live) && !slices.Contains(names, t.name) {
				names = append(names, t.name)
			}
		}
		lacked[at] = names
	}
	return lacked
}

// addsNothingTo reports whether t is of a live subvolume, or only repeats one of its ancestors. It raises no alarm then.
func (t tip) addsNothingTo(live model.Position) bool {
	repeated := model.Position{Subvolume: t.repeats.Share, Sequence: t.repeats.Sequence, Exact: true}
	return t.Subvolume == live.Subvolume || model.Compare(live, repeated).Covers()
}

// abandoned returns the names of the snapshots for which the holder has raised the alarm about newer work.
func (s *Shelf) abandoned() (names []string) {
	for _, alarm := range s.Copy.Alarms {
		if alarm.Kind == model.AbandonedBranch {
			names = append(names, alarm.Snapshot)
		}
	}
	return names
}

// lacks reports whether a state may lack work that t has, and returns their order.
func (all *tips) lacks(have model.Position, t tip) (model.Order, bool) {
	order := all.commits.Compare(have, t.Position)
	switch {
	case order.Covers():
		return order, false
	case order == model.Older:
		return order, t.intact
	default:
		return order, all.isOpen(t)
	}
}

// isOpen reports whether t ends its branch, and the owner has not decided about that branch.
func (all *tips) isOpen(t tip) bool {
	return !slices.ContainsFunc(all.list, func(other tip) bool {
		order := all.commits.Compare(other.Position, t.Position)
		isContinued := order == model.Newer && other.intact
		return isContinued || (other.settled && order.Covers())
	})
}

// tipsOf returns the tips of the share of s. A place that this command has not listed counts with its last report.
func (f *Finder) tipsOf(s model.Snapshot) tips {
	tasks := f.TasksOf(s)
	isRelated := func(p model.Position) bool {
		return p.Subvolume == s.Share || model.Compare(p, s.Position()) != model.Unordered
	}
	isOfShare := func(other model.Snapshot) bool { return other.IsOfSameShare(s) || isRelated(other.Position()) }
	var all tips
	for _, history := range splitOwn(f.ownSnapshots(s.Share, tasks)) {
		all.add(f.nameOfPeer(f.me), seq.Filter(history, isOfShare), false)
	}
	// A restored copy with tasks of its own is related too, but its replicas have another key.
	keys := map[inventory.ReplicaKey]bool{}
	for _, at := range f.Shelves {
		if at.HasShare(s.Share) || slices.ContainsFunc(tasks, at.IsWrittenBy) {
			keys[at.Copy.ID.Key] = true
		}
	}
	placeOf := func(c inventory.Copy) string { return f.nameOfPeer(c.ID.Holder) + ":" + c.PoolName }
	listed := map[inventory.Route]bool{}
	for _, at := range f.Shelves {
		if len(at.Snapshots) > 0 && (keys[at.Copy.ID.Key] || at.Lineage == s.Lineage || at.Copy.ShareID == s.ShareID()) {
			listed[at.Copy.Route()] = true
			all.add(placeOf(at.Copy), seq.Filter(f.Records(at), isOfShare), len(at.abandoned()) == 0)
		}
	}
	inv := f.Reported()
	for _, c := range inv.Copies() {
		isCopy := c.Share == s.Share || (keys[c.ID.Key] && isRelated(inv.Position(c)))
		if isCopy && c.State == inventory.Intact && !listed[c.Route()] {
			all.list = append(all.list, tip{Position: inv.Position(c), name: c.SnapshotName, place: placeOf(c), intact: true})
		}
	}
	return all
}

// add adds the history of one place. isSettled means that the owner has acknowledged its abandoned branches.
func (all *tips) add(place string, history []model.Snapshot, isSettled bool) {
	history = model.Merge(history) // moves repaired copies to the places of their originals
	all.commits = append(all.commits, model.Positions(history))
	abandoned := model.AbandonedTips(history)
	hasTip := map[btrfs.UUID]bool{}
	for i, s := range slices.Backward(history) {
		isContinued := hasTip[s.Share] && !slices.Contains(abandoned, i)
		if isContinued || !s.IsUnmodified() || s.Provenance.Unfinished {
			continue
		}
		hasTip[s.Share] = true
		isAcknowledged := isSettled && slices.Contains(abandoned, i)
		hasNoOwnWork := s.Provenance.Repeats != model.Point{} && history[len(history)-1].Supersedes(s)
		all.list = append(all.list, tip{
			Position: s.Position(), name: s.Name, place: place, intact: s.IsIntact(), settled: isAcknowledged || hasNoOwnWork,
			repeats: s.Provenance.Repeats,
		})
	}
}
