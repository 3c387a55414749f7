package catalog

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/parse"
	"btrmesh/mesh/core/plan"
)

func (f *fixture) pinFor(kind model.PinKind, d time.Duration) model.Pin {
	return model.Pin{Kind: kind, CreatedAt: f.clock.Now, Until: f.clock.Now.Add(d)}
}

func TestPins_ExpireOnlyInSteadyTime(t *testing.T) {
	f := newFixture(t)
	f.check(f.AddPin(f.send("1").UUID, f.pinFor(model.PinManual, time.Hour)))
	f.send("2")
	f.pass(10 * parse.Year)
	f.clock.SteadySince = f.clock.Now
	f.pass(time.Hour - time.Second)
	f.pruneReplica()
	f.want(f.received(), "1 2")
	f.pass(time.Second)
	f.pruneReplica()
	f.want(f.received(), "2")
}

func TestPins_OfAnIncidentLastUntilItIsAcknowledged(t *testing.T) {
	f := newFixture(t)
	f.check(f.AddPin(f.send("earlier incident").UUID, f.pinFor(model.PinGuard, model.GuardPinDuration)))
	f.pass(2 * incidentSpread)
	pin := f.pinFor(model.PinGuard, model.GuardPinDuration)
	f.check(f.AddPin(f.send("manual").UUID, f.pinFor(model.PinManual, time.Hour)))
	f.check(f.AddPin(f.send("oldest").UUID, pin))
	pin.Alarm = true
	f.check(f.AddPin(f.send("alarmed").UUID, pin))
	f.send("encrypted")
	f.pass(parse.Year)
	f.restart()
	f.pruneReplica()
	f.want(f.received(), "oldest alarmed encrypted")

	f.check(f.Acknowledge(f.received()[1].Snapshot, model.MassChange))
	f.pass(acknowledgedPinDuration - time.Second)
	f.pruneReplica()
	f.want(f.received(), "alarmed encrypted")
	f.pass(time.Second)
	f.pruneReplica()
	f.want(f.received(), "encrypted")
}

func TestPins_MoveFromTheFileOfEarlierReleasesIntoRecords(t *testing.T) {
	f := newFixture(t)
	old, added := f.send("1"), f.send("2")
	f.send("3")
	f.check(f.fake.WriteMeta(receive.PinsFile, fmt.Appendf(nil, `[{"snapshot":"%s","kind":"manual","note":"tax"}]`, old.UUID)))
	if pin, _ := f.received()[0].Pin(model.PinManual); pin.Note != "tax" {
		t.Errorf("the pin of the earlier release is %+v", pin)
	}
	f.check(f.AddPin(added.UUID, model.Pin{Kind: model.PinManual}))
	if content, err := f.fake.ReadMeta(receive.PinsFile); content != nil || err != nil {
		t.Errorf("the file remains: %s, %v", content, err)
	}
	f.restart()
	f.pruneReplica()
	f.want(f.received(), "1 2 3")
}

func TestPins_AStaleCopyBringsNoneBack(t *testing.T) {
	f := newFixture(t)
	unpinned := f.send("1")
	f.send("2")
	f.check(f.fake.WriteMeta(receive.PinsFile, fmt.Appendf(nil, `[{"snapshot":"%s","kind":"manual","copy":true}]`, unpinned.UUID)))
	f.pruneReplica()
	f.want(f.received(), "2")
}

func TestUnpin_WorksOnAFullPool(t *testing.T) {
	f := newFixture(t)
	first, second := f.send("1"), f.send("2")
	f.send("3")
	f.check(f.fake.WriteMeta(receive.PinsFile,
		fmt.Appendf(nil, `[{"snapshot":"%s","kind":"manual"},{"snapshot":"%s","kind":"manual"}]`, first.UUID, second.UUID)))
	f.fake.Resize(1)
	f.check(f.Unpin(first.UUID))
	f.restart()
	f.pruneReplica()
	f.want(f.received(), "2 3")
}

func TestPlan_FailsWhilePinsAreUnreadable(t *testing.T) {
	f := newFixture(t)
	f.send("1")
	f.send("2")
	f.check(f.fake.WriteMeta(receive.PinsFile, []byte("{")))
	if deleted, err := f.PruneReplica(t.Context(), f.replica(), plan.Keep{Last: 1}, f.task.Base); err == nil || len(deleted) > 0 {
		t.Errorf("retention deleted %d snapshots: %v", len(deleted), err)
	}
}

func TestRecords_EndWithTheirSnapshots(t *testing.T) {
	f := newFixture(t)
	f.send("1")
	f.send("2")
	f.pruneTask(TaskState{})
	f.check(f.fake.ReleaseSnapshot(t.Context(), f.take("deleted by hand"), f.task.Name))
	f.restart()
	if names, err := f.fake.RecordNames(); err != nil || !slices.Equal(names, []string{f.parent.UUID.String()}) {
		t.Errorf("the records are %v, %v", names, err)
	}
}
