package sharecount

import (
	"strings"

	"btrmesh/mesh/core/control"
)

// OfProtection describes an assessed subvolume.
func OfProtection(row control.Protection) Subvolume {
	return Subvolume{row.Appliance + ":" + row.Pool, row.Share, row.PartOf}
}

// OfTask describes the subvolume of a local task.
func OfTask(row control.Task) Subvolume {
	return Subvolume{row.Pool, row.Share, row.PartOf}
}

// OfReplica describes a local replica.
func OfReplica(row control.Replica) Subvolume {
	return Subvolume{row.Source + ":" + row.Pool, row.Share, row.PartOf}
}

// OfSelected describes a subvolume that a policy selects.
func OfSelected(row control.PolicyShare) Subvolume {
	return Subvolume{row.Pool, row.Share, row.PartOf}
}

// OfPlacement describes a new copy.
func OfPlacement(row control.Placement) Subvolume {
	return Subvolume{row.Target, row.Share, row.PartOf}
}

// OfSyncCopy describes a copy of a sync.
func OfSyncCopy(row control.SyncCopy) Subvolume {
	return Subvolume{row.Place, row.Share, row.PartOf}
}

// OfDrained describes a subvolume of a drain.
func OfDrained(row control.DrainedShare) Subvolume {
	return Subvolume{row.Pool, row.Share, row.PartOf}
}

// OfRecovered describes a subvolume of a recovery.
func OfRecovered(row control.RecoveredShare) Subvolume {
	return Subvolume{row.Pool, row.Share, row.PartOf}
}

// OfRun describes the subvolume or replica that a run has sent.
func OfRun(row control.Run) Subvolume {
	source, name := CutSource(row.Share)
	return Subvolume{source, name, row.PartOf}
}

// OfUse describes a use of a pool. The Pool of the result is the source of a replica, and otherwise empty.
func OfUse(pool string, row control.SpaceUse) Subvolume {
	s := Subvolume{Name: strings.TrimPrefix(row.Name, pool+":"), PartOf: row.PartOf}
	if row.Kind == control.UseReplica || row.Kind == control.UseUnfinished {
		s.Pool, s.Name = CutSource(s.Name)
	}
	return s
}

// CutSource splits a name of the form SHARE or SHARE@SOURCE.
func CutSource(name string) (source, share string) {
	if at := strings.LastIndex(name, "@"); at > 0 {
		return name[at+1:], name[:at]
	}
	return "", name
}
