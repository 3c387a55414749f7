package catalog

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/mesh/core/plan"
	"btrmesh/state"
)

// protectors protect the first snapshot of a replica in every way that stops an operator too.
var protectors = map[Objection]func(*fixture, receive.Received){
	Pinned:    func(f *fixture, got receive.Received) { f.check(f.AddPin(got.UUID, model.Pin{Kind: model.PinManual})) },
	Mounted:   func(f *fixture, got receive.Received) { f.mounted[got.ID] = true },
	BeingRead: func(f *fixture, got receive.Received) { f.t.Cleanup(f.catalog.InUse.Acquire(got.UUID)) },
}

func TestPlan_KeepsProtectedSnapshots(t *testing.T) {
	for why, protect := range protectors {
		f := newFixture(t)
		protect(f, f.send("1"))
		f.send("2")
		f.send("3")
		removal, err := f.PlanReplicaRemoval(t.Context(), f.replica(), everything)
		f.wantRulings(removal, err, string(why)+", x, base")
		f.pruneReplica()
		f.want(f.received(), "1 3")
	}
}

func TestExecute_KeepsSnapshotsProtectedSinceThePlan(t *testing.T) {
	for why, protect := range protectors {
		f := newFixture(t)
		first := f.send("1")
		f.send("2")
		f.send("3")
		retention, err := f.PlanReplicaRetention(t.Context(), f.replica(), plan.Keep{Last: 1}, f.task.Base)
		f.check(err)
		deletion, err := f.PlanReplicaDeletion(t.Context(), f.replica(), always)
		f.check(err)
		protect(f, first)

		err = f.DeleteReplica(t.Context(), deletion)
		if refusal, ok := errors.AsType[*ProtectedError](err); !ok || refusal.Objection != why {
			t.Errorf("deleting the replica: %v, want %s", err, why)
		}
		f.want(f.received(), "1 2 3")
		deleted, err := f.Execute(t.Context(), retention)
		if refusal, ok := errors.AsType[*ProtectedError](err); !ok || refusal.Objection != why || len(deleted) != 1 {
			t.Errorf("retention deleted %d snapshots: %v, want %s", len(deleted), err, why)
		}
		f.want(f.received(), "1 3")
	}
}

func TestPlan_LeasesAndBaselinesStopOnlyRetention(t *testing.T) {
	for _, kind := range []model.PinKind{model.PinPath, model.PinBaseline} {
		f := newFixture(t)
		f.check(f.AddPin(f.send("1").UUID, model.Pin{Kind: kind}))
		f.send("2")
		f.pruneReplica()
		f.want(f.received(), "1 2")
		removal, err := f.PlanReplicaRemoval(t.Context(), f.replica(), everything)
		f.check(err)
		_, err = f.Execute(t.Context(), removal)
		f.check(err)
		f.want(f.received(), "2")
	}
}

func TestPlan_KeepsSnapshotWhoseRecordIsUnreadable(t *testing.T) {
	for _, content := range []string{"{", `{"version":99}`} {
		f := newFixture(t)
		first := f.send("1")
		f.send("2")
		f.check(f.fake.WriteRecord(first.UUID.String(), []byte(content), true))
		f.restart()
		f.pruneReplica()
		f.want(f.received(), "1 2")
		f.check(f.Unpin(first.UUID))
		f.pruneReplica()
		f.want(f.received(), "2")
	}
}

// withNested returns a fixture for a subvolume in the share of f.
func (f *fixture) withNested(name string) *fixture {
	f.check(f.fake.CreateShare(name))
	inner := *f
	inner.task.Name = "nested"
	inner.task.Share = name
	inner.task.ShareUUID = f.share(name).UUID
	inner.parent = btrfs.Snapshot{}
	return &inner
}

func TestPlan_KeepsThePartsOfKeptSnapshots(t *testing.T) {
	f := newFixture(t)
	raw := f.withNested("photos/raw")
	for _, version := range []string{"1", "2", "3"} {
		f.send(version, model.Part{Path: "raw", Snapshot: raw.send(version).Snapshot})
	}
	raw.pruneReplica()
	raw.want(raw.received(), "1 2 3")
	raw.pruneTask(TaskState{})
	raw.want(raw.history(), "1 2 3")

	f.check(f.AddPin(raw.received()[0].Local, model.Pin{Kind: model.PinManual}))
	f.pruneReplica()
	raw.pruneReplica()
	f.want(f.received(), "1 3")
	raw.want(raw.received(), "1 3")
	f.pruneTask(TaskState{})
	raw.pruneTask(TaskState{})
	raw.want(raw.history(), "3")
}

func TestRelate_GroupsSetsOfEarlierReleasesByTime(t *testing.T) {
	outer, inner, later, unrelated, alone := btrfs.UUID{1}, btrfs.UUID{2}, btrfs.UUID{3}, btrfs.UUID{4}, btrfs.UUID{5}
	set := btrfs.UUID{9}
	related := relate([]nested{
		{local: outer, set: set, taken: start},
		{local: inner, set: set, taken: start},
		{local: later, set: set, taken: start.Add(time.Second)},
		{local: unrelated, taken: start},
		{local: alone, taken: start},
	}, nesting.NewHoldings())
	for _, c := range []struct {
		kind      model.PinKind
		objection Objection
		baseline  bool
	}{{model.PinGuard, SetPinned, false}, {model.PinBaseline, "", true}, {model.PinPath, "", false}} {
		p := protections{pins: pins{outer: {{Kind: c.kind}}, alone: {{Kind: c.kind}}}, nesting: related}
		of := func(snapshot btrfs.UUID) Objection { return p.of(Entry{Local: snapshot}) }
		if of(inner) != c.objection || p.setHasPin(inner, model.PinBaseline) != c.baseline {
			t.Errorf("%s: the nested snapshot has the objection %q, baseline %v", c.kind, of(inner), p.setHasPin(inner, model.PinBaseline))
		}
		if of(later) != "" || of(unrelated) != "" || p.setHasPin(unrelated, model.PinBaseline) {
			t.Errorf("%s protects an unrelated snapshot", c.kind)
		}
	}
}

func TestPlan_ListsWhyEachSnapshotIsKept(t *testing.T) {
	f := newFixture(t)
	raw := f.withNested("photos/raw")
	for _, version := range []string{"1", "2"} {
		f.send(version, model.Part{Path: "raw", Snapshot: raw.send(version).Snapshot})
	}
	raw.check(raw.AddPin(raw.send("3").UUID, model.Pin{Kind: model.PinManual}))
	retention, err := raw.PlanReplicaRetention(t.Context(), raw.replica(), plan.Keep{Last: 2}, raw.task.Base)
	f.check(err)
	var reasons [][]string
	for _, item := range retention.Items {
		reasons = append(reasons, item.KeptBy)
	}
	if got, want := fmt.Sprint(reasons), "[[nested part] [last] [base last pinned]]"; got != want {
		t.Errorf("the reasons are %s, want %s", got, want)
	}
}

func TestPruneTask_ExtendsPinsToASetOfAnEarlierRelease(t *testing.T) {
	f := newFixture(t)
	raw := f.withNested("photos/raw") // with a clock of its own, which gives its snapshots the same times
	for _, member := range []*fixture{f, raw} {
		member.task.Set = f.task.ShareUUID
		f.check(f.store.Update(func(tx *state.Tx) error { return tx.PutTask(member.task) }))
		member.send("1")
		member.send("2")
	}
	f.check(f.AddPin(f.history()[0].Local, model.Pin{Kind: model.PinManual}))
	raw.pruneTask(TaskState{})
	raw.want(raw.history(), "1 2")
}
