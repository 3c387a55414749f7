//go:build root

package test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

func TestMesh_StatusAndRemovalWithFiveAppliances(t *testing.T) {
	t.Parallel()
	l := newMesh(t, 5)
	for i, a := range l.nodes[:4] {
		a.replicates("share-"+a.name, l.nodes[i+1])
	}
	wantWholeMesh(t, l)
	wantAgeOfStopped(t, l, l.nodes[2])
	wantRemoval(t, l)
}

// overview returns the mesh status and the duration of the request.
func (a *appliance) overview() (control.Answer[control.Status], time.Duration) {
	a.t.Helper()
	start := time.Now()
	answer, err := control.Call(a.t.Context(), a.client, control.RouteStatus, control.StatusRequest{})
	if err != nil {
		a.t.Fatalf("%s: status: %v", a.name, err)
	}
	return answer, time.Since(start)
}

// wantWholeMesh waits until every appliance reports all pools and tasks of the mesh.
func wantWholeMesh(t *testing.T, l *lab) {
	t.Helper()
	for _, a := range l.nodes {
		took := l.waitFor(a.name+" shows all pools and tasks", func() string {
			answer, _ := a.overview()
			pools, tasks := poolsOf(answer.Value), tasksOf(answer.Value)
			wantTasks := []string{"share-nas-a-nas-b", "share-nas-b-nas-c", "share-nas-c-nas-d", "share-nas-d-nas-e"}
			if slices.Equal(pools, []string{"nas-a", "nas-b", "nas-c", "nas-d", "nas-e"}) && len(answer.Silent) == 0 &&
				slices.Equal(tasks, wantTasks) {
				return ""
			}
			return fmt.Sprintf("got pools of %q and tasks %q; no response from %+v", pools, tasks, answer.Silent)
		})
		t.Logf("%s: all pools and tasks in %v", a.name, took.Round(time.Millisecond))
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
func wantAgeOfStopped(t *testing.T, l *lab, c *appliance) {
	t.Helper()
	if err := c.cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	for _, a := range l.without(c) {
		wantAge(t, l, a, c)
	}
	if err := c.cmd.Process.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	back := l.waitFor(c.name+" is back", func() string { return l.missing(l.nodes, control.Online) })
	t.Logf("all online %v after the daemon resumed", back.Round(time.Millisecond))
}

// wantAge waits until a reports how old its data about the stopped appliance is. Its status must
// include that data throughout.
func wantAge(t *testing.T, l *lab, a, stopped *appliance) {
	t.Helper()
	a.eventually(patience, "status gives the age of its data about "+stopped.name, func() bool {
		answer, _ := a.overview()
		if pools := poolsOf(answer.Value); len(pools) != len(l.nodes) {
			t.Fatalf("%s shows the pools of %q", a.name, pools)
		}
		return slices.ContainsFunc(answer.Silent, func(s control.Silence) bool {
			return s.Appliance == stopped.name && !s.AsOf.IsZero()
		})
	})
}

// wantRemoval has nas-a remove nas-e while nas-d is sending to it. A bandwidth limit keeps the run from
// finishing first.
func wantRemoval(t *testing.T, l *lab) {
	t.Helper()
	a, d, e := l.nodes[0], l.nodes[3], l.nodes[4]
	const task = "share-nas-d-nas-e"
	fill(t, d.pool.Path()+"/share-nas-d", "big", 500<<20)
	d.must("task", "edit", task, "--bwlimit", "50M")
	d.must("task", "run", task)
	d.eventually(patience, "the run is in progress", func() bool {
		p := progress(d, task)
		return p != nil && p.AppliedBytes > 20<<20
	})
	a.must("appliance", "remove", e.name, "--yes")
	aborted := l.waitFor("the run is aborted", func() string { return running(d, e, task) })
	known := l.waitFor("all members know of the removal", func() string {
		return l.missing([]*appliance{e}, control.Removed, l.without(e)...)
	})
	reported := l.waitFor("the removed appliance reports its removal", func() string {
		return missingRemovalWarning(e, a.name)
	})
	t.Logf("removal aborted the run in %v, reached all members in %v and the removed appliance in %v",
		aborted, aborted+known, aborted+known+reported)
	wantRefused(t, l, e)
	for _, n := range l.nodes {
		n.kill(syscall.SIGTERM)
	}
	for _, n := range l.nodes {
		n.start()
	}
	l.waitFor("the others are online again", func() string {
		return l.missing(l.without(e), control.Online, l.without(e)...)
	})
	if wrong := l.missing([]*appliance{e}, control.Removed, l.without(e)...); wrong != "" {
		t.Error("after restarting all daemons:", wrong)
	}
	wantRefused(t, l, e)
}

// running describes the side of a task that still has an active run. It returns "" if neither does.
func running(from, to *appliance, task string) string {
	if progress(from, task) != nil {
		return from.name + " sends"
	}
	for _, r := range items[control.Replica](to, "receive", "list") {
		if r.State == control.StateReceiving {
			return to.name + " receives"
		}
	}
	return ""
}

// missingRemovalWarning returns "" if e warns that remover removed it. Otherwise it lists e's warnings.
func missingRemovalWarning(e *appliance, remover string) string {
	answer, _ := e.overview()
	for _, w := range answer.Value.Warnings {
		if strings.Contains(w.Text, "removed from the mesh by "+remover) {
			return ""
		}
	}
	return fmt.Sprintf("%s warns of %+v", e.name, answer.Value.Warnings)
}

// wantRefused checks that pings to and from the removed appliance e fail, and that e keeps its replicas.
func wantRefused(t *testing.T, l *lab, e *appliance) {
	t.Helper()
	for _, other := range l.without(e) {
		if err := other.pings(e); err == nil {
			t.Errorf("%s pings the removed %s", other.name, e.name)
		}
		err := e.pings(other)
		if err == nil {
			t.Errorf("the removed %s pings %s", e.name, other.name)
		}
	}
	if _, err := os.Stat(e.pool.Path() + "/.btrmesh/replicas"); err != nil {
		t.Errorf("the replicas on the removed appliance: %v", err)
	}
}
