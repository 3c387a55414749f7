package verify

import (
	"slices"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/digest"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/problem"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
)

func TestQuick_OnlyNewestSnapshotMustBeIntact(t *testing.T) {
	var r inventory.Replica
	r.Address, r.Snapshots = "photos@nas-a", []receive.Received{{Dir: "old", Problem: "writable"}, {Dir: "new"}}
	r.Entries = []catalog.Entry{{}, {Condition: model.Intact}}
	if got, err := Quick(r, inventory.Task{}); err != nil || got.Unmodified != 1 || len(got.Modified) != 1 {
		t.Errorf("with a modified old snapshot: %+v, %v", got, err)
	}
	slices.Reverse(r.Snapshots)
	if _, err := Quick(r, inventory.Task{}); err == nil || problem.AsError(err).Code != problem.CodeReplicaDamaged {
		t.Errorf("with a modified newest snapshot: %v", err)
	}
}

func TestRecord_BlamesTheDamagedSide(t *testing.T) {
	store, err := state.OpenMemory()
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close() //nolint:errcheck // in memory
	svc := New(Deps{Store: store, Now: time.Now})
	r := inventory.Replica{ID: inventory.ReplicaID{Source: certs.ID{1}, Pool: btrfs.UUID{1}}}
	r.Share, r.Snapshots = "photos", make([]receive.Received, 1)
	r.Snapshots[0].ShareUUID = btrfs.UUID{2}

	onTarget, onSource := digest.Difference{What: digest.DamagedHere}, digest.Difference{What: digest.DamagedThere}
	for _, c := range []struct {
		found           []digest.Difference
		replica, source bool
	}{
		{[]digest.Difference{onTarget}, true, false},
		{[]digest.Difference{onSource}, false, true},
		{[]digest.Difference{onTarget, onSource}, true, true},
		{nil, false, false},
	} {
		if err := svc.record(r, c.found, false); err != nil {
			t.Fatal(err)
		}
		got, err := state.Read(store, (*state.Tx).Replicas)
		if err != nil || len(got) != 1 || got[0].Damaged != c.replica || got[0].DamagedSource.IsZero() == c.source {
			t.Errorf("after %v the records are %+v, %v", c.found, got, err)
		}
	}
}
