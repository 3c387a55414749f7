//go:build root

package test

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/state"
)

// An idle appliance must use few resources, even with many tasks and a long history. The documented CPU
// limit needs an idle machine, so only test/run -long enforces it.
func TestDaemon_IdleCostWithManyTasks(t *testing.T) {
	tasks, rows := inLongForm(10, 200), inLongForm(500, 5000)
	names := []string{"nas-a", "nas-b"}
	for i := range inLongForm(1, 10) {
		names = append(names, fmt.Sprintf("nas-%02d", i+3))
	}
	l := newLabOf(t, 8<<30, names...)
	a, b, others := l.nodes[0], l.nodes[1], l.nodes[2:]
	a.start()
	b.start()
	pair(a, b)
	for i := range tasks {
		name := fmt.Sprintf("share-%03d", i)
		a.share(name)
		a.must("task", "add", name, "--to", "nas-b", "--pool", "tank", "--every", "86400")
	}
	a.eventually(10*patience, "all first runs are ok", func() bool {
		return !slices.ContainsFunc(items[control.Task](a, "task", "list"), func(task control.Task) bool {
			return task.State != control.StateOK
		})
	})
	a.kill(syscall.SIGTERM)
	a.seedHistory(tasks, rows)
	a.start()
	a.eventually(10*patience, "startup and the first health check have finished", func() bool {
		written := a.written()
		time.Sleep(lasting(2*time.Second, 70*time.Second))
		return a.written() == written
	})

	was, written := a.processorTime(), a.written()
	idle := lasting(5*time.Second, time.Minute)
	time.Sleep(idle)
	share, resident, writes := float64(a.processorTime()-was)/float64(idle), a.resident(), a.written()-written
	t.Logf("%d tasks, up to %d runs each: %.2f %% of a core, %d MiB resident, %d bytes written in %s",
		tasks, rows, 100*share, resident>>20, writes, idle)
	if share > float64(inLongForm(100, 3))/1000 || resident > 150<<20 || writes > 0 {
		t.Errorf("idle daemon used %.2f %% of a core and %d MiB, and wrote %d bytes; want at most 0.3, 150 and 0",
			100*share, resident>>20, writes)
	}
	for _, other := range others {
		other.start()
		pair(a, other)
	}
	cookie := a.logIn()
	for what, ask := range map[string]func(){
		"web UI overview": func() {
			if page := a.page("/", cookie); len(page) > 100<<10 || !strings.Contains(page, "share-000") {
				t.Errorf("the page has %d bytes, want at most 100 KiB: %.500s", len(page), page)
			}
		},
		"one page of history": func() { _ = items[control.Run](a, "task", "history", "share-000-nas-b") },
		"mesh status":         func() { a.overview() },
	} {
		asked := time.Now()
		ask()
		t.Logf("%s: %s", what, time.Since(asked).Round(time.Millisecond))
	}
	mustRun(t, "ip", "link", "set", others[0].wire, "down")
	slowest := time.Duration(0)
	for end := time.Now().Add(lasting(5*time.Second, 30*time.Second)); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		_, took := a.overview()
		slowest = max(slowest, took)
	}
	t.Logf("slowest mesh status with 1 of %d appliances unreachable: %s", len(l.nodes), slowest.Round(time.Millisecond))
}

// logIn logs in to the web UI and returns the session cookie.
func (a *appliance) logIn() string {
	a.t.Helper()
	_, path, _ := strings.Cut(a.must("web", "url"), ":8485")
	_, cookie, found := strings.Cut(a.page(strings.TrimSpace(path), ""), "Set-Cookie: ")
	if !found {
		a.t.Fatal("the link does not log in")
	}
	cookie, _, _ = strings.Cut(cookie, ";")
	return cookie
}

// page requests a web UI path from inside the appliance's namespace and returns the response, including
// its headers.
func (a *appliance) page(path, cookie string) string {
	a.t.Helper()
	request := fmt.Sprintf("GET %s HTTP/1.0\r\nHost: 127.0.0.1\r\nCookie: %s\r\n\r\n", path, cookie)
	const script = `exec 3<>/dev/tcp/127.0.0.1/8485; printf %s "$0" >&3; cat <&3`
	answer, err := a.inside("bash", "-c", script, request).Output()
	if err != nil {
		a.t.Fatal(err)
	}
	return string(answer)
}

// openStore opens the database of a stopped daemon. Closing it waits for the children that other tests have
// forked, because they share Badger's lock until they call exec.
func (a *appliance) openStore() (store *state.Store, closeStore func()) {
	a.t.Helper()
	dir := filepath.Join(a.dir, "state", "state")
	if _, err := os.Stat(dir); err != nil {
		a.t.Fatal(err)
	}
	store, _, err := state.Open(dir, "", slog.New(slog.DiscardHandler))
	if err != nil {
		a.t.Fatal(err)
	}
	return store, func() {
		syscall.ForkLock.RLock()
		defer syscall.ForkLock.RUnlock()
		if err := store.Close(); err != nil {
			a.t.Error(err)
		}
	}
}

// seedHistory adds rows runs to the first task's history and a tenth as many to each other task's. The
// daemon must be stopped.
func (a *appliance) seedHistory(tasks, rows int) {
	a.t.Helper()
	store, closeStore := a.openStore()
	defer closeStore()
	for i := range tasks {
		if i == 1 {
			rows /= 10 // only the first task gets the full history
		}
		for range rows / batch {
			if err := store.Update(func(tx *state.Tx) error { return repeatRun(tx, fmt.Sprintf("share-%03d-nas-b", i)) }); err != nil {
				a.t.Fatal(err)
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

// written returns the number of bytes that the daemon has written to storage. See proc_pid_io(5).
func (a *appliance) written() int64 {
	a.t.Helper()
	_, rest, _ := strings.Cut(readText(a.t, fmt.Sprintf("/proc/%d/io", a.cmd.Process.Pid)), "\nwrite_bytes: ")
	line, _, _ := strings.Cut(rest, "\n")
	return number(a.t, line)
}
