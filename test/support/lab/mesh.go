package lab

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
)

// NewMesh returns a lab of n running appliances. Each one invites the next and may write to its pool.
func NewMesh(tb testing.TB, n int) *Lab {
	tb.Helper()
	return NewMeshOf(tb, Program(tb), n)
}

// NewMeshOf is like NewMesh, with the given program.
func NewMeshOf(tb testing.TB, program string, n int) *Lab {
	tb.Helper()
	l := New(tb, []string{"nas-a", "nas-b", "nas-c", "nas-d", "nas-e"}[:n]...)
	for _, a := range l.Nodes {
		a.Binary = program
		a.Start()
	}
	for i := range n - 1 {
		Pair(l.Nodes[i], l.Nodes[i+1])
	}
	l.WaitUntilOnline()
	return l
}

// WaitUntilOnline waits until every appliance sees all others online.
func (l *Lab) WaitUntilOnline() {
	l.T.Helper()
	l.WaitFor("all are online everywhere", func() string { return l.Missing(l.Nodes, control.Online) })
}

// WaitFor polls until problem returns "" and reports how long that took. Its timeout only
// catches hangs; deadlines are tested in virtual time.
func (l *Lab) WaitFor(what string, problem func() string) time.Duration {
	l.T.Helper()
	const timeout = 4 * Patience
	for start := time.Now(); ; time.Sleep(pollInterval(start)) {
		last := problem()
		if last == "" {
			return time.Since(start)
		}
		if time.Since(start) > timeout {
			l.T.Fatalf("timed out after %v waiting for: %s; %s", timeout, what, last)
		}
	}
}

// sees returns the state of every appliance that a has ever known, by name.
func (a *Appliance) sees() map[string]string {
	a.T.Helper()
	list, err := control.Call(a.T.Context(), a.Client, control.RouteAppliances, control.AppliancesRequest{All: true})
	if err != nil {
		a.T.Fatalf("%s: %v", a.Name, err)
	}
	states := map[string]string{}
	for _, one := range list.Value {
		states[one.Name] = one.State
	}
	return states
}

// Missing returns "" if each appliance in views sees every other appliance in whom in the given state.
// Otherwise it describes the mismatches. By default, views is the whole lab.
func (l *Lab) Missing(whom []*Appliance, state string, views ...*Appliance) string {
	l.T.Helper()
	if len(views) == 0 {
		views = l.Nodes
	}
	var wrong []string
	for _, a := range views {
		states := a.sees()
		for _, b := range whom {
			if got := states[b.Name]; b != a && got != state {
				wrong = append(wrong, fmt.Sprintf("%s is %q for %s", b.Name, got, a.Name))
			}
		}
	}
	return strings.Join(wrong, ", ")
}

// OfflineDuring polls all appliances for as long as the callback returns true. It returns one entry for
// each peer that an appliance saw offline, and the slowest response time.
func (l *Lab) OfflineDuring(is func() bool) (seen []string, slowest time.Duration) {
	l.T.Helper()
	for is() {
		for _, a := range l.Nodes {
			asked := time.Now()
			states := a.sees()
			slowest = max(slowest, time.Since(asked))
			for name, state := range states {
				text := name + " for " + a.Name
				if state != control.Online && !slices.Contains(seen, text) {
					seen = append(seen, text)
				}
			}
		}
		time.Sleep(100 * time.Millisecond)
	}
	return seen, slowest
}

// WantOnlineFor checks that all appliances stay online for d.
func (l *Lab) WantOnlineFor(d time.Duration) {
	l.T.Helper()
	end := time.Now().Add(d)
	if gone, slowest := l.OfflineDuring(func() bool { return time.Now().Before(end) }); len(gone) > 0 {
		l.T.Fatalf("offline: %q; the slowest answer took %v", gone, slowest)
	}
}

// Without returns the lab's appliances except the given ones.
func (l *Lab) Without(some ...*Appliance) []*Appliance {
	return slices.DeleteFunc(slices.Clone(l.Nodes), func(a *Appliance) bool { return slices.Contains(some, a) })
}

// Replicates creates a share, adds a task that sends it to another appliance, and waits for the first
// run. It returns the task's name and the share's path.
func (a *Appliance) Replicates(share string, to *Appliance) (task, path string) {
	a.T.Helper()
	path = a.Share(share)
	a.Must("task", "add", share, "--to", to.Name, "--pool", "tank", "--every", "3600")
	task = share + "-" + to.Name
	a.Eventually(Patience, "the first run of "+task+" is ok", func() bool {
		runs := Items[control.Run](a, "task", "history", task)
		return len(runs) > 0 && runs[0].Result == control.ResultOK
	})
	return task, path
}

// Begin requests a run of a task and returns the run's number.
func (a *Appliance) Begin(task string) uint64 {
	a.T.Helper()
	started, err := control.Call(a.T.Context(), a.Client, control.RouteTaskRun, control.RunTask{Task: task})
	if err != nil {
		a.T.Fatal(err)
	}
	return started.Value.Run
}

