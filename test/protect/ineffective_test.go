package protect

import (
	"strings"
	"testing"

	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestProtect_NamesIneffectiveParts(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		want := func(text string, req control.SetPolicy) {
			a.T.Helper()
			req.DryRun = true
			got := phrase.Join(a.MustProtect(req).Caveats, "\n").String()
			if !strings.Contains(got, text) || (got == "") != (text == "") {
				a.T.Errorf("the warnings are %q, want %q", got, text)
			}
		}
		a.Write("docs", map[string]string{"private/diary": "secret", "apps/config": "1"})
		a.NewShare("docs/apps/cache", nil)
		want("", control.SetPolicy{Exclude: []string{"docs/apps/cache", "tank:ph*", "photos/raw/"}})

		a.Set("docs-nas-b", `{"every_seconds":900}`)
		edited, err := a.EditPolicy(a.Ctx(), control.SetPolicy{Name: "everything", Set: task.Patch{EverySeconds: new(int64(300))}})
		a.Check(err)
		wantWords(t, phrase.Join(edited.Caveats, "\n").String(), "keep their own settings", "docs-nas-b")
		want("", control.SetPolicy{Set: task.Patch{EverySeconds: new(int64(300))}})
		if got := a.Shown("docs-nas-b").EverySeconds; got != 300 {
			t.Errorf("docs still runs every %d seconds", got)
		}

		a.MustAddVault("usb")
		a.MustProtect(meshtest.HourlyTo("usb"))
		want("", control.SetPolicy{Exclude: []string{"docs"}})
		for _, name := range []string{"docs-nas-b", "docs-usb"} {
			if a.Shown(name).Enabled {
				t.Errorf("%s still copies the excluded share", name)
			}
		}
		want("", control.SetPolicy{Set: task.Patch{KeepTarget: new("1 year")}})
		want("", control.SetPolicy{Name: "usb", Exclude: []string{"docs"}, Set: task.Patch{KeepTarget: new("1 year")}})
		want("--replace-after", control.SetPolicy{Name: "usb", ReplaceAfterSeconds: new(int64(3600))})
	})
}

func TestEditTask_WarnsIfItIsArchived(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		a.MustProtect(control.SetPolicy{Exclude: []string{"docs"}})
		if got := a.Set("docs-nas-b", `{"keep_target":"last=900"}`).Caveats; !phrase.Join(got, "\n").Mentions("is archived") {
			a.T.Errorf("the warnings are %q", got)
		}
	})
}

func TestRollback_WarnsOfATimeInTheFuture(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		for to, want := range map[string]bool{"11pm": true, "today": false, "now": false, "latest": false} {
			got := a.Succeeds(a.TryRollback(control.Rollback{Shares: []string{"docs"}, To: to})).Warnings
			if strings.Contains(strings.Join(got.Strings(), "\n"), "in the future") != want {
				a.T.Errorf("%s: the warnings are %q", to, got)
			}
		}
	})
}

func TestProtect_NamesAnotherPolicyThatExcludesTheShare(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		a.AutoPools = true
		a.AddDisks()
		a.MustProtect(meshtest.HourlyTo("nas-a:usb1"))
		a.MustEditPolicy(control.SetPolicy{Exclude: []string{"docs"}})
		change, err := a.Protect(a.Ctx(), control.Protect{Names: []string{"docs"}})
		a.Check(err)
		wantWords(t, phrase.Join(change.Caveats, "\n").String(), "use --policy everything")
	})
}
