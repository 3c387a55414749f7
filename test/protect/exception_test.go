package protect

import (
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
)

// editPolicy returns what an edit of the quick start's policy says on a terminal.
func editPolicy(a *meshtest.Member, set task.Patch) string {
	a.T.Helper()
	change, err := a.EditPolicy(a.Ctx(), control.SetPolicy{Name: "everything", Set: set})
	a.Check(err)
	return strings.Join(phrase.Strings(say.Texts(say.Style{Self: a.Name}.PolicyChange(change))), "\n")
}

func wantWords(t *testing.T, text string, words ...string) {
	t.Helper()
	for _, want := range words {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in:\n%s", want, text)
		}
	}
}

func wantRules(a *meshtest.Member, name, want string) {
	a.T.Helper()
	if got := a.Shown(name).KeepTarget; !strings.Contains(got, want) {
		a.T.Errorf("%s keeps %s, want %s", name, got, want)
	}
}

func exceptionsOf(a *meshtest.Member, policy string) string {
	a.T.Helper()
	p, err := a.Policy(a.Ctx(), control.PolicyRequest{Policy: policy})
	a.Check(err)
	return strings.Join(phrase.Strings(say.Texts(say.Style{}.Exceptions(p))), "\n")
}

func TestPolicyEdit_KeepsAndNamesALongerHistory(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		a.Set("docs-nas-b", `{"keep_target":"5y"}`)
		wantWords(t, editPolicy(a, task.Patch{KeepTarget: new("1y")}),
			"History: 4 months → 1 year. docs keeps its own 5 years. Nothing is deleted.", "sudo btrmesh task edit docs-nas-b --keep-target ")
		wantRules(a, "docs-nas-b", "yearly=7")
		wantRules(a, "photos-nas-b", "yearly=1")

		wantWords(t, editPolicy(a, task.Patch{WhenFull: new(task.Thin)}),
			"cut into its history of 1 year, but keeps 30d", "docs keeps its own 5 years, and is not thinned",
			"task edit docs-nas-b --when-full thin")
		a.Restart()
		if a.Shown("docs-nas-b").Thins() || !a.Shown("photos-nas-b").Thins() {
			t.Errorf("only photos should be thinned")
		}
		wantWords(t, exceptionsOf(a, "everything"), "docs → nas-b:tank: keep there ", "when full auto")
		a.Browse().WantText("/policies/everything", "when full auto")

		a.Set("docs-nas-b", `{"keep_target":"1y","when_full":"thin"}`)
		if listed := exceptionsOf(a, "everything"); listed != "" {
			t.Errorf("the exception has not ended: %s", listed)
		}
	})
}

func TestApply_RestoresExceptions(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		a.Set("docs-nas-b", `{"keep_target":"5y","schedule":"0 2 * * *","verify_every_seconds":0}`)
		want := a.Shown("docs-nas-b").TaskSettings
		exported := a.MustExport()
		a.WantApplied(control.Apply{TOML: exported}, 0)

		a.Set("docs-nas-b", `{"keep_target":"2"}`)
		a.WantApplied(control.Apply{TOML: exported}, 1)
		_, err := a.RemovePolicy(a.Ctx(), control.RemovePolicy{Policy: "everything"})
		a.Check(err)
		a.WantApplied(control.Apply{TOML: exported}, 1)
		if got := a.Shown("docs-nas-b").TaskSettings; got != want || a.MustExport() != exported {
			t.Errorf("got %+v, want %+v, and the export:\n%s", got, want, a.MustExport())
		}

		a.NewShare("music", map[string]string{"song": "good"})
		const table = "[[exception]]\npolicy = 'everything'\nshare = 'films'\nevery = '1h'\n"
		applied, err := a.Apply(a.Ctx(), control.Apply{TOML: table})
		a.Check(err)
		wantWords(t, strings.Join(phrase.Strings(applied.Warnings), "\n"), `line 1: ignored, because policy everything has no such copy of "films"`)
		_, err = a.Apply(a.Ctx(), control.Apply{TOML: strings.ReplaceAll(table, "everything", "other")})
		meshtest.WantCode(t, err, problem.CodePolicyNotFound)
	})
}

func TestUpgrade_TakesEveryDifferenceForAnException(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		a.MustEditPolicy(control.SetPolicy{Set: task.Patch{WhenFull: new(task.Thin)}})
		a.Halt()
		a.Update(func(tx *state.Tx) error {
			return tx.ChangeTask("docs-nas-b", func(t *state.Task) {
				t.KeepTarget = "last=24,hourly=24,daily=14,weekly=8,monthly=60"
				t.WhenFull = ""
				t.Follows = 0
			})
		})
		a.StartFromSchema2()
		editPolicy(a, task.Patch{KeepTarget: new("5")})
		wantRules(a, "docs-nas-b", "monthly=60")
		if a.Shown("docs-nas-b").Thins() || !a.Shown("photos-nas-b").Thins() {
			t.Errorf("only photos should be thinned")
		}
	})
}

