package catalog

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/parse"
	"btrmesh/mesh/core/plan"
	"btrmesh/state"
)

// site is a source and its target, which apply the real retention functions.
type site struct {
	task    state.Task
	local   []Entry
	replica []Entry
	taken   uint64
}

func survivors(p Plan) (kept []Entry) {
	for _, item := range p.Items {
		if !item.Delete {
			kept = append(kept, item.Entry)
		}
	}
	return kept
}

func (s *site) snapshot(now time.Time) {
	s.taken++
	var id btrfs.UUID
	binary.BigEndian.PutUint64(id[:], s.taken)
	s.local = append(s.local, Entry{
		Origin: id, Local: id, Taken: now, Name: btrfs.SnapshotName(now), Condition: model.Intact,
		Source: btrfs.Snapshot{Tasks: []string{s.task.Name, BacklogHolder(s.task.Name)}},
	})
	s.local = survivors(taskRetention(TaskState{Task: s.task}, s.local, protections{}, now))
}

func (s *site) sendBacklog(keep plan.Keep, now time.Time) {
	for i, e := range s.local {
		if !InBacklog(e.Source, s.task.Name) {
			continue
		}
		s.replica = append(s.replica, Entry{Snapshot: e.Snapshot})
		s.replica = survivors(replicaRetention(s.replica, keep, e.Origin, protections{}, model.Clock{Now: now}))
		s.local[i].Source.Tasks = e.Source.Tasks[:1]
		s.task.Base = e.Origin
	}
}

// After every outage, the target must have exactly the history that it would have without outages.
//
//test:full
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
		if !slices.EqualFunc(steady.replica, unlucky.replica, func(a, b Entry) bool { return a.Name == b.Name }) {
			t.Fatalf("%v: the outage changed the history", now)
		}
		if reach := now.Sub(unlucky.replica[0].Taken); reach < min(now.Sub(start), 4*parse.Month) {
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
