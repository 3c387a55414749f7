package effective

import (
	"slices"
	"testing"

	"btrmesh/mesh/core/setting"
	"btrmesh/state/task"
)

func keeping(rules string) task.Settings {
	s := setting.Defaults(false)
	s.EverySeconds = 300
	s.KeepTarget = rules
	return s
}

func thinning(s task.Settings) task.Settings {
	s.WhenFull = task.Thin
	return s
}

func named(t *testing.T, name string) setting.Setting {
	t.Helper()
	i := slices.IndexFunc(setting.All, func(s setting.Setting) bool { return s.Name == name })
	if i < 0 {
		t.Fatalf("there is no setting %q", name)
	}
	return setting.All[i]
}

var ownHistory = []string{setting.KeepThere}

func TestSettings_OriginOf(t *testing.T) {
	standard := setting.Defaults(false).KeepTarget
	for _, c := range []struct {
		stored, policy string
		overridden     []string
		want           Origin
	}{
		{standard, standard, nil, Default},
		{"last=5", "last=5", nil, Policy},
		{"last=9", "last=5", nil, History},
		{"last=9", "last=5", ownHistory, Exception},
		{"last=5", "last=5", ownHistory, Exception},
		{"last=2", "last=5", nil, Exception},
	} {
		if got := Of(keeping(c.stored), keeping(c.policy), c.overridden).OriginOf(named(t, setting.KeepThere)); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestSettings_FollowNeverShortensTheOwnersHistory(t *testing.T) {
	for _, c := range []struct {
		name                   string
		stored, policy, edited string
		overridden             []string
		want                   string
		wantOrigin             Origin
	}{
		{"no exception", "last=5", "last=5", "last=2", nil, "last=2", Policy},
		{"longer exception", "last=9", "last=5", "last=7", ownHistory, "last=9", Exception},
		{"shortened policy", "last=9", "last=5", "last=2", ownHistory, "last=9", Exception},
		{"other rules are added", "last=9", "last=5", "daily=7", ownHistory, "last=9,daily=7", Exception},
		{"policy catches up", "last=9", "last=5", "last=12", ownHistory, "last=12", Exception},
		{"shorter exception ends", "last=2", "last=5", "last=7", ownHistory, "last=7", Policy},
		{"shorter exception outlives a still shorter policy", "last=3", "last=5", "last=2", ownHistory, "last=3", Exception},
		{"found history outlives a longer policy", "last=9", "last=5", "last=7", nil, "last=9", History},
		{"found history follows a shorter policy", "last=9", "last=5", "last=2", nil, "last=2", Policy},
	} {
		next, kept := Of(keeping(c.stored), keeping(c.policy), c.overridden).Follow(keeping(c.edited))
		origin := next.OriginOf(named(t, setting.KeepThere))
		if next.KeepTarget != c.want || origin != c.wantOrigin || (len(kept) > 0) != (c.want != c.edited) {
			t.Errorf("%s: got %s from %s with %d kept settings", c.name, next.KeepTarget, origin, len(kept))
		}
	}
}

func TestSettings_FollowThinsNoLongerHistory(t *testing.T) {
	policy := keeping("last=5")
	for _, c := range []struct {
		stored    string
		wantThins bool
	}{{"last=9", false}, {"last=2", true}} {
		next, kept := Of(keeping(c.stored), policy, ownHistory).Follow(thinning(policy))
		if next.Thins() != c.wantThins || (len(kept) == 0) != c.wantThins {
			t.Errorf("%s: got %+v with %d kept settings", c.stored, next, len(kept))
		}
	}
}

func TestSettings_EditedEndsAnExceptionWithThePolicysValue(t *testing.T) {
	policy := keeping("last=5")
	own := Of(policy, policy, nil).Edited(task.Patch{KeepTarget: new("last=9")}, keeping("last=9"))
	if !slices.Equal(own.Overridden, ownHistory) {
		t.Errorf("the edit overrides %v", own.Overridden)
	}
	if ended := own.Edited(task.Patch{KeepTarget: new("last=5")}, policy); len(ended.From(Exception)) > 0 {
		t.Errorf("the exception remains: %v", ended.Overridden)
	}
}
