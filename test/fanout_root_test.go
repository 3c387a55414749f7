//go:build root

package test

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

// twoTargets returns a lab whose first appliance replicates one share to the other two. Both tasks
// become due at the same time.
func twoTargets(t *testing.T) (l *lab, share string, tasks []string) {
	t.Helper()
	l = newLab(t, "nas-a", "nas-b", "nas-c")
	a := l.nodes[0]
	share = a.share("photos")
	mutate(t, share, 100, 200)
	for _, m := range l.nodes {
		m.start()
	}
	for _, m := range l.nodes[1:] {
		pair(a, m)
		tasks = append(tasks, "photos-"+m.name)
	}
	a.must("service", "off")
	for _, m := range l.nodes[1:] {
		a.must("task", "add", "photos", "--to", m.name, "--pool", "tank", "--every", "3600")
	}
	a.must("service", "on")
	return l, share, tasks
}

// finished waits until the task's newest run has ended and has at least the given number, then returns
// it.
func (a *appliance) finished(task string, number uint64) (run control.Run) {
	a.t.Helper()
	a.eventually(2*time.Minute, "the end of a run of "+task, func() (ended bool) {
		run, ended = a.isOver(task, number)
		return ended
	})
	return run
}

func TestFanout_SharesSnapshotAndStream(t *testing.T) {
	l, share, tasks := twoTargets(t)
	a := l.nodes[0]
	for round := range uint64(inLongForm(3, 20)) {
		if round > 0 {
			mutate(t, share, round, 60)
			for _, task := range tasks {
				a.must("task", "run", task)
			}
		}
		for i, m := range l.nodes[1:] {
			run := a.finished(tasks[i], round+1)
			if run.Result != control.ResultOK {
				t.Errorf("run %d of %s is %s: %s", run.Number, tasks[i], run.Result, run.Reason)
			}
			if round == 0 && !slices.Equal(run.Together, tasks[1-i:2-i]) {
				t.Errorf("the full stream was sent with %q, want %q", run.Together, tasks[1-i:2-i])
			}
			wantEqual(a, m, tasks[i], "photos")
		}
	}
	l.waitFor("only retained snapshots remain", func() string { return wrongSnapshots(a) })
}

// wrongSnapshots returns "" if each task holds exactly two snapshots and no unreferenced snapshot
// remains. Otherwise it describes the problem.
func wrongSnapshots(a *appliance) string {
	a.t.Helper()
	held := map[string]bool{}
	for _, task := range []string{"photos-nas-b", "photos-nas-c"} {
		links, err := filepath.Glob(filepath.Join(a.pool.Path(), ".btrmesh/send", task, "*"))
		if err != nil || len(links) != 2 {
			return fmt.Sprintf("%s holds %d snapshots, want 2 (%v)", task, len(links), err)
		}
		for _, link := range links {
			at, err := filepath.EvalSymlinks(link)
			if err != nil {
				return err.Error()
			}
			held[at] = true
		}
	}
	existing, err := filepath.Glob(filepath.Join(a.pool.Path(), ".btrmesh/snapshots/*/*"))
	if err != nil || len(existing) != len(held) {
		return fmt.Sprintf("%d snapshots exist, %d are held (%v)", len(existing), len(held), err)
	}
	return ""
}
