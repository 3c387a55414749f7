package inventory

import (
	"fmt"
	"slices"

	"btrmesh/internal/machine/blockdev"
	"btrmesh/internal/machine/mounts"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/warncode"
	"btrmesh/state"
)

// DiskRelation says whether a task copies to another file system on the disk of its share: a second partition of the pool's
// only disk, or an image file in the pool.
type DiskRelation string

// The values of DiskRelation.
const (
	OtherDisk    DiskRelation = ""
	SameDisk     DiskRelation = "same"     // the copy does not count
	AcceptedDisk DiskRelation = "accepted" // the owner has dismissed the warning
)

// SameDiskDismissal returns the record with which the owner lets the copies of t count.
func SameDiskDismissal(t Task) state.Alert {
	return state.Alert{Code: warncode.PlaceSameDisk, Subject: t.PoolName + ":" + t.TargetPool, Text: t.Pool.String()}
}

// IsOnDiskOf reports whether the failure of one disk would take both c and the share of t.
func (inv *Inventory) IsOnDiskOf(c Copy, t Task) bool {
	if c.ID.Holder != t.Share.Appliance {
		return false
	}
	writer, _ := inv.Writer(c.Route())
	isVaultInPool := !c.StoredOn.IsZero() && c.StoredOn == t.Pool
	return isVaultInPool || (writer.Disk == SameDisk && writer.Pool == t.Pool)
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
			if answers[route], err = svc.diskRelation(t, me); err != nil {
				return fmt.Errorf("find the disk of %s: %w", t.TargetPool, err)
			}
		}
		tasks[i].Disk = answers[route]
	}
	return nil
}

func (svc *Service) diskRelation(t Task, me state.Appliance) (DiskRelation, error) {
	place, _ := svc.Pools.Place(t.TargetPool)
	if place.UUID == t.Pool || place.StoredOn == t.Pool { // a copy in the same file system never counts
		return OtherDisk, nil
	}
	isShared, err := failsWith(place.Disk(), svc.Pools.Of(t.Pool, t.PoolName))
	if err != nil || !isShared {
		return OtherDisk, err
	}
	if slices.Contains(me.Dismissed, SameDiskDismissal(t)) {
		return AcceptedDisk, nil
	}
	return SameDisk, nil
}

// failsWith reports whether a disk is known to be the only one of a pool, or an image file in it.
func failsWith(disk blockdev.Disk, pool pools.View) (bool, error) {
	if disk == "" || !pool.Usable(false) {
		return false, nil
	}
	if disk == pool.Disk() {
		return true, nil
	}
	image := disk.Image()
	if image == "" {
		return false, nil
	}
	table, err := mounts.Read()
	if err != nil {
		return false, err
	}
	top := table.Locate(image).Top()
	return slices.ContainsFunc(table, func(m mounts.Mount) bool { return m.Path == pool.Path && m.Shows.Top() == top }), nil
}