// IsOver returns a task's newest run and reports whether it has ended and has at least the given number.
func (a *Appliance) IsOver(task string, number uint64) (control.Run, bool) {
	a.T.Helper()
	runs := Items[control.Run](a, "task", "history", task, "-n", "1")
	if len(runs) == 0 {
		return control.Run{}, false
	}
	return runs[0], runs[0].Number >= number && runs[0].Result.Final()
}

// Sends returns a task's runs, newest first, omitting those that found no changes. Such a run can occur
// when a test requests one just as another is ending.
func (a *Appliance) Sends(task string) []control.Run {
	a.T.Helper()
	return slices.DeleteFunc(Items[control.Run](a, "task", "history", task), func(r control.Run) bool {
		return r.Result == control.ResultUnchanged
	})
}

// Pings sends a ping from a to b and returns its error.
func (a *Appliance) Pings(b *Appliance) error {
	_, err := control.Call(a.T.Context(), a.Client, control.RoutePing, control.ApplianceRequest{Appliance: b.Name})
	return err
}

// Rules loads an nft ruleset (nft(8)) in the appliance's namespace.
func (a *Appliance) Rules(text string) {
	a.T.Helper()
	cmd := a.Inside("nft", "-f", "-")
	cmd.Stdin = strings.NewReader(text)
	if out, err := cmd.CombinedOutput(); err != nil {
		a.T.Fatalf("%s: nft: %v\n%s", a.Name, err, out)
	}
}

// Overview returns the mesh status and the duration of the request.
func (a *Appliance) Overview() (control.Answer[control.Status], time.Duration) {
	a.T.Helper()
	start := time.Now()
	answer, err := control.Call(a.T.Context(), a.Client, control.RouteStatus, control.StatusRequest{})
	if err != nil {
		a.T.Fatalf("%s: status: %v", a.Name, err)
	}
	return answer, time.Since(start)
}

// Finished waits until the task's newest run has ended and has at least the given number, then returns
// it.
func (a *Appliance) Finished(task string, number uint64) (run control.Run) {
	a.T.Helper()
	a.Eventually(2*time.Minute, "the end of a run of "+task, func() (ended bool) {
		run, ended = a.IsOver(task, number)
		return ended
	})
	return run
}

// Hook installs script as the appliance's hook with the given name.
func (a *Appliance) Hook(name, script string) {
	a.T.Helper()
	dir := filepath.Join(a.Dir, "hooks")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		a.T.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, name), []byte(script), 0o755); err != nil {
		a.T.Fatal(err)
	}
}

// TwoPaired returns two running, paired appliances and the path of a share on a. Appliance a may write
// to b's pool.
func TwoPaired(t *testing.T) (a, b *Appliance, share string) {
	t.Helper()
	l := New(t, "nas-a", "nas-b")
	a, b = l.Nodes[0], l.Nodes[1]
	share = a.Share("photos")
	a.Start()
	b.Start()
	Pair(a, b)
	return a, b, share
}

// Outcomes returns the number and result of each run of a task, oldest first. It fails the test if the
// target's history has an entry that the source's lacks.
func Outcomes(a, b *Appliance, task, replica string) []string {
	a.T.Helper()
	var sent, received []string
	for _, r := range Items[control.Run](a, "task", "history", task, "-n", "1000") {
		sent = append(sent, fmt.Sprintf("%d %s", r.Number, r.Result))
	}
	for _, r := range Items[control.Run](b, "receive", "history", replica, "-n", "1000") {
		received = append(received, fmt.Sprintf("%d %s", r.Number, r.Result))
	}
	slices.Reverse(sent)
	slices.Reverse(received)
	for _, r := range received {
		if !slices.Contains(sent, r) {
			a.T.Errorf("the target's history has %q, but the source's is %q", r, sent)
		}
	}
	return sent
}

func Progress(a *Appliance, task string) *control.Run {
	for _, t := range Items[control.Task](a, "task", "list") {
		if t.Name == task {
			return t.Progress
		}
	}
	return nil
}

// AwaitWarning returns the first warning with the given code.
func (a *Appliance) AwaitWarning(code string) (found control.Condition) {
	a.T.Helper()
	a.Eventually(Patience, "the warning "+code, func() bool {
		status, err := control.Call(a.T.Context(), a.Client, control.RouteStatus, control.StatusRequest{})
		return err == nil && slices.ContainsFunc(status.Value.Warnings, func(c control.Condition) bool {
			found = c
			return c.Code == code
		})
	})
	return found
}

// StandIn fails over to b while a is off, runs a script in b's pool, and hands photos back.
func StandIn(a, b *Appliance, script string) {
	a.T.Helper()
	a.Kill(syscall.SIGTERM)
	b.Must("failover", "--all", "--from", a.Name, "--yes")
	b.InPool(script)
	a.Start()
	b.Eventually(Patience, "the source is back", func() bool { return b.Pings(a) == nil })
	b.Must("handover", "photos", "--to", a.Name)
}
