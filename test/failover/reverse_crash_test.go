package failover

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/test/support/meshtest"
)

// reversal is the command "failover photos@SOURCE" for the tree of WithTree.
type reversal struct{ source, holder *meshtest.Member }

func (r reversal) replica() string { return "photos@" + r.source.Name }

func (r reversal) run(ctx context.Context) error {
	var last control.ShareOperation
	req := control.TakeOver{Shares: []string{r.replica()}, As: "photos"}
	if err := r.holder.Failover(ctx, req, meshtest.LastOf(&last)); err != nil || last.Error == nil {
		return err
	}
	return last.Error
}

// tasks returns the tasks of the promoted subvolumes, outer before nested.
func (r reversal) tasks() (tasks []state.Task, promoted bool) {
	stored := r.holder.Recorded().Tasks
	for _, part := range meshtest.TreeShares {
		share, err := r.holder.Fake.Share(r.holder.Ctx(), "photos"+part)
		if err != nil {
			return nil, false
		}
		if i := slices.IndexFunc(stored, func(t state.Task) bool { return t.ShareUUID == share.UUID }); i >= 0 {
			tasks = append(tasks, stored[i])
		}
	}
	return tasks, true
}

func (r reversal) hasAdded(count int) bool {
	tasks, promoted := r.tasks()
	return promoted && len(tasks) == count
}

// interrupt runs the command, and kills victim once the tree is promoted and has the given number of tasks.
func (r reversal) interrupt(victim *meshtest.Member, added int) {
	t := r.holder.T
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- r.run(ctx) }()
	for synctest.Wait(); !r.hasAdded(added); synctest.Wait() {
		if len(ended) > 0 {
			t.Fatalf("the command ended before the kill: %v", <-ended)
		}
		time.Sleep(500 * time.Microsecond) // each task takes at least a round trip of 2 ms
	}
	victim.Crash()
	if victim == r.holder {
		cancel()
	}
	t.Logf("the command ended with: %v", <-ended)
	if victim == r.holder && !r.hasAdded(added) && !r.hasAdded(added+1) { // a simulated crash lets the current step finish
		t.Fatal("the command went on after the kill")
	}
}

func (r reversal) repeat() {
	r.holder.T.Helper()
	r.holder.Check(r.run(r.holder.Ctx()))
}

// wantTasks checks that each promoted subvolume has one task, and that the tasks form a set.
func (r reversal) wantTasks() {
	m := r.holder
	m.T.Helper()
	m.WantTasks(fmt.Sprintf("photos-%[1]s photos-raw-2026-%[1]s photos-raw-%[1]s", r.source.Name))
	tasks, _ := r.tasks()
	if stored := m.Recorded().Tasks; len(tasks) != len(meshtest.TreeShares) || len(stored) != len(tasks) {
		m.T.Fatalf("%d of %d tasks send the promoted subvolumes, want all of %d", len(tasks), len(stored), len(meshtest.TreeShares))
	}
	for _, t := range tasks {
		if root := tasks[0].ShareUUID; t.Set != root {
			m.T.Errorf("task %s is in set %s, want %s", t.Name, t.Set, root)
		}
	}
}

// wantSentBack checks that the source can restore a version of the tree from its new replicas.
func (r reversal) wantSentBack(version string) {
	m := r.source
	m.T.Helper()
	_, err := m.TryRestore(control.RestoreShare{Share: "photos@" + r.holder.Name, As: "copy" + version})
	m.Check(err)
	m.WantTree("copy"+version, version)
}

// failOver prepares the reversal of a tree whose source has not handed it over.
func failOver(a, b *meshtest.Member) reversal {
	a.Grant(b)
	return reversal{source: a, holder: b}
}

// failBack moves the tree to b, and prepares the reversal that continues the old tasks of a.
func failBack(a, b *meshtest.Member) reversal {
	a.MustHandOver("photos-nas-b")
	b.Check(failOver(a, b).run(b.Ctx()))
	time.Sleep(time.Minute)
	b.MustHandOver("photos-nas-a")
	a.Move("photos", "photos.old")
	return reversal{source: b, holder: a}
}

//test:full
func TestHandover_AddsTheTasksThatAKillHasLeftOut(t *testing.T) {
	for added := range len(meshtest.TreeShares) - 1 {
		t.Run(fmt.Sprintf("after %d tasks", added), func(t *testing.T) {
			meshtest.WithTree(t, true, func(_ *meshtest.Cluster, a, b, _ *meshtest.Member) {
				failOver(a, b).interrupt(b, added)
				b.Start()
				b.WriteTree("2")
				time.Sleep(time.Minute)
				handOver(b, a, "photos")
				a.Succeeds(a.TryFailback(b))
				a.WantTree("photos", "2")
				wantProtected(a, b)
			})
		})
	}
}

//test:full
func TestFailover_RepeatedAfterAKillCompletesTheSet(t *testing.T) {
	for name, c := range map[string]struct {
		prepare    func(a, b *meshtest.Member) reversal
		byPolicy   bool
		killSource bool
		pause      time.Duration // between the restart and the second command
	}{
		"failover":                {prepare: failOver, byPolicy: true},
		"failover, source dies":   {prepare: failOver, killSource: true, pause: time.Minute},
		"failback":                {prepare: failBack},
		"failback under a policy": {prepare: failBack, byPolicy: true, pause: 11 * time.Minute},
	} {
		for added := range len(meshtest.TreeShares) + 1 {
			t.Run(fmt.Sprintf("%s/after %d tasks", name, added), func(t *testing.T) {
				if added != 1 { // all cases together simulate six hours
					meshtest.SkipIfRace(t)
				}
				meshtest.WithTree(t, c.byPolicy, func(_ *meshtest.Cluster, a, b, _ *meshtest.Member) {
					r := c.prepare(a, b)
					victim := r.holder
					if c.killSource {
						victim = r.source
					}
					r.interrupt(victim, added)
					victim.Start()
					time.Sleep(c.pause)
					r.repeat()
					r.holder.WantTree("photos", "1")
					time.Sleep(time.Minute) // for the first runs, and for a policy to regroup its tasks
					r.wantTasks()
					r.wantSentBack("1")

					r.holder.WriteTree("2")
					a.Cluster.Advance(6 * time.Minute)
					r.wantTasks()
					r.wantSentBack("2")
					r.source.WantTree("photos", "1")
				})
			})
		}
	}
}
