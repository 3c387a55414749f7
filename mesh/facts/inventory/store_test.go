//go:build !race

// This test encodes megabytes in a single goroutine.

package inventory

import (
	"crypto/rand"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/state"
	"btrmesh/state/task"
)

//test:full
func TestSave_LargestReport(t *testing.T) {
	store, err := state.OpenMemory()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = store.Close() }()
	random := func() (u btrfs.UUID) {
		rand.Read(u[:])
		return u
	}
	me, other, pool, now := certs.ID{1}, certs.ID{2}, random(), time.Now()
	settings := task.Settings{EverySeconds: 300, KeepTarget: "last=12,hourly=24,daily=30,monthly=12"}
	report := Report{At: now}
	for i := range maxEntries {
		name := fmt.Sprint("projects/customer-", i)
		report.Tasks = append(report.Tasks, Task{
			Name: name, Settings: settings, Policy: "everything", Share: ShareID{me, random()}, ShareName: name, Pool: pool, PoolName: "tank",
			Target: other, TargetPool: "tank", Key: ReplicaKey(name), Base: random(), CommittedAt: now, AsOf: now,
		})
		report.Copies = append(report.Copies, Copy{
			ID: ReplicaID{other, me, pool, ReplicaKey(name)}, Address: name, PoolName: "tank", State: Intact, Share: random(), Snapshot: random(),
			TakenAt: now, AsOf: now, VerifiedAt: now, ObservedAt: now, Settings: settings,
		})
	}
	deps := Deps{Me: me, Store: store, Log: slog.New(slog.DiscardHandler)}
	saving := New(deps)
	saving.reports[me] = report
	if err := saving.Save(); err != nil {
		t.Fatal(err)
	}
	loading := New(deps)
	loading.Load()
	got := loading.ReportOf(me)
	if len(got.Tasks) != maxEntries || len(got.Copies) != maxEntries || got.Copies[maxEntries-1].Snapshot != report.Copies[maxEntries-1].Snapshot {
		t.Errorf("loaded %d tasks and %d copies", len(got.Tasks), len(got.Copies))
	}
}
