package restore

import (
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/support/seq"
	"btrmesh/mesh/internal/facts/inventory"
)

// tip is the last snapshot of one subvolume in one place.
type tip struct {
	model.Position
	name, place string // an older release reports no name
	intact      bool
	settled     bool // the owner has acknowledged that a restore left it out, or it has no work of its own
}

// tips holds the tips of one share in all places.
type tips struct {
	list    []tip
	commits model.Commits
}

// otherTips names the snapshots that may have work which a restore of s lacks.
func (f *Finder) otherTips(s model.Snapshot) []Notice {
	all := f.tipsOf(s)
	var notices []Notice
	for _, t := range all.list {
		notice := Notice{Snapshot: t.name, Appliance: t.place}
		switch order := all.commits.Compare(s.Position(), t.Position); {
		case order == model.Older && t.intact:
			notice.Kind = NewerElsewhere
		case order == model.Diverged && all.isOpen(t):
			notice.Kind = DivergedElsewhere
		case order == model.Unordered && all.isOpen(t):
			notice.Kind = UnorderedElsewhere
		default:
			continue
		}
		notices = append(notices, notice)
	}
	return notices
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
			hasAlarm := slices.ContainsFunc(at.Copy.Alarms, func(a model.Alarm) bool { return a.Kind == model.AbandonedBranch })
			all.add(placeOf(at.Copy), seq.Filter(f.Records(at), isOfShare), !hasAlarm)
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
		})
	}
}
