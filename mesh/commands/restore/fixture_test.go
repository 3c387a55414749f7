package restore

import (
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/replication/places"
)

func hour(n int) time.Time { return time.Date(2027, 1, 1, n, 0, 0, 0, time.UTC) }

// nameAt returns the name of the snapshot of an hour, or "" for 0.
func nameAt(n int) string {
	if n == 0 {
		return ""
	}
	return hour(n).Format(SnapshotLayout)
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
func alarmIn(place byte, pinned, raised int, hours ...int) Bound {
	return Bound{
		Snapshot: nameAt(pinned), Lost: 100, Until: hour(raised).Add(model.GuardPinDuration),
		Copy: inventory.Copy{ID: inventory.ReplicaID{Holder: certs.ID{place}}}, History: hourly(hours...),
	}
}

// finderOf returns a finder with one replica of photos for each history, each on its own holder.
func finderOf(histories ...[]model.Snapshot) *Finder {
	f := &Finder{Reported: func() *inventory.Inventory { return inventory.Of() }, nameOfPeer: certs.ID.Short}
	for i, history := range histories {
		id := inventory.ReplicaID{Holder: certs.ID{byte(i + 1)}, Key: "photos"}
		at := f.Add(places.Replica{Copy: inventory.Copy{ID: id, Share: history[len(history)-1].Share}}, nil)
		at.loaded = true
		for _, s := range history {
			at.Snapshots = append(at.Snapshots, places.Snapshot{Snapshot: s})
		}
	}
	return f
}
