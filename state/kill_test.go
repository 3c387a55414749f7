package state

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
)

// childDir is the environment variable that makes the test binary the child process of
// TestStore_SurvivesKill.
const childDir = "STATE_TEST_CHILD_DIR"

// TestStore_KillHelperProcess is the child process. Each transaction increments a task's counter and
// adds a run. Committed numbers go to standard output.
func TestStore_KillHelperProcess(t *testing.T) {
	dir := os.Getenv(childDir)
	if dir == "" {
		return
	}
	s := onDisk(t, dir)
	for n := nextRun(t, s) + 1; ; n++ {
		update(t, s, func(tx *Tx) error {
			if err := tx.PutTask(Task{Name: "a", NextRun: n}); err != nil {
				return err
			}
			return tx.PutRun(Run{Task: "a", Number: n, Side: Send, State: Planned})
		})
		fmt.Println("acknowledged", n)
	}
}

func TestStore_SurvivesKill(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "state")
	var acknowledged uint64
	for round := range 6 {
		last := killedAfter(t, dir, 20+17*round)
		if last <= acknowledged {
			t.Fatalf("round %d went on from %d, not from %d", round, last, acknowledged)
		}
		acknowledged = last
		checkCount(t, dir, acknowledged)
	}
}

// killedAfter runs the child, kills it after the given number of writes, and returns the last
// number that it acknowledged.
func killedAfter(t *testing.T, dir string, writes int) uint64 {
	t.Helper()
	cmd := exec.Command(os.Args[0], "-test.run=^TestStore_KillHelperProcess$")
	cmd.Env = append(os.Environ(), childDir+"="+dir)
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	var last uint64
	var lastLine string
	for lines := bufio.NewScanner(out); lines.Scan(); {
		lastLine = lines.Text()
		var n uint64
		if _, err := fmt.Sscanf(lastLine, "acknowledged %d", &n); err != nil {
			continue
		}
		last = n
		if writes--; writes == 0 {
			_ = cmd.Process.Kill() // keep reading its remaining output
		}
	}
	if err := cmd.Wait(); cmd.ProcessState.ExitCode() != -1 {
		t.Fatalf("the child was not killed: %v, %q", err, lastLine)
	}
	return last
}

// checkCount checks that the store holds want writes, plus at most one unacknowledged write, and
// that the task and its runs agree.
func checkCount(t *testing.T, dir string, want uint64) {
	t.Helper()
	s := onDisk(t, dir)
	defer closed(t, s)
	got := nextRun(t, s)
	if got != want && got != want+1 {
		t.Errorf("acknowledged %d, stored %d", want, got)
	}
	err := s.View(func(tx *Tx) error {
		runs, err := tx.OpenRuns()
		if uint64(len(runs)) != got {
			t.Errorf("%s runs of %d", strconv.Itoa(len(runs)), got)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}
