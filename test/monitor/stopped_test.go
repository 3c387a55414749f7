package monitor

import (
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestStopped_PlaceOfADisabledPolicyIsNotOK(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		a.MustAddVault("usb")
		a.MustProtect(meshtest.HourlyTo("usb"))
		_, err := a.EditPolicy(a.Ctx(), control.SetPolicy{Name: "usb", Enabled: new(false)})
		a.Check(err)
		for _, wait := range []time.Duration{time.Second, time.Hour} {
			time.Sleep(wait)
			if places := say.Places(a.Overview()); len(places) != 2 || places[0].Text != "paused" || places[1].Text != "ok" {
				a.T.Errorf("after %s, the places are %+v", wait, places)
			}
		}
	})
}

func TestStopped_NameOfAShareLeadsToItsArchivedTasks(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		a.NewShare("docs-2026", map[string]string{"letter": "good"}) // the name of its task starts with "docs"
		a.MustProtect(control.SetPolicy{Exclude: []string{"docs"}})
		_, err := a.DisableTask(a.Ctx(), control.DisableTask{Task: "docs", Release: true})
		meshtest.WantError(a.T, err, problem.CodeTaskNotFound, "archived", "docs-nas-b")
		a.WantTasks("docs-2026-nas-b photos-nas-b photos-raw-nas-b")
	})
}

//test:full
func TestStopped_TasksOfAFinishedFailback(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.Grant(b)
		b.NewShare("music", map[string]string{"song": "good"})
		b.MustProtect(control.SetPolicy{}, "music")
		a.Crash()
		time.Sleep(time.Minute)
		b.Succeeds(b.TryFailover(a))
		a.Start()
		a.Cluster.Advance(10 * time.Minute)
		st := a.Overview()
		if caveat := say.Caveat(st); st.Verdict.Level != "" || !strings.Contains(caveat, "keep clients away") {
			a.T.Errorf("the returned appliance says %q", st.Verdict.Text+caveat)
		}

		b.HandOverAll(a)
		if synced := b.WantSynced(); len(synced.Disabled) != 3 || len(synced.Returned) > 0 {
			b.T.Errorf("before the failback, %q are disabled and %q have returned", synced.Disabled, synced.Returned)
		}
		a.Succeeds(a.TryFailback(b))
		time.Sleep(time.Minute)
		if synced := b.WantSynced(); len(synced.Disabled) != 3 || !slices.Equal(synced.Returned, synced.Disabled) {
			b.T.Errorf("of the disabled tasks %q, only %q have returned", synced.Disabled, synced.Returned)
		}
		browser := b.Browse()
		if strings.Contains(browser.Get("/send").Body.String(), "docs-nas-a") {
			b.T.Error("the task is still among the current ones")
		}
		browser.WantText("/send?archived=yes", "docs-nas-a")
	})
}
