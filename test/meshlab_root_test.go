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

// lasting returns how long a test watches: the second time in the long form,
// test/run -long.
func lasting(short, long time.Duration) time.Duration {
	if os.Getenv("BTRMESH_TEST_LONG") != "" {
		return long
	}
	return short
}

// newMesh makes a lab of n appliances that are up, and paired one after the
// other, each through the one before. An appliance may write into the pool of
// the next.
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
			l.t.Fatalf("not within %v: %s; %s", timeout, what, last)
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

// missing says which of whom is not in that state for one of the appliances
// that run, itself apart; empty: none.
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

// offlineDuring returns who was offline for whom while is returns true, each
// once, and how long an appliance took to say so at most.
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

// wantOnlineFor wants nobody to be offline for a time. It watches again where the
// machine, busy with other things, kept an appliance waiting for longer than its
// peers wait for an answer.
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
		l.t.Logf("again, as an answer took %v; offline were %q", slowest, gone)
	}
}

// without returns the appliances of the lab but some.
func (l *lab) without(some ...*appliance) []*appliance {
	return slices.DeleteFunc(slices.Clone(l.nodes), func(a *appliance) bool { return slices.Contains(some, a) })
}

// replicates adds a task from a share of an appliance to another, and waits for
// its first run. It returns the name of the task and where the share is.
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

// begin asks for a run of a task and returns its number.
func (a *appliance) begin(task string) uint64 {
	a.t.Helper()
	started, err := control.Call(a.t.Context(), a.client, control.RouteTaskRun, control.RunTask{Task: task})
	if err != nil {
		a.t.Fatal(err)
	}
	return started.Value.Run
}

// isOver returns the newest run of a task, and whether that is over and has at least
// that number.
func (a *appliance) isOver(task string, number uint64) (control.Run, bool) {
	a.t.Helper()
	runs := items[control.Run](a, "task", "history", task, "-n", "1")
	if len(runs) == 0 {
		return control.Run{}, false
	}
	return runs[0], runs[0].Number >= number && runs[0].Result.Final()
}

// sends returns the runs of a task that had something to send, newest first. One that was
// asked for while another was about to end may have found nothing new.
func (a *appliance) sends(task string) []control.Run {
	a.t.Helper()
	return slices.DeleteFunc(items[control.Run](a, "task", "history", task), func(r control.Run) bool { return r.Result == control.ResultUnchanged })
}

// pings asks one appliance from another and returns what went wrong.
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
