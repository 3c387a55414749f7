package protect

import (
	"maps"
	"net/url"
	"slices"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/setting"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
)

func every(seconds int64, to ...string) control.SetPolicy {
	return control.SetPolicy{To: to, Set: task.Patch{EverySeconds: &seconds}}
}

func settingsByTask(m *meshtest.Member) map[string]task.Settings {
	m.T.Helper()
	byTask := map[string]task.Settings{}
	m.View(func(tx *state.Tx) error {
		all, err := tx.Tasks()
		for _, t := range all {
			byTask[t.Name] = t.Settings
		}
		return err
	})
	return byTask
}

// wantEdit checks that a request adds no copy, and gives its settings to exactly the named tasks.
func wantEdit(m *meshtest.Member, req control.SetPolicy, shares []string, named ...string) {
	m.T.Helper()
	before := settingsByTask(m)
	m.MustProtect(req, shares...)
	for name, got := range settingsByTask(m) {
		want, existed := before[name]
		if slices.Contains(named, name) {
			want = req.Set.Apply(want)
			m.Check(setting.Check(&want))
		}
		if !existed {
			m.T.Fatalf("protect %v --to %v added %s", shares, req.To, name)
		}
		for _, s := range setting.Changed(got, want) {
			m.T.Errorf("after protect %v --to %v, %s has %s %s, want %s", shares, req.To, name, s.Name, s.Exact(got), s.Exact(want))
		}
	}
}

//test:full
func TestProtect_SettingChangesExactlyTheNamedCopies(t *testing.T) {
	patches := map[string]task.Patch{
		"every":       {EverySeconds: new(int64(7200))},
		"schedule":    {Schedule: new("0 2 * * *")},
		"verify":      {VerifyEverySeconds: new(int64(86400))},
		"keep-source": {KeepSource: new(int64(9))},
		"keep-target": {KeepTarget: new("last=500,hourly=500,daily=500,weekly=500,monthly=500")},
		"bwlimit":     {LimitBytesPerSecond: new(int64(1 << 20))},
		"window":      {Window: new("22:00-06:00"), OutsideBytesPerSecond: new(int64(1 << 20))},
		"delta":       {Delta: new(task.DeltaOff)},
		"away":        {AwaySeconds: new(int64(7 * 86400))},
		"when-full":   {WhenFull: new(task.Thin), KeepAtLeast: new("daily=90")},
	}
	for name, set := range patches {
		t.Run(name, func(t *testing.T) {
			withHolders(t, func(_ *meshtest.Cluster, a *meshtest.Member) {
				a.NewShare("docs", nil)
				a.NewShare("private", nil)
				a.MustProtect(control.SetPolicy{To: []string{"nas-b:tank", "nas-c:tank"}}, "photos", "music")
				byHand := a.AddWith(control.AddTask{Share: "docs", To: "nas-b", Pool: "tank", EverySeconds: 300})

				wantEdit(a, control.SetPolicy{Set: set, To: []string{"nas-c"}}, []string{"photos"}, "photos-nas-c")
				wantEdit(a, control.SetPolicy{Set: set}, []string{"photos"}, "photos-nas-b")
				wantEdit(a, control.SetPolicy{Set: set, To: []string{"nas-b"}}, nil, "music-nas-b", byHand)
				wantEdit(a, control.SetPolicy{Set: set}, nil, "music-nas-c")
			})
		})
	}
}

func TestProtect_SettingSendsNoOtherShare(t *testing.T) {
	withHolders(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		a.MustProtect(control.SetPolicy{}, "photos")
		only := slices.Collect(maps.Keys(settingsByTask(a)))[0]
		wantEdit(a, every(3600), nil, only)
		wantEdit(a, every(7200, a.Shown(only).Target), nil, only)
		wantEdit(a, control.SetPolicy{Name: "protected", Set: every(600).Set}, nil, only)
		wantEdit(a, control.SetPolicy{ReplaceAfterSeconds: new(int64(3600))}, nil)
		_, err := a.Protect(a.Ctx(), control.Protect{Name: "protcted", Set: every(600).Set})
		meshtest.WantCode(t, err, problem.CodeUsage)
		a.MustProtect(control.SetPolicy{Copies: 2})
		a.MustProtect(control.SetPolicy{Exclude: []string{"secret*"}})

		a.NewShare("later", nil)
		time.Sleep(time.Minute)
		a.WantTasks("photos-nas-b photos-nas-c")
		for _, holder := range f.Nodes[1:] {
			holder.WantReplicaOf(a, "photos")
		}
	})
}

//test:full
func TestProtect_SettingAddsOnlyTheNamedCopiesThatAreMissing(t *testing.T) {
	withHolders(t, func(_ *meshtest.Cluster, a *meshtest.Member) {
		a.MustAddVault("usb")
		a.MustProtect(every(3600, "usb"), "photos")
		wantEdit(a, control.SetPolicy{Set: task.Patch{Ignore: new("*.iso"), IgnoreCaches: new(true)}}, nil, "photos-usb")
		wantEdit(a, every(7200), []string{"photos"}, "photos-usb")

		a.MustProtect(every(600, "usb", "nas-b"))
		a.WantTasks("music-nas-b photos-nas-b photos-usb")
		if got := a.Shown("photos-usb").EverySeconds; got != 600 {
			t.Errorf("the copy in the vault runs every %d seconds", got)
		}

		before := a.MustExport()
		_, err := a.Protect(a.Ctx(), control.Protect{Set: task.Patch{Ignore: new("*.mkv")}})
		meshtest.WantCode(t, err, problem.CodeUsage)
		if a.MustExport() != before {
			t.Error("a refused request has changed some copies")
		}
	})
}

func TestWeb_ProtectChangesOnlyTheEditedSettings(t *testing.T) {
	withHolders(t, func(_ *meshtest.Cluster, a *meshtest.Member) {
		a.NewShare("private", nil)
		a.MustProtect(control.SetPolicy{To: []string{"nas-b"}}, "photos", "music")
		a.Set("photos-nas-b", `{"limit_bytes_per_second":1048576}`)
		a.Browse().Does("/shares", "protect", url.Values{"share": {"photos"}, "every": {"2h"}})
		a.WantTasks("music-nas-b photos-nas-b")
		got := settingsByTask(a)
		if photos := got["photos-nas-b"]; photos.EverySeconds != 7200 || photos.LimitBytesPerSecond != 1<<20 || got["music-nas-b"].EverySeconds != 300 {
			t.Errorf("the settings are %+v", got)
		}
	})
}

func TestProtect_SettingChangesATaskWithoutAPolicy(t *testing.T) {
	meshtest.WithPair(t, 300, func(_ *meshtest.Cluster, a, _ *meshtest.Member, name string) {
		a.NewShare("private", nil)
		wantEdit(a, every(3600), nil, name)
		a.Set(name, `{"keep_target":"monthly=24"}`)
		a.MustProtect(control.SetPolicy{Set: task.Patch{KeepTarget: new("monthly=12")}})
		wantRules(a, name, "monthly=24")
		wantEdit(a, control.SetPolicy{Set: task.Patch{KeepTarget: new("monthly=12")}}, []string{"photos"}, name)
	})
}
