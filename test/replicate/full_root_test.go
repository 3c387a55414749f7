//go:build root

package replicate

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

// The target keeps its state on the pool, which is full before the run begins.
//
//test:full
func TestFullStateDisk_TargetRespondsAndRecovers(t *testing.T) {
	l := lab.NewWithPoolSize(t, 1<<30, "nas-a", "nas-b")
	a, b := l.Nodes[0], l.Nodes[1]
	b.Dir = filepath.Join(b.Pool.Path(), "system")
	if err := os.Mkdir(b.Dir, 0o700); err != nil {
		t.Fatal(err)
	}
	b.Client = control.NewClient(b.Socket(), 10*time.Second)
	a.Start()
	b.Start()
	lab.Pair(a, b)
	photos := a.Share("photos")
	lab.Fill(t, photos, "one", 8<<20)
	a.Must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600")
	a.Must("task", "run", "photos-nas-b", "--wait")
	kept := lab.Outcomes(a, b, "photos-nas-b", "photos@nas-a")

	lab.Fill(t, photos, "two", 8<<20)
	first := b.FillUp("fill")
	a.Refuses(8, "nas-b:tank", "task", "run", "photos-nas-b", "--wait")
	second := b.FillUp("more") // use up the space freed by the reserve file
	a.Refuses(8, "the disk of its state is full", "task", "run", "photos-nas-b", "--wait")
	b.Must("receive", "list")
	if text, _, _ := b.Run("status", "--verbose"); !strings.Contains(text, "is full") {
		t.Errorf("status does not report the full disk:\n%s", text)
	}
	if left := b.Staged(); len(left) != 0 {
		t.Errorf("staging: %q", left)
	}

	first()
	second()
	a.Must("task", "run", "photos-nas-b", "--wait")
	now := lab.Outcomes(a, b, "photos-nas-b", "photos@nas-a")
	for _, was := range kept {
		if !strings.Contains(strings.Join(now, "\n"), was) {
			t.Errorf("%q is not in the history any more: %q", was, now)
		}
	}
	b.Kill(syscall.SIGKILL)
	b.Start()
	if again := lab.Outcomes(a, b, "photos-nas-b", "photos@nas-a"); strings.Join(again, ", ") != strings.Join(now, ", ") {
		t.Errorf("history after a kill %q, before %q", again, now)
	}
}

// A source that cannot record a run must not start it, and must report the reason.
//
//test:full
func TestFullStateDisk_SourceWaitsForSpace(t *testing.T) {
	t.Parallel()
	l := lab.NewWithPoolSize(t, 1<<30, "nas-a", "nas-b")
	a, b := l.Nodes[0], l.Nodes[1]
	a.Dir = filepath.Join(a.Pool.Path(), "system")
	if err := os.Mkdir(a.Dir, 0o700); err != nil {
		t.Fatal(err)
	}
	a.Start()
	b.Start()
	lab.Pair(a, b)
	photos := a.Share("photos")
	a.Must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "60")
	a.Must("task", "run", "photos-nas-b", "--wait")
	lab.Fill(t, photos, "one", 1<<20)
	b.Kill(syscall.SIGKILL)
	a.Run("task", "run", "photos-nas-b", "--wait") // fails and schedules a retry
	// A background write during the fill would free the reserve file, and the fill would take its space.
	if err := a.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	first := a.FillUp("fill")
	if err := a.Process.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	a.Must("task", "edit", "photos-nas-b", "--keep-source", "3")
	second := a.FillUp("more") // use up the space freed by the reserve file
	b.Start()
	a.Eventually(2*lab.Patience, "the task reports the full disk", func() bool {
		return strings.Contains(a.Must("task", "list"), "until space is freed")
	})
	for range 3 {
		a.Refuses(problem.ExitFailure, "until space is freed", "task", "run", "photos-nas-b", "--wait")
	}
	if tries := strings.Count(lab.ReadText(t, a.Daemon().LogFile()), "run not recorded"); tries > 1 {
		t.Errorf("%d runs that could not be recorded", tries)
	}
	first()
	second()
	defer func() {
		if t.Failed() {
			t.Log(a.Run("status"))
		}
	}()
	a.Eventually(3*lab.Patience, "the task recovers", func() bool { return strings.Contains(a.Must("task", "list"), "ok") })
}
