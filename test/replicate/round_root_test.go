//go:build root

package replicate

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
)

// hookDir holds the real hooks of a simulated appliance.
type hookDir struct {
	t        *testing.T
	dir, log string
}

func withHooks(t *testing.T, m *meshtest.Member) hookDir {
	t.Helper()
	h := hookDir{t: t, dir: t.TempDir(), log: filepath.Join(t.TempDir(), "log")}
	m.Configure = func(cfg *mesh.Config) { cfg.Hooks = h.dir }
	m.Restart()
	time.Sleep(10 * time.Second)
	return h
}

// set installs a hook that logs its share before it runs a script.
func (h hookDir) set(name, script string) {
	h.t.Helper()
	text := "#!/bin/sh\necho $BTRMESH_SHARE >>" + h.log + "\n" + script + "\n"
	if err := os.WriteFile(filepath.Join(h.dir, name), []byte(text), 0o755); err != nil {
		h.t.Fatal(err)
	}
}

// wantRuns checks the shares for which hooks have run since the last call.
func (h hookDir) wantRuns(when string, want ...string) {
	h.t.Helper()
	logged, err := os.ReadFile(h.log)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		h.t.Fatal(err)
	}
	if got := strings.Fields(string(logged)); !slices.Equal(got, want) {
		h.t.Errorf("%s, the hooks ran for %q, want %q", when, got, want)
	}
	if err := os.RemoveAll(h.log); err != nil {
		h.t.Fatal(err)
	}
}

func protectEvery(a *meshtest.Member, every time.Duration, to ...string) {
	_, err := a.AddPolicy(a.Ctx(), control.SetPolicy{
		Name: "everything", All: true, To: to, Set: task.Patch{EverySeconds: new(int64(every.Seconds()))},
	})
	a.Check(err)
}

//test:full
func TestHooks_BeforeCheckRunsOncePerShareAndRound(t *testing.T) {
	meshtest.WithAlertMesh(t, func(m *meshtest.AlertMesh) {
		const every = 5 * time.Minute
		a := m.A
		hooks := withHooks(t, a)
		hooks.set("before-check", "")
		a.NewTree()
		protectEvery(a, every, "nas-b", "nas-c")
		time.Sleep(time.Minute)
		hooks.wantRuns("for the first copies", "photos")
		time.Sleep(every)
		hooks.wantRuns("for an unchanged share", "photos")
		a.WriteTree("2")
		time.Sleep(every)
		hooks.wantRuns("for a changed share", "photos")

		for _, version := range []string{"3", "4"} {
			a.WriteTree(version)
			a.WantSynced()
			time.Sleep(time.Second)
			hooks.wantRuns("for a sync", "photos")
		}
		a.WriteTree("5")
		_, err := a.CreateSnapshot(a.Ctx(), control.CreateSnapshot{Share: "photos"})
		a.Check(err)
		time.Sleep(time.Minute)
		hooks.wantRuns("for a manual snapshot", "photos")

		hooks.set("before-check", "exit 1")
		a.WantSyncFailure("before-check failed")
		hooks.wantRuns("for a sync that fails", "photos")
		hooks.set("before-check", "")
		time.Sleep(2 * time.Minute)
		hooks.wantRuns("for the retries", "photos")

		a.WantSynced()
		hooks.wantRuns("for a sync", "photos")
		m.B.Halt()
		m.C.Halt()
		time.Sleep(2*every + time.Minute)
		hooks.wantRuns("in two intervals without a place", "photos", "photos")
	})
}

//test:full
func TestHooks_FailedAfterSnapshotIsReportedUntilItSucceeds(t *testing.T) {
	meshtest.WithAlertPair(t, func(m *meshtest.AlertMesh) {
		a := m.A
		hooks := withHooks(t, a)
		hooks.set("after-snapshot", "echo '<b>no</b> such container'; exit 1")
		a.NewTree()
		protectEvery(a, 5*time.Minute, "nas-b")
		m.WantAlerts(2*time.Minute, "nas-a degraded hook.failed")
		hooks.wantRuns("for the first copies", "photos")
		a.Browse().WantText("/", "&lt;b&gt;no&lt;/b&gt; such container")
		a.Browse().WantText("/", "1 problem needs attention")

		a.Restart()
		m.WantAlerts(7 * time.Minute)
		hooks.wantRuns("for an unchanged share")
		if exit := a.Overview().Exit(); exit != problem.ExitOK {
			t.Errorf("status --check exits with %d", exit)
		}
		a.WantCondition(warncode.HookFailed, true)
		if warnings := a.WantSynced().Warnings; len(warnings) != 1 || !strings.Contains(warnings[0], "such container") {
			t.Errorf("sync warns of %q", warnings)
		}
		hooks.wantRuns("for a sync", "photos")

		hooks.set("after-snapshot", "")
		a.WriteTree("2")
		m.WantAlerts(7*time.Minute, "nas-a resolved hook.failed")
		a.WantCondition(warncode.HookFailed, false)

		hooks.set("after-snapshot", "exit 1")
		a.WriteTree("3")
		m.WantAlerts(7*time.Minute, "nas-a degraded hook.failed")
		_, err := a.DismissNotice(a.Ctx(), control.DismissNotice{Code: warncode.HookFailed})
		a.Check(err)
		m.WantAlerts(2*time.Minute, "nas-a resolved hook.failed")
	})
}
