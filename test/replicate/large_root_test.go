//go:build root

package replicate

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/test/support/lab"
	"btrmesh/test/support/testtier"
)

// startIdlePair gives a many tasks to b, and a long history unless rows is zero.
func startIdlePair(a, b *lab.Appliance, tasks, rows int) {
	a.T.Helper()
	a.Start()
	b.Start()
	lab.Pair(a, b)
	for i := range tasks {
		name := fmt.Sprintf("share-%03d", i)
		a.Share(name)
		a.Must("task", "add", name, "--to", "nas-b", "--pool", "tank", "--every", "86400")
	}
	a.Eventually(10*lab.Patience, "all first runs are ok", func() bool {
		return !slices.ContainsFunc(lab.Items[control.Task](a, "task", "list"), func(task control.Task) bool {
			return task.State != control.StateOK
		})
	})
	a.Kill(syscall.SIGTERM)
	if rows > 0 {
		seedHistory(a, tasks, rows)
	}
	a.Start()
}

// awaitQuiet waits until the appliances have written nothing for the given time.
func awaitQuiet(quiet time.Duration, appliances ...*lab.Appliance) {
	written := func() (sum int64) {
		for _, a := range appliances {
			sum += bytesWritten(a)
		}
		return sum
	}
	appliances[0].Eventually(10*lab.Patience, "startup and the first health check have finished", func() bool {
		before := written()
		time.Sleep(quiet)
		return written() == before
	})
}

// BenchmarkIdleTasks compares the CPU time of an appliance with 200 tasks that are not due with that of the previous release.
// Only the current one gets a long history, because adding it would migrate the other's state.
func BenchmarkIdleTasks(b *testing.B) {
	start := func(program string, rows int) *lab.Appliance {
		l := lab.NewWithPoolSize(b, 8<<30, "nas-a", "nas-b")
		for _, a := range l.Nodes {
			a.Binary = program
		}
		startIdlePair(l.Nodes[0], l.Nodes[1], 200, rows)
		return l.Nodes[0]
	}
	previous := start(lab.PreviousRelease().Binary(b), 0)
	current := start(lab.Program(b), 5000)
	awaitQuiet(70*time.Second, previous, current)
	currentBefore := current.ProcessorTime()
	previousBefore := previous.ProcessorTime()
	for b.Loop() {
		time.Sleep(4 * time.Minute) // Go collects the garbage of an idle process every two minutes
	}
	lab.CompareCPU(b, current.ProcessorTime()-currentBefore, previous.ProcessorTime()-previousBefore)
}

// An idle appliance must use few resources, even with many tasks and a long history. This test shares the machine with
// others, so BenchmarkIdleTasks has the strict CPU limit.
//
//test:full
func TestDaemon_IdleCostWithManyTasks(t *testing.T) {
	tasks, rows := testtier.Choose(10, 200), testtier.Choose(500, 5000)
	names := []string{"nas-a", "nas-b"}
	for i := range testtier.Choose(1, 10) {
		names = append(names, fmt.Sprintf("nas-%02d", i+3))
	}
	l := lab.NewWithPoolSize(t, 8<<30, names...)
	a, b, others := l.Nodes[0], l.Nodes[1], l.Nodes[2:]
	startIdlePair(a, b, tasks, rows)
	awaitQuiet(testtier.Choose(2*time.Second, 70*time.Second), a)

	was, written := a.ProcessorTime(), bytesWritten(a)
	idle := testtier.Choose(5*time.Second, time.Minute)
	time.Sleep(idle)
	share, resident, writes := float64(a.ProcessorTime()-was)/float64(idle), a.Resident(), bytesWritten(a)-written
	t.Logf("%d tasks, up to %d runs each: %.2f %% of a core, %d MiB resident, %d bytes written in %s",
		tasks, rows, 100*share, resident>>20, writes, idle)
	if share > 0.1 || resident > 150<<20 || writes > 0 {
		t.Errorf("idle daemon used %.2f %% of a core and %d MiB, and wrote %d bytes; want at most 10, 150 and 0",
			100*share, resident>>20, writes)
	}
	for _, other := range others {
		other.Start()
		lab.Pair(a, other)
	}
	cookie := a.LogIn()
	wantSmallPage := func(path, text string) {
		if page := a.Page(path, cookie); len(page) > 100<<10 || !strings.Contains(page, text) {
			t.Errorf("%s has %d bytes, want at most 100 KiB with %q: %.500s", path, len(page), text, page)
		}
	}
	for what, ask := range map[string]func(){
		"web UI overview":     func() { wantSmallPage("/", fmt.Sprintf("All %d replicated shares are safe", tasks)) },
		"web UI shares":       func() { wantSmallPage("/shares", "share-000") },
		"one page of history": func() { _ = lab.Items[control.Run](a, "task", "history", "share-000-nas-b") },
		"mesh status":         func() { a.Overview() },
	} {
		asked := time.Now()
		ask()
		t.Logf("%s: %s", what, time.Since(asked).Round(time.Millisecond))
	}
	lab.MustRun(t, "ip", "link", "set", others[0].Wire, "down")
	slowest := time.Duration(0)
	for end := time.Now().Add(testtier.Choose(5*time.Second, 30*time.Second)); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		_, took := a.Overview()
		slowest = max(slowest, took)
	}
	t.Logf("slowest mesh status with 1 of %d appliances unreachable: %s", len(l.Nodes), slowest.Round(time.Millisecond))
}

// seedHistory adds rows runs to the first task's history and a tenth as many to each other task's. The
// daemon must be stopped.
func seedHistory(a *lab.Appliance, tasks, rows int) {
	a.T.Helper()
	store, closeStore := a.OpenStore()
	defer closeStore()
	for i := range tasks {
		if i == 1 {
			rows /= 10 // only the first task gets the full history
		}
		for range rows / batch {
			if err := store.Update(func(tx *state.Tx) error { return repeatRun(tx, fmt.Sprintf("share-%03d-nas-b", i)) }); err != nil {
				a.T.Fatal(err)
			}
		}
	}
}

// batch is the number of runs stored per transaction. It must divide every history length.
const batch = 50

// repeatRun appends batch copies of a task's last run to its history.
func repeatRun(tx *state.Tx, task string) error {
	run, _, err := tx.LastRun(task)
	if err != nil {
		return err
	}
	for range batch {
		run.Number++
		if err := tx.PutRun(run); err != nil {
			return err
		}
	}
	return tx.ChangeTask(task, func(t *state.Task) { t.NextRun = run.Number + 1 })
}

// bytesWritten returns the number of bytes that the daemon has written to storage. See proc_pid_io(5).
func bytesWritten(a *lab.Appliance) int64 {
	a.T.Helper()
	_, rest, _ := strings.Cut(lab.ReadText(a.T, fmt.Sprintf("/proc/%d/io", a.Process.PID())), "\nwrite_bytes: ")
	line, _, _ := strings.Cut(rest, "\n")
	return lab.Number(a.T, line)
}
