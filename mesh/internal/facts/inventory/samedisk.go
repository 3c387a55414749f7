package inventory

import (
	"fmt"
	"slices"

	"btrmesh/state"
)

// DiskRelation says whether a task copies to another file system on the only disk of its share, such as a second partition.
type DiskRelation string

// The values of DiskRelation.
const (
	OtherDisk    DiskRelation = ""
	SameDisk     DiskRelation = "same"     // the copy does not count
	AcceptedDisk DiskRelation = "accepted" // the owner has dismissed the warning
)

// CodeSameDisk is the code of the warning about SameDisk.
const CodeSameDisk = "place.same_disk"

// SameDiskDismissal returns the record with which the owner lets the copies of t count.
func SameDiskDismissal(t Task) state.Alert {
	return state.Alert{Code: CodeSameDisk, Subject: t.PoolName + ":" + t.TargetPool, Text: t.Pool.String()}
}

// relateDisks sets Task.Disk. All tasks between two pools have the same answer.
func (svc *Service) relateDisks(tasks []Task) error {
	me, err := state.Read(svc.Store, (*state.Tx).Appliance)
	if err != nil {
		return fmt.Errorf("read appliance: %w", err)
	}
	answers := map[state.Alert]DiskRelation{}
	for i, t := range tasks {
		if t.Target != svc.Me {
			continue
		}
		route := SameDiskDismissal(t)
		if _, isKnown := answers[route]; !isKnown {
			answers[route] = svc.diskRelation(t, me)
		}
		tasks[i].Disk = answers[route]
	}
	return nil
}

func (svc *Service) diskRelation(t Task, me state.Appliance) DiskRelation {
	place, _ := svc.Pools.Place(t.TargetPool)
	disk := place.Disk()
	switch {
	case place.UUID == t.Pool, place.StoredOn == t.Pool: // a copy in the same file system never counts
		return OtherDisk
	case disk == "", disk != svc.Pools.Of(t.Pool, t.PoolName).Disk():
		return OtherDisk
	case slices.Contains(me.Dismissed, SameDiskDismissal(t)):
		return AcceptedDisk
	}
	return SameDisk
}
