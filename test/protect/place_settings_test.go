package protect

import (
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
)

func wantEvery(m *meshtest.Member, seconds int64, names ...string) {
	m.T.Helper()
	for _, name := range names {
		if got := m.Shown(name).EverySeconds; got != seconds {
			m.T.Errorf("%s runs every %d s, want %d s", name, got, seconds)
		}
	}
}

func wantOnePolicy(m *meshtest.Member) {
	m.T.Helper()
	all, err := m.Policies(m.Ctx(), control.None{})
	m.Check(err)
	if len(all) != 1 {
		m.T.Errorf("there are %d policies", len(all))
	}
}

func TestProtect_SettingOfAPlaceNeedsNoPolicy(t *testing.T) {
	for name, selection := range map[string]control.SetPolicy{"chosen": {Copies: 2}, "named": {To: []string{"nas-b", "nas-c"}}} {
		t.Run(name, func(t *testing.T) {
			withHolders(t, func(_ *meshtest.Cluster, a *meshtest.Member) {
				a.MustProtect(selection)
				wantEdit(a, every(3600, "nas-c"), nil, "photos-nas-c", "music-nas-c")
				wantEdit(a, every(600, "nas-b"), nil, "photos-nas-b", "music-nas-b")
				a.MustProtect(control.SetPolicy{Set: task.Patch{KeepTarget: new("2y")}})
				wantOnePolicy(a)
				wantWords(t, exceptionsOf(a, "everything"), "all shares → nas-c:tank: frequency 1h")

				a.NewShare("later", nil)
				time.Sleep(time.Minute)
				wantEvery(a, 3600, "photos-nas-c", "later-nas-c")
				wantEvery(a, 600, "photos-nas-b", "later-nas-b")
				for _, name := range []string{"photos-nas-b", "music-nas-c", "later-nas-c"} {
					wantRules(a, name, "yearly=")
				}

				a.MustProtect(every(900))
				wantEvery(a, 900, "photos-nas-b", "photos-nas-c", "later-nas-c")
				if listed := exceptionsOf(a, "everything"); listed != "" {
					t.Errorf("the places still have settings of their own: %s", listed)
				}
			})
		})
	}
}

//test:full
func TestPolicyEdit_LeavesMoreSpecificSettings(t *testing.T) {
	withHolders(t, func(_ *meshtest.Cluster, a *meshtest.Member) {
		a.MustProtect(control.SetPolicy{Copies: 2})
		a.MustProtect(every(3600, "nas-c"))
		a.MustProtect(every(120, "nas-b"), "photos")
		wantWords(t, editPolicy(a, every(900).Set), "Frequency")
		wantEvery(a, 900, "music-nas-b")
		wantEvery(a, 120, "photos-nas-b")
		wantEvery(a, 3600, "photos-nas-c", "music-nas-c")

		a.NewShare("photos/raw", nil)
		time.Sleep(time.Minute)
		wantEvery(a, 120, "photos-raw-nas-b")
	})
}

//test:full
func TestProtect_KeepsTheLongerHistoryOfAPlace(t *testing.T) {
	withHolders(t, func(_ *meshtest.Cluster, a *meshtest.Member) {
		a.MustProtect(control.SetPolicy{Copies: 2})
		a.MustProtect(control.SetPolicy{To: []string{"nas-c"}, Set: task.Patch{KeepTarget: new("5y")}})
		done := a.MustProtect(control.SetPolicy{Set: task.Patch{KeepTarget: new("5"), WhenFull: new(task.Thin)}})
		facts := say.Style{}.Protected(done)
		wantWords(t, strings.Join(phrase.Strings(say.Texts(facts)), "\n"), "→ 5 snapshots", "photos keeps its own 5 years, and is not thinned")
		if done.HistorySeconds != nil || slices.ContainsFunc(facts, func(f control.Fact) bool { return f.Name == "keep" }) {
			t.Errorf("the result describes the policy instead of the copies: %v", facts)
		}
		a.NewShare("later", nil)
		time.Sleep(time.Minute)
		for _, share := range []string{"photos", "later"} {
			wantRules(a, share+"-nas-c", "yearly=7")
			if there := a.Shown(share + "-nas-b"); there.KeepTarget != "last=5" || !there.Thins() || a.Shown(share+"-nas-c").Thins() {
				t.Errorf("%s: only the copy on nas-b should be short and thinned", share)
			}
		}
		a.MustProtect(control.SetPolicy{To: []string{"nas-c"}, Set: task.Patch{KeepTarget: new("9")}})
		if got := a.Shown("photos-nas-c").KeepTarget; got != "last=9" {
			t.Errorf("the named place keeps %s", got)
		}
	})
}

//test:full
func TestPolicyEdit_SparesTheHistoryOfArchivedTasks(t *testing.T) {
	withHolders(t, func(_ *meshtest.Cluster, a *meshtest.Member) {
		a.MustProtect(control.SetPolicy{To: []string{"nas-b"}, Set: task.Patch{KeepTarget: new("5y")}})
		a.MustProtect(control.SetPolicy{Exclude: []string{"music"}})
		editPolicy(a, task.Patch{KeepTarget: new("5")})
		a.MustProtect(control.SetPolicy{}, "music")
		wantRules(a, "music-nas-b", "yearly=7")
	})
}

//test:full
func TestApply_RestoresTheSettingsOfPlaces(t *testing.T) {
	withHolders(t, func(_ *meshtest.Cluster, a *meshtest.Member) {
		a.MustProtect(control.SetPolicy{Copies: 2})
		a.MustProtect(every(3600, "nas-c"))
		exported := a.MustExport()
		if !strings.Contains(exported, "[[place]]\nto = 'nas-c:tank'\nevery = '1h'\n") || strings.Contains(exported, "[[exception]]") {
			t.Errorf("the export is:\n%s", exported)
		}
		a.WantApplied(control.Apply{TOML: exported}, 0)
		a.MustProtect(every(900))
		a.WantApplied(control.Apply{TOML: exported}, 2)
		wantEvery(a, 3600, "photos-nas-c")
		wantEvery(a, 300, "photos-nas-b")
	})
}

//test:full
func TestRecover_RestoresTheSettingsOfPlaces(t *testing.T) {
	withHolders(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		a.MustProtect(control.SetPolicy{Copies: 2})
		a.MustProtect(every(3600, "nas-b"))
		a.WantSynced()
		time.Sleep(5 * time.Minute) // for the reports
		a.Reinstall()
		a.SucceedItself(f.Nodes[1])
		a.NewShare("later", nil)
		time.Sleep(time.Minute)
		wantEvery(a, 3600, "photos-nas-b", "later-nas-b")
		wantWords(t, exceptionsOf(a, "everything"), "all shares → nas-b:tank: frequency 1h")
	})
}
