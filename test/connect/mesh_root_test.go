//go:build root

package connect

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

//test:long
func TestMesh_StatusAndRemovalWithFiveAppliances(t *testing.T) {
	t.Parallel()
	l := lab.NewMesh(t, 5)
	for i, a := range l.Nodes[:4] {
		a.Replicates("share-"+a.Name, l.Nodes[i+1])
	}
	wantWholeMesh(t, l)
	wantAgeOfStopped(t, l, l.Nodes[2])
	wantRemoval(t, l)
}

// wantWholeMesh waits until every appliance reports all pools and tasks of the mesh.
func wantWholeMesh(t *testing.T, l *lab.Lab) {
	t.Helper()
	for _, a := range l.Nodes {
		took := l.WaitFor(a.Name+" shows all pools and tasks", func() string {
			answer, _ := a.Overview()
			pools, tasks := poolsOf(answer.Value), tasksOf(answer.Value)
			wantTasks := []string{"share-nas-a-nas-b", "share-nas-b-nas-c", "share-nas-c-nas-d", "share-nas-d-nas-e"}
			if slices.Equal(pools, []string{"nas-a", "nas-b", "nas-c", "nas-d", "nas-e"}) && len(answer.Silent) == 0 &&
				slices.Equal(tasks, wantTasks) {
				return ""
			}
			return fmt.Sprintf("got pools of %q and tasks %q; no response from %+v", pools, tasks, answer.Silent)
		})
		t.Logf("%s: all pools and tasks in %v", a.Name, took.Round(time.Millisecond))
	}
}

// poolsOf returns the appliance name of each pool in st, sorted.
func poolsOf(st control.Status) []string {
	var names []string
	for _, p := range st.Pools {
		names = append(names, p.Appliance)
	}
	slices.Sort(names)
	return names
}

func tasksOf(st control.Status) []string {
	var names []string
	for _, task := range st.Send {
		names = append(names, task.Name)
	}
	for _, task := range st.MeshTasks {
		names = append(names, task.Name)
	}
	slices.Sort(names)
	return names
}

// wantAgeOfStopped suspends c's daemon, checks that the others report their data about it as stale, and
// resumes it.
func wantAgeOfStopped(t *testing.T, l *lab.Lab, c *lab.Appliance) {
	t.Helper()
	if err := c.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	for _, a := range l.Without(c) {
		wantAge(t, l, a, c)
	}
	if err := c.Process.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	back := l.WaitFor(c.Name+" is back", func() string { return l.Missing(l.Nodes, control.Online) })
	t.Logf("all online %v after the daemon resumed", back.Round(time.Millisecond))
}

// wantAge waits until a reports how old its data about the stopped appliance is. Its status must
// include that data throughout.
func wantAge(t *testing.T, l *lab.Lab, a, stopped *lab.Appliance) {
	t.Helper()
	a.Eventually(lab.Patience, "status gives the age of its data about "+stopped.Name, func() bool {
		answer, _ := a.Overview()
		if pools := poolsOf(answer.Value); len(pools) != len(l.Nodes) {
			t.Fatalf("%s shows the pools of %q", a.Name, pools)
		}
		return slices.ContainsFunc(answer.Silent, func(s problem.Silence) bool {
			return s.Appliance == stopped.Name && !s.AsOf.IsZero()
		})
	})
}

// wantRemoval has nas-a remove nas-e while nas-d is sending to it. A bandwidth limit keeps the run from
// finishing first.
func wantRemoval(t *testing.T, l *lab.Lab) {
	t.Helper()
	a, d, e := l.Nodes[0], l.Nodes[3], l.Nodes[4]
	const task = "share-nas-d-nas-e"
	lab.Fill(t, d.Pool.Path()+"/share-nas-d", "big", 500<<20)
	d.Must("task", "edit", task, "--bwlimit", "50M")
	d.Must("task", "run", task)
	d.Eventually(lab.Patience, "the run is in progress", func() bool {
		p := lab.Progress(d, task)
		return p != nil && p.AppliedBytes > 20<<20
	})
	a.Must("appliance", "remove", e.Name, "--yes")
	aborted := l.WaitFor("the run is aborted", func() string { return running(d, e, task) })
	known := l.WaitFor("all members know of the removal", func() string {
		return l.Missing([]*lab.Appliance{e}, control.Removed, l.Without(e)...)
	})
	reported := l.WaitFor("the removed appliance reports its removal", func() string {
		return missingRemovalWarning(e, a.Name)
	})
	t.Logf("removal aborted the run in %v, reached all members in %v and the removed appliance in %v",
		aborted, aborted+known, aborted+known+reported)
	wantRefused(t, l, e)
	for _, n := range l.Nodes {
		n.Kill(syscall.SIGTERM)
	}
	for _, n := range l.Nodes {
		n.Start()
	}
	l.WaitFor("the others are online again", func() string {
		return l.Missing(l.Without(e), control.Online, l.Without(e)...)
	})
	if wrong := l.Missing([]*lab.Appliance{e}, control.Removed, l.Without(e)...); wrong != "" {
		t.Error("after restarting all daemons:", wrong)
	}
	wantRefused(t, l, e)
}

// running describes the side of a task that still has an active run. It returns "" if neither does.
func running(from, to *lab.Appliance, task string) string {
	if lab.Progress(from, task) != nil {
		return from.Name + " sends"
	}
	for _, r := range lab.Items[control.Replica](to, "receive", "list") {
		if r.State == control.StateReceiving {
			return to.Name + " receives"
		}
	}
	return ""
}

// missingRemovalWarning returns "" if e warns that remover removed it. Otherwise it lists e's warnings.
func missingRemovalWarning(e *lab.Appliance, remover string) string {
	answer, _ := e.Overview()
	for _, w := range answer.Value.Warnings {
		if strings.Contains(w.Text.String(), "removed from the mesh by "+remover) {
			return ""
		}
	}
	return fmt.Sprintf("%s warns of %+v", e.Name, answer.Value.Warnings)
}

// wantRefused checks that pings to and from the removed appliance e fail, and that e keeps its replicas.
func wantRefused(t *testing.T, l *lab.Lab, e *lab.Appliance) {
	t.Helper()
	for _, other := range l.Without(e) {
		if err := other.Pings(e); err == nil {
			t.Errorf("%s pings the removed %s", other.Name, e.Name)
		}
		err := e.Pings(other)
		if err == nil {
			t.Errorf("the removed %s pings %s", e.Name, other.Name)
		}
	}
	if _, err := os.Stat(e.Pool.Path() + "/.btrmesh/replicas"); err != nil {
		t.Errorf("the replicas on the removed appliance: %v", err)
	}
}
