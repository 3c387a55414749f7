package catalog

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/state"
)

func (f *fixture) wantConditions(want ...model.Condition) {
	f.t.Helper()
	var got []model.Condition
	for _, e := range f.received() {
		got = append(got, e.Condition)
	}
	if !slices.Equal(got, want) {
		f.t.Errorf("the conditions are %v, want %v", got, want)
	}
}

func TestDamage_IsInheritedUntilAFullRun(t *testing.T) {
	f := newFixture(t)
	f.send("1")
	damaged := f.send("2")
	f.check(f.Mark(f.replica(), damaged, model.Damage{Confirmed: true, Files: []string{"version"}}))
	f.send("3")
	f.wantConditions(model.Intact, model.Damaged, model.Suspect)
	f.send("4")
	f.pruneReplica()
	f.restart()
	f.want(f.received(), "1 4")
	f.wantConditions(model.Intact, model.Suspect)

	f.parent = btrfs.Snapshot{}
	f.send("5")
	f.pruneReplica()
	f.wantConditions(model.Intact)
}

func TestDamage_OfTheSourceEndsWithItsSubvolume(t *testing.T) {
	f := newFixture(t)
	first := f.send("1")
	f.check(f.Mark(f.replica(), first, model.Damage{OnSource: true}))
	f.send("2")
	f.send("3")
	f.pruneReplica()
	if e := f.received()[0]; !e.IsIntact() || !e.Damage.OnSource {
		t.Errorf("the successor has the damage %+v", e.Damage)
	}
	f.rollBack(f.parent.UUID)
	f.send("4")
	if e := f.received()[1]; e.Damage.OnSource {
		t.Errorf("the restored share has the damage %+v", e.Damage)
	}
}

func TestDamage_InTheDatabaseCountsUnlessASnapshotWasExamined(t *testing.T) {
	f := newFixture(t)
	examined := f.send("1")
	f.send("2")
	f.check(f.Mark(f.replica(), examined, model.Damage{}))
	f.check(f.store.Update(func(tx *state.Tx) error {
		return tx.PutReplica(state.Replica{Source: sourceID, Pool: f.fake.UUID(), Share: "photos", Damaged: true})
	}))
	f.wantConditions(model.Intact, model.Suspect)
}

func TestDamage_UnreadableMarkIsNotIntact(t *testing.T) {
	f := newFixture(t)
	f.check(f.fake.WriteNote(receive.Replica{}, f.send("1"), damageNote, []byte("{")))
	f.fake.Tamper(f.send("2").Snapshot)
	f.wantConditions(model.Unknown, model.Modified)
}

func TestMark_ShortensALongList(t *testing.T) {
	f := newFixture(t)
	got := f.send("1")
	f.check(f.Mark(f.replica(), got, model.Damage{Confirmed: true, Files: slices.Repeat([]string{strings.Repeat("x", 200)}, 100)}))
	if mark := f.received()[0].Damage; !mark.More || len(mark.Files) == 0 || len(mark.Files) == 100 {
		t.Errorf("the mark lists %d files, more: %v", len(mark.Files), mark.More)
	}
}

func TestDamage_OfTheSourceIsNotInvented(t *testing.T) {
	f := newFixture(t)
	f.send("1")
	f.send("2")
	if damage := f.received()[1].Damage; damage.OnSource {
		t.Errorf("the damage is %+v", damage)
	}
}

func TestHoldCopy_KeepsTheRecordOfTheOriginal(t *testing.T) {
	f := newFixture(t)
	got := f.send("1", model.Part{Path: "raw"})
	f.check(f.Mark(f.replica(), got, model.Damage{Confirmed: true}))
	original := f.received()[0]
	relay := state.Task{Name: "relay", ShareUUID: btrfs.UUID{9}}
	_, err := f.HoldCopy(t.Context(), original, relay.Name)
	f.check(err)
	f.restart()
	copies, err := f.History(t.Context(), relay)
	f.check(err)
	original.Local = copies[0].Local
	if !reflect.DeepEqual(copies[0].Snapshot, original.Snapshot) {
		t.Errorf("the copy is %+v, want %+v", copies[0].Snapshot, original.Snapshot)
	}
}

func TestSequence_OfASnapshotOfAnEarlierRelease(t *testing.T) {
	f := newFixture(t)
	snap, err := f.fake.Snapshot(t.Context(), f.share("photos"), f.task.Name, start)
	f.check(err)
	if got := f.history()[0].Provenance.Sequence; got != snap.CTransID {
		t.Errorf("on the source it is %d, want %d", got, snap.CTransID)
	}
	for key, want := range map[string]uint64{"photos": 7, "photos@nas-a": 0} {
		got := receive.Received{
			UUID:     btrfs.UUID{byte(len(key))},
			Share:    key,
			CTransID: 7,
		}
		if facts, err := f.receivedFacts(receive.Replica{}, got); err != nil || facts.provenance.Sequence != want {
			t.Errorf("in the replica %s it is %d, %v, want %d", key, facts.provenance.Sequence, err, want)
		}
	}
}

func TestReplicaEntries_ReadsTheProvenanceOnceTheSidecarIsReadableAgain(t *testing.T) {
	f := newFixture(t)
	got := f.send("1", model.Part{Path: "raw"})
	replica := f.replica()
	replica.Snapshots = []receive.Received{{Dir: got.Dir, ID: got.ID, UUID: got.UUID, Problem: "input/output error"}}
	entries, err := f.ReplicaEntries(replica)
	f.check(err)
	if entries[0].Condition != model.Unknown {
		t.Fatalf("without its sidecar, the snapshot is %v", entries[0].Condition)
	}
	if parts := f.received()[0].Provenance.Parts; len(parts) != 1 || parts[0].Path != "raw" {
		t.Errorf("with its sidecar, the snapshot has the parts %+v", parts)
	}
}
