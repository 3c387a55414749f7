package effective

import (
	"testing"

	"btrmesh/mesh/core/setting"
	"btrmesh/state"
	"btrmesh/state/task"
)

var keepTarget = setting.Of(task.KeyKeepTarget)[0]

func keeping(rules string) task.Settings {
	s := setting.Defaults(false)
	s.EverySeconds = 300
	s.KeepTarget = rules
	return s
}

// history describes the retention of a copy. An empty value is not set on that level.
type history struct{ policy, place, chosen, found string }

func (h history) placeLayer() task.Layer {
	if h.place == "" {
		return task.Layer{}
	}
	return keeping(h.place).Layer(task.KeyKeepTarget)
}

func (h history) settings(t *testing.T) Settings {
	t.Helper()
	e := New(keeping(h.policy), h.placeLayer())
	if h.found != "" {
		e = e.Continuing(state.Task{Settings: keeping(h.found)})
	}
	if h.chosen == "" {
		return e
	}
	e, err := e.Excepted(task.Patch{KeepTarget: &h.chosen})
	if err != nil {
		t.Fatal(err)
	}
	return e
}

func after(t *testing.T, e Settings, edit Edit) Outcome {
	t.Helper()
	outcome, err := e.After(edit)
	if err != nil {
		t.Fatal(err)
	}
	stored := outcome.Layer(task.AllKeys &^ outcome.Follows)
	if derived := task.Derive(edit.Policy, edit.Place, stored); derived != outcome.Settings.Settings {
		t.Errorf("the outcome is %+v, but its sources give %+v", outcome.Settings.Settings, derived)
	}
	return outcome
}

func TestSettings_OriginOf(t *testing.T) {
	for given, want := range map[history]Origin{
		{policy: setting.Defaults(false).KeepTarget}:          Default,
		{policy: "last=5"}:                                    Policy,
		{policy: "last=5", place: "last=2"}:                   Place,
		{policy: "last=5", found: "last=9"}:                   History,
		{policy: "last=5", found: "last=2"}:                   Policy,
		{policy: "last=5", chosen: "last=5"}:                  Exception,
		{policy: "last=5", place: "last=9", chosen: "last=2"}: Exception,
	} {
		if got := given.settings(t).OriginOf(keepTarget); got != want {
			t.Errorf("%+v: got %s, want %s", given, got, want)
		}
	}
}

func TestSettings_AfterNeverShortensALongerHistoryUnasked(t *testing.T) {
	const ofPolicy Scope = 99 // the edit names no copy
	for name, c := range map[string]struct {
		before     history
		scope      Scope
		asked      string
		want       string
		wantOrigin Origin
	}{
		"follows its policy":                {history{policy: "last=5"}, ofPolicy, "last=2", "last=2", Policy},
		"exception outlives a policy edit":  {history{policy: "last=5", chosen: "last=2"}, ofPolicy, "last=7", "last=2", Exception},
		"place outlives a policy edit":      {history{policy: "last=5", place: "last=2"}, ofPolicy, "last=7", "last=2", Place},
		"found outlives a longer policy":    {history{policy: "last=5", found: "last=9"}, ofPolicy, "last=7", "last=9", History},
		"found ends with a still longer":    {history{policy: "last=5", found: "last=9"}, ofPolicy, "last=12", "last=12", Policy},
		"found follows a shorter policy":    {history{policy: "last=5", found: "last=9"}, ofPolicy, "last=2", "last=2", Policy},
		"longer exception":                  {history{policy: "last=5", chosen: "last=9"}, AllCopies, "last=7", "last=9", Exception},
		"longer exception gains rules":      {history{policy: "last=5", chosen: "last=9"}, AllCopies, "daily=7", "last=9,daily=7", Exception},
		"policy catches up":                 {history{policy: "last=5", chosen: "last=9"}, AllCopies, "last=12", "last=12", Exception},
		"shorter exception ends":            {history{policy: "last=5", chosen: "last=2"}, AllCopies, "last=7", "last=7", Policy},
		"shorter exception is not cut":      {history{policy: "last=5", chosen: "last=3"}, AllCopies, "last=2", "last=3", Exception},
		"longer place":                      {history{policy: "last=5", place: "last=9"}, AllCopies, "last=2", "last=9", Place},
		"named place":                       {history{policy: "last=5", place: "last=9"}, ItsPlace, "last=2", "last=2", Place},
		"longer exception in a named place": {history{policy: "last=5", chosen: "last=9"}, ItsPlace, "last=2", "last=9", Exception},
		"named share":                       {history{policy: "last=5", chosen: "last=9"}, ItsShare, "last=2", "last=2", Exception},
		"named share gets the usual value":  {history{policy: "last=5", chosen: "last=9"}, ItsShare, "last=5", "last=5", Policy},
	} {
		edit := Edit{Policy: keeping(c.before.policy), Place: c.before.placeLayer(), Patch: task.Patch{KeepTarget: &c.asked}, Scope: c.scope}
		switch c.scope {
		case ofPolicy:
			edit = Edit{Policy: keeping(c.asked), Place: edit.Place}
		case AllCopies:
			edit.Policy = keeping(c.asked)
		case ItsPlace:
			edit.Place = history{place: c.asked}.placeLayer()
		case ItsShare:
		}
		got := after(t, c.before.settings(t), edit)
		if origin := got.OriginOf(keepTarget); got.KeepTarget != c.want || origin != c.wantOrigin || (len(got.Kept) > 0) != (c.want != c.asked) {
			t.Errorf("%s: got %s from %s with %d kept settings", name, got.KeepTarget, origin, len(got.Kept))
		}
	}
}

func TestSettings_AfterThinsNoLongerHistory(t *testing.T) {
	thinning := keeping("last=5")
	thinning.WhenFull = task.Thin
	for before, wantThins := range map[history]bool{
		{policy: "last=5", chosen: "last=9"}: false,
		{policy: "last=5", place: "last=9"}:  false,
		{policy: "last=5", chosen: "last=2"}: true,
	} {
		got := after(t, before.settings(t), Edit{Policy: thinning, Place: before.placeLayer()})
		if got.Thins() != wantThins || (len(got.Kept) == 0) != wantThins {
			t.Errorf("%+v: got %+v with %d kept settings", before, got.Settings.Settings, len(got.Kept))
		}
	}
}

func TestSettings_AfterChangesOnlyTheNamedSetting(t *testing.T) {
	before := history{policy: "last=5", place: "last=7", chosen: "last=9"}
	edit := Edit{Policy: keeping("last=5"), Place: before.placeLayer(), Patch: task.Patch{EverySeconds: new(int64(3600))}, Scope: ItsShare}
	e := before.settings(t)
	if got := after(t, e, edit); got.Differences(e.Settings) != task.KeyFrequency || got.Follows != e.Follows&^task.KeyFrequency {
		t.Errorf("got %+v", got)
	}
}

func TestSettings_ChooseEndsAnExceptionWithThePlacesValue(t *testing.T) {
	e := history{policy: "last=5", place: "last=7", chosen: "last=9"}.settings(t)
	if got := e.Choose(task.KeyKeepTarget, keeping("last=5")).OriginOf(keepTarget); got != Exception {
		t.Errorf("the policy's value comes from the %s", got)
	}
	if got := e.Choose(task.KeyKeepTarget, keeping("last=7")).OriginOf(keepTarget); got != Place {
		t.Errorf("the place's value comes from the %s", got)
	}
}
