package inventory

import (
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
)

// One answer about a routine covers a share with its parts, in all places of the appliance that got it. The record of a local
// share has the answer. For the share of another appliance, its replicas have it.

// RoutineOfShare returns the routine of a local subvolume, according to the last report.
func (svc *Service) RoutineOfShare(subvolume btrfs.UUID) (routine model.Routine) {
	tasks := svc.ReportOf(svc.Me).Tasks
	i := slices.IndexFunc(tasks, func(t Task) bool { return t.Share.Subvolume == subvolume && t.Kind.OfShare() })
	if i < 0 {
		return 0
	}
	for _, t := range tasks {
		if t.Routine > routine && t.Pool == tasks[i].Pool && isOrEncloses(t.ShareName, tasks[i].ShareName) {
			routine = t.Routine
		}
	}
	return routine
}

// RoutineOf returns the routine by which this appliance judges a replica, according to the last report. The replica is local, or
// was sent from here.
func (svc *Service) RoutineOf(id ReplicaID) (routine model.Routine) {
	own := svc.ReportOf(svc.Me)
	for _, t := range own.Tasks {
		if id.Source == svc.Me && t.Key == id.Key && t.Target == id.Holder && t.Kind.OfShare() {
			routine = max(routine, svc.RoutineOfShare(t.Share.Subvolume))
		}
	}
	for _, c := range own.Copies {
		if c.Routine > routine && c.ID.Source == id.Source && isOrEncloses(string(c.ID.Key), string(id.Key)) {
			routine = c.Routine
		}
	}
	return routine
}

func isOrEncloses(outer, name string) bool {
	return outer == name || slices.Contains(nesting.Parents(name), outer)
}
