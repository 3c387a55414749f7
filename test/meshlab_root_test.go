//go:build root

package test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/mesh/gossip"
)

// lasting returns long under test/run -long, and short otherwise.
func lasting(short, long time.Duration) time.Duration {
	if os.Getenv("BTRMESH_TEST_LONG") != "" {
		return long
	}
	return short
}

// newMesh returns a lab of n running appliances. Each one invites the next and may write to its pool.
func newMesh(tb testing.TB, n int) *lab {
	tb.Helper()
	l := newLab(tb, []string{"nas-a", "nas-b", "nas-c", "nas-d", "nas-e"}[:n]...)
	for _, a := range l.nodes {
		a.start()
	}
	for i := range n - 1 {
		pair(l.nodes[i], l.nodes[i+1])
	}
	l.waitUntilOnline()
	return l
}

// waitUntilOnline waits until every appliance sees all others online.
func (l *lab) waitUntilOnline() {
	l.t.Helper()
	l.waitFor("all are online everywhere", func() string { return l.missing(l.nodes, control.Online) })
}

// waitFor polls until problem returns "" and reports how long that took. Its timeout only
// catches hangs; deadlines are tested in virtual time, in packages mesh and gossip.
func (l *lab) waitFor(what string, problem func() string) time.Duration {
	l.t.Helper()
	const timeout = 4 * patience
	for start := time.Now(); ; time.Sleep(50 * time.Millisecond) {
		last := problem()
		if last == "" {
			return time.Since(start)
		}
		if time.Since(start) > timeout {
			l.t.Fatalf("timed out after %v waiting for: %s; %s", timeout, what, last)
		}
	}
}

// sees returns the state of every appliance that a has ever known, by name.
func (a *appliance) sees() map[string]string {
	a.t.Helper()
	list, err := control.Call(a.t.Context(), a.client, control.RouteAppliances, control.AppliancesRequest{All: true})
	if err != nil {
		a.t.Fatalf("%s: %v", a.name, err)
	}
	states := map[string]string{}
	for _, one := range list.Value {
		states[one.Name] = one.State
	}
	return states
}

// missing returns "" if each appliance in views sees every other appliance in whom in the given state.
// Otherwise it describes the mismatches. By default, views is the whole lab.
func (l *lab) missing(whom []*appliance, state string, views ...*appliance) string {
	l.t.Helper()
	if len(views) == 0 {
		views = l.nodes
	}
	var wrong []string
	for _, a := range views {
		states := a.sees()
		for _, b := range whom {
			if got := states[b.name]; b != a && got != state {
				wrong = append(wrong, fmt.Sprintf("%s is %q for %s", b.name, got, a.name))
			}
		}
	}
	return strings.Join(wrong, ", ")
}

// offlineDuring polls all appliances for as long as the callback returns true. It returns one entry for
// each peer that an appliance saw offline, and the slowest response time.
func (l *lab) offlineDuring(is func() bool) (seen []string, slowest time.Duration) {
	l.t.Helper()
	for is() {
		for _, a := range l.nodes {
			asked := time.Now()
			states := a.sees()
			slowest = max(slowest, time.Since(asked))
			for name, state := range states {
				text := name + " for " + a.name
				if state != control.Online && !slices.Contains(seen, text) {
					seen = append(seen, text)
				}
			}
		}
		time.Sleep(100 * time.Millisecond)
	}
	return seen, slowest
}

// wantOnlineFor checks that all appliances stay online for d. It retries if machine load stalled a
// daemon for longer than the gossip probe timeout.
func (l *lab) wantOnlineFor(d time.Duration) {
	l.t.Helper()
	const tries = 5
	for try := range tries {
		end := time.Now().Add(d)
		gone, slowest := l.offlineDuring(func() bool { return time.Now().Before(end) })
		if len(gone) == 0 {
			return
		}
		if slowest < gossip.ProbeTimeout || try == tries-1 {
			l.t.Fatalf("offline: %q; the slowest answer took %v", gone, slowest)
		}
		l.t.Logf("retrying because a response took %v; offline: %q", slowest, gone)
	}
}

// without returns the lab's appliances except the given ones.
func (l *lab) without(some ...*appliance) []*appliance {
	return slices.DeleteFunc(slices.Clone(l.nodes), func(a *appliance) bool { return slices.Contains(some, a) })
}

// replicates creates a share, adds a task that sends it to another appliance, and waits for the first
// run. It returns the task's name and the share's path.
func (a *appliance) replicates(share string, to *appliance) (task, path string) {
	a.t.Helper()
	path = a.share(share)
	a.must("task", "add", share, "--to", to.name, "--pool", "tank", "--every", "3600")
	task = share + "-" + to.name
	a.eventually(patience, "the first run of "+task+" is ok", func() bool {
		runs := items[control.Run](a, "task", "history", task)
		return len(runs) > 0 && runs[0].Result == control.ResultOK
	})
	return task, path
}

// begin requests a run of a task and returns the run's number.
func (a *appliance) begin(task string) uint64 {
	a.t.Helper()
	started, err := control.Call(a.t.Context(), a.client, control.RouteTaskRun, control.RunTask{Task: task})
	if err != nil {
		a.t.Fatal(err)
	}
	return started.Value.Run
}

// isOver returns a task's newest run and reports whether it has ended and has at least the given number.
func (a *appliance) isOver(task string, number uint64) (control.Run, bool) {
	a.t.Helper()
	runs := items[control.Run](a, "task", "history", task, "-n", "1")
	if len(runs) == 0 {
		return control.Run{}, false
	}
	return runs[0], runs[0].Number >= number && runs[0].Result.Final()
}

// sends returns a task's runs, newest first, omitting those that found no changes. Such a run can occur
// when a test requests one just as another is ending.
func (a *appliance) sends(task string) []control.Run {
	a.t.Helper()
	return slices.DeleteFunc(items[control.Run](a, "task", "history", task), func(r control.Run) bool {
		return r.Result == control.ResultUnchanged
	})
}

// pings sends a ping from a to b and returns its error.
func (a *appliance) pings(b *appliance) error {
	_, err := control.Call(a.t.Context(), a.client, control.RoutePing, control.ApplianceRequest{Appliance: b.name})
	return err
}

// rules loads an nft ruleset (nft(8)) in the appliance's namespace.
func (a *appliance) rules(text string) {
	a.t.Helper()
	cmd := a.inside("nft", "-f", "-")
	cmd.Stdin = strings.NewReader(text)
	if out, err := cmd.CombinedOutput(); err != nil {
		a.t.Fatalf("%s: nft: %v\n%s", a.name, err, out)
	}
}