func TestRename_KeepsTheExceptionsOfATask(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		a.Set("docs-nas-b", `{"keep_target":"5y"}`)
		_, err := a.RenameTask(a.Ctx(), control.RenameTask{Task: "docs-nas-b", Name: "papers"})
		a.Check(err)
		editPolicy(a, task.Patch{KeepTarget: new("5")})
		wantRules(a, "papers", "yearly=7")
	})
}

func TestProtect_GivesSettingsToThePolicyThatUsesThePlace(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		a.MustProtect(control.SetPolicy{Exclude: []string{"docs"}})
		a.MustProtect(control.SetPolicy{To: []string{"nas-b"}, Set: task.Patch{KeepTarget: new("2y")}})
		done := a.MustProtect(control.SetPolicy{To: []string{"nas-b"}, Set: task.Patch{AwaySeconds: new(int64(7 * 24 * 3600))}})
		if again := a.MustProtect(control.SetPolicy{To: []string{"nas-b:tank"}, Set: task.Patch{KeepTarget: new("2y")}}); !again.Unchanged {
			t.Errorf("the name of the pool has changed the result to %+v", again)
		}
		wantRules(a, "photos-nas-b", "yearly=4")
		if done.Policy.Name != "everything" || !a.Shown("photos-nas-b").MayBeAway() || len(done.Caveats) > 0 {
			t.Errorf("got %+v", done)
		}
		a.WantTasks("photos-nas-b photos-raw-nas-b")
	})
}

//test:full
func TestProtect_GivesSettingsToOnlyOneOfTwoPlaces(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a := f.Nodes[0]
		meshtest.PairNodes(a, f.Nodes[1])
		meshtest.PairNodes(a, f.Nodes[2])
		a.NewShare("photos", map[string]string{"one": "good"})
		a.NewShare("scratch", map[string]string{"two": "good"})
		both := meshtest.HourlyTo("nas-b", "nas-c")
		both.Exclude = []string{"scratch"}
		a.MustProtect(both)

		for _, rules := range []string{"last=50", "last=9"} {
			a.MustProtect(control.SetPolicy{To: []string{"nas-c"}, Set: task.Patch{KeepTarget: &rules}})
			wantRules(a, "photos-nas-c", rules)
		}
		a.NewShare("music", map[string]string{"three": "good"})
		time.Sleep(30 * time.Second)
		a.WantTasks("music-nas-b music-nas-c photos-nas-b photos-nas-c")
		wantRules(a, "music-nas-c", "last=9")
		wantRules(a, "photos-nas-b", "monthly=6")
		every := []int64{a.Shown("photos-nas-c").EverySeconds, a.Shown("music-nas-c").EverySeconds}
		if !slices.Equal(every, []int64{3600, 3600}) {
			t.Errorf("the intervals are %v", every)
		}
	})
}

func TestProtect_NamesThePatternsThatEnd(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, _ meshtest.Vault) {
		a.MustProtect(control.SetPolicy{To: []string{"usb"}, Set: task.Patch{Ignore: new("*.iso")}})
		done := a.MustProtect(control.SetPolicy{To: []string{"usb"}, Set: task.Patch{Ignore: new("*.mkv")}})
		wantWords(t, strings.Join(phrase.Strings(say.Texts(say.Style{Self: a.Name}.Protected(done))), "\n"),
			"Newly ignored: *.mkv. No longer ignored, and uploaded by the next run: *.iso.")
	})
}

func TestApply_ShowsTheCopiesAndHistoriesThatItChanges(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		a.MustProtect(control.SetPolicy{Set: task.Patch{KeepTarget: new("7d")}}, "photos")
		exported := a.MustExport()
		done := a.MustProtect(control.SetPolicy{Set: task.Patch{KeepTarget: new("2y")}})
		if text := strings.Join(phrase.Strings(say.Texts(say.Style{}.Protected(done))), "\n"); strings.Contains(text, "keeps its own") {
			t.Errorf("photos gets two years like the others, but the result is:\n%s", text)
		}
		a.MustProtect(control.SetPolicy{Exclude: []string{"docs"}})
		for _, isDry := range []bool{true, false} {
			applied, err := a.Apply(a.Ctx(), control.Apply{TOML: exported, DryRun: isDry})
			a.Check(err)
			text := strings.Join(phrase.Strings(say.Texts(say.Style{}.EditedHistory(applied.History))), "\n")
			if !strings.Contains(text, "2 years → 7 days") || strings.Contains(text, "keeps its own") {
				t.Errorf("the history changes as follows:\n%s", text)
			}
			if len(applied.Placed) != 1 || applied.Placed[0].Share != "docs" {
				t.Errorf("the new copies are %+v", applied.Placed)
			}
		}
	})
}
