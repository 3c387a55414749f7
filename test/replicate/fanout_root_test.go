//go:build root

package replicate

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
	"btrmesh/test/support/testtier"
)

// twoTargets returns a lab whose first appliance replicates one share to the other two. Both tasks
// become due at the same time.
func twoTargets(t *testing.T) (l *lab.Lab, share string, tasks []string) {
	t.Helper()
	l = lab.New(t, "nas-a", "nas-b", "nas-c")
	a := l.Nodes[0]
	share = a.Share("photos")
	lab.Mutate(t, share, 100, 200)
	for _, m := range l.Nodes {
		m.Start()
	}
	for _, m := range l.Nodes[1:] {
		lab.Pair(a, m)
		m.Must("pool", "allow", "tank", a.Name, "--guard", "off") // or the source would pin snapshots beyond its retention
		tasks = append(tasks, "photos-"+m.Name)
	}
	a.Must("service", "off")
	for _, m := range l.Nodes[1:] {
		a.Must("task", "add", "photos", "--to", m.Name, "--pool", "tank", "--every", "3600")
	}
	a.Must("service", "on")
	return l, share, tasks
}

//test:full
func TestFanout_SharesSnapshotAndStream(t *testing.T) {
	l, share, tasks := twoTargets(t)
	a := l.Nodes[0]
	for round := range uint64(testtier.Choose(3, 20)) {
		if round > 0 {
			lab.Mutate(t, share, round, 60)
			for _, task := range tasks {
				a.Must("task", "run", task)
			}
		}
		for i, m := range l.Nodes[1:] {
			run := a.Finished(tasks[i], round+1)
			if run.Result != control.ResultOK {
				t.Errorf("run %d of %s is %s: %s", run.Number, tasks[i], run.Result, run.Reason)
			}
			if round == 0 && !slices.Equal(run.Together, tasks[1-i:2-i]) {
				t.Errorf("the full stream was sent with %q, want %q", run.Together, tasks[1-i:2-i])
			}
			lab.WantEqual(a, m, tasks[i], "photos")
		}
	}
	l.WaitFor("only retained snapshots remain", func() string { return wrongSnapshots(a) })
}

// wrongSnapshots returns "" if each task holds exactly two snapshots and no unreferenced snapshot
// remains. Otherwise it describes the problem.
func wrongSnapshots(a *lab.Appliance) string {
	a.T.Helper()
	held := map[string]bool{}
	for _, task := range []string{"photos-nas-b", "photos-nas-c"} {
		links, err := filepath.Glob(filepath.Join(a.Pool.Path(), ".btrmesh/send", task, "*"))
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
	existing, err := filepath.Glob(filepath.Join(a.Pool.Path(), ".btrmesh/snapshots/*/*"))
	if err != nil || len(existing) != len(held) {
		return fmt.Sprintf("%d snapshots exist, %d are held (%v)", len(existing), len(held), err)
	}
	return ""
}
