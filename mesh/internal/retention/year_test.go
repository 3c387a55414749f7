package retention

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/parse"
	"btrmesh/mesh/plan"
	"btrmesh/state"
)

// site is a source and its target, which apply the real retention functions.
type site struct {
	task    state.Task
	local   []btrfs.Snapshot
	replica receive.Replica
	taken   uint64
}

func keepWithReason[T any](all []T, reasons [][]string) (kept []T) {
	for i, one := range all {
		if len(reasons[i]) > 0 {
			kept = append(kept, one)
		}
	}
	return kept
}

func (s *site) snapshot(now time.Time) {
	s.taken++
	var id btrfs.UUID
	binary.BigEndian.PutUint64(id[:], s.taken)
	s.local = append(s.local, btrfs.Snapshot{
		UUID: id, Origin: id, Time: now, Name: btrfs.SnapshotName(now), CTransID: s.taken, OTransID: s.taken, ReadOnly: true,
		Tasks: []string{s.task.Name, BacklogHolder(s.task.Name)},
	})
	s.local = keepWithReason(s.local, OnSource(Assumed(s.task, s.local, Protections{}), now))
}

func (s *site) sendBacklog(keep plan.Keep, now time.Time) {
	for i, snap := range s.local {
		if !InBacklog(snap, s.task.Name) {
			continue
		}
		got := receive.Received{Dir: snap.Name, ReadOnly: true}
		got.Snapshot, got.Taken, got.Received = snap.Origin, snap.Time, now
		s.replica.Snapshots = append(s.replica.Snapshots, got)
		s.replica.Snapshots = keepWithReason(s.replica.Snapshots, OnTarget(s.replica, keep, snap.Origin, Protections{}, now))
		s.local[i].Tasks, s.task.Base, s.task.LastCommitted = snap.Tasks[:1], snap.Origin, snap.Name
	}
}

// After every outage, the target must have exactly the history that it would have without outages.
func TestRetention_YearWithOutages(t *testing.T) {
	keep := plan.DefaultKeep()
	keep.Yearly = 1
	const mostKept = 24 + 24 + 14 + 8 + 6 + 1
	var steady, unlucky site
	steady.task.Name, steady.task.KeepSource, steady.task.KeepTarget = "t", 2, keep.String()
	unlucky.task = steady.task
	random := rand.New(rand.NewPCG(1, 1))
	start := time.Date(2026, 7, 1, 0, 0, 0, 0, time.UTC)
	var back time.Time
	outages := 0
	for now := start; now.Sub(start) < parse.Year; now = now.Add(time.Duration(1+random.IntN(8*60)) * time.Minute) {
		steady.snapshot(now)
		steady.sendBacklog(keep, now)
		unlucky.snapshot(now)
		if len(unlucky.local) > mostKept {
			t.Fatalf("%v: the source keeps %d snapshots", now, len(unlucky.local))
		}
		if now.Before(back) {
			continue
		}
		unlucky.sendBacklog(keep, now)
		if !slices.EqualFunc(steady.replica.Snapshots, unlucky.replica.Snapshots, func(a, b receive.Received) bool { return a.Dir == b.Dir }) {
			t.Fatalf("%v: the outage changed the history", now)
		}
		if reach := now.Sub(unlucky.replica.Snapshots[0].Taken); reach < min(now.Sub(start), 4*parse.Month) {
			t.Fatalf("%v: the history reaches back only %v", now, reach)
		}
		if random.IntN(40) == 0 {
			back, outages = now.Add(time.Hour<<random.IntN(11)), outages+1
		}
	}
	if outages < 10 {
		t.Errorf("only %d outages were simulated", outages)
	}
}
