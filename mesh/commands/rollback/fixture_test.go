package rollback

import (
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/facts/inventory"
)

func hour(n int) time.Time { return time.Date(2027, 1, 1, n, 0, 0, 0, time.UTC) }

// nameAt returns the name of the snapshot of an hour, or "" for 0.
func nameAt(n int) string {
	if n == 0 {
		return ""
	}
	return hour(n).Format(restore.SnapshotLayout)
}

// hourly returns intact snapshots of one subvolume. The hour of each is also its sequence.
func hourly(hours ...int) (history []model.Snapshot) {
	for _, n := range hours {
		history = append(history, model.Snapshot{
			Origin: btrfs.UUID{1, byte(n)}, Share: btrfs.UUID{1}, Name: nameAt(n), Taken: hour(n), Condition: model.Intact,
			Provenance: model.Provenance{Version: 1, Sequence: uint64(n)},
		})
	}
	return history
}

// alarmIn returns an alarm about 100 files in a place that has the snapshots of some hours.
func alarmIn(place byte, pinned, raised int, hours ...int) restore.Bound {
	return restore.Bound{
		Snapshot: nameAt(pinned), Lost: 100, Until: hour(raised).Add(model.GuardPinDuration),
		Copy: inventory.Copy{ID: inventory.ReplicaID{Holder: certs.ID{place}}}, History: hourly(hours...),
	}
}

type bounds = []restore.Bound
