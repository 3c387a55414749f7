package protect

import (
	"slices"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
)

// removals removes each kind of place, and returns what that ends and loses.
var removals = map[string]func(*meshtest.Member, control.Dry) (*control.GivenUp, *control.HistoryChange, error){
	"nas-b": func(m *meshtest.Member, dry control.Dry) (*control.GivenUp, *control.HistoryChange, error) {
		c, err := m.RemoveAppliance(m.Ctx(), control.RemoveAppliance{Appliance: "nas-b", Dry: dry})
		return c.GivenUp, c.History, err
	},
	"nas-a:usb1": func(m *meshtest.Member, dry control.Dry) (*control.GivenUp, *control.HistoryChange, error) {
		c, err := m.ForgetPool(m.Ctx(), control.ForgetPool{Pool: "usb1", Dry: dry})
		return c.GivenUp, c.History, err
	},
	"cloud": func(m *meshtest.Member, dry control.Dry) (*control.GivenUp, *control.HistoryChange, error) {
		c, err := m.RemoveVault(m.Ctx(), control.RemoveVault{Vault: "cloud", Dry: dry})
		return c.GivenUp, c.History, err
	},
}

// withOnlyPlace sends docs to one place, which alone keeps its first snapshots.
func withOnlyPlace(t *testing.T, place string, test func(a *meshtest.Member, cloud meshtest.Vault)) {
	t.Helper()
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a := f.Nodes[0]
		meshtest.PairNodes(a, f.Nodes[1])
		a.AddDisks()
		cloud := a.MustAddVault("cloud")
		a.NewShare("docs", map[string]string{"letter": "good"})
		req := meshtest.HourlyTo(place)
		req.Set.KeepSource = new(int64(1))
		req.Set.KeepTarget = new("last=500")
		a.MustProtect(req)
		for _, draft := range []string{"first", "second", "third", "fourth"} {
			a.Write("docs", map[string]string{"letter": draft})
			a.WantSynced()
			time.Sleep(time.Second)
		}
		test(a, cloud)
	})
}

//test:full
func TestRemovePlace_ShowsWhatOnlyItHas(t *testing.T) {
	for place, remove := range removals {
		t.Run(place, func(t *testing.T) {
			withOnlyPlace(t, place, func(a *meshtest.Member, _ meshtest.Vault) {
				for _, dry := range []control.Dry{onlyPreview, {}} {
					g, history, err := remove(a, dry)
					a.Check(err)
					if !slices.Equal(g.Uncopied, []string{"docs"}) || len(g.Archived) != 1 || len(g.RemovedPolicies) != 1 {
						t.Errorf("with %+v, it ends %+v", dry, g)
					}
					if history == nil || history.Shares[0].Gone == nil || history.Shares[0].Gone.Snapshots < 2 {
						t.Errorf("with %+v, it loses %+v", dry, history)
					}
				}
				a.Cluster.Advance(time.Hour)
				if st := a.Overview(); len(st.Send) > 0 || st.Verdict.Level == control.Critical {
					t.Errorf("an hour later, it has the tasks %+v and the verdict %+v", st.Send, st.Verdict)
				}
			})
		})
	}
}

//test:full
func TestRemovePlace_HistoryContinuesWhenItIsAddedAgain(t *testing.T) {
	for _, place := range []string{"nas-a:usb1", "cloud"} {
		t.Run(place, func(t *testing.T) {
			withOnlyPlace(t, place, func(a *meshtest.Member, cloud meshtest.Vault) {
				task := a.Overview().Send[0].Name
				before := *a.Overview().Receive[0].Snapshots
				_, _, err := removals[place](a, control.Dry{})
				a.Check(err)
				a.Cluster.Advance(time.Hour)
				_, err = a.AddVault(a.Ctx(), control.AddVault{Name: "cloud", Location: cloud.Dir, Key: cloud.Key})
				a.Check(err)
				a.Write("docs", map[string]string{"letter": "fifth"})
				a.MustProtect(meshtest.HourlyTo(place))
				a.WantSynced()
				st := a.Overview()
				if len(st.Receive) != 1 || *st.Receive[0].Snapshots != before+1 {
					t.Errorf("the place has %+v, want one more than %d snapshots", st.Receive, before)
				}
				runs, err := a.TaskHistory(a.Ctx(), control.HistoryRequest{Task: st.Send[0].Name})
				a.Check(err)
				isFull := func(r control.Run) bool { return r.Number > 1 && r.Kind == "full" }
				if slices.ContainsFunc(runs, isFull) || st.Send[0].Name != task {
					t.Errorf("%s has the runs %+v", st.Send[0].Name, runs)
				}
			})
		})
	}
}

//test:full
func TestRemoveAppliance_LeavesTheOtherPlacesSafe(t *testing.T) {
	meshtest.WithTwoTargets(t, func(f *meshtest.Cluster, a, b, _ *meshtest.Member) {
		a.NewShare("docs", map[string]string{"letter": "good"})
		a.Grant(b)
		a.MustProtect(control.SetPolicy{Copies: 2})
		a.WantSynced()
		a.Remove(b)
		a.WantSynced()
		f.Advance(time.Hour)
		a.WantQuiet()
		a.WantShare("docs", control.ShareSafe, 1)
		wantNoGrant(a, b)
		if again := a.RemoveAs(control.RemoveAppliance{Appliance: b.Name}); !again.Unchanged {
			t.Errorf("repeating it gives %+v", again)
		}
	})
}

func wantNoGrant(a, to *meshtest.Member) {
	a.T.Helper()
	grants, err := state.Read(a.Store, func(tx *state.Tx) ([]state.Grant, error) { return tx.GrantsTo(to.Identity.ID()) })
	if err != nil || len(grants) > 0 {
		a.T.Errorf("the grants are %+v, %v", grants, err)
	}
}

//test:full
func TestRemoveAppliance_RepetitionCompletesIt(t *testing.T) {
	meshtest.WithTwoTargets(t, func(f *meshtest.Cluster, a, b, _ *meshtest.Member) {
		a.NewShare("docs", map[string]string{"letter": "good"})
		a.Grant(b)
		a.MustProtect(control.SetPolicy{Copies: 2})
		a.WantSynced()
		a.RemoveFromMesh(b)
		a.Restart()
		f.Advance(time.Hour)
		a.RemoveAs(control.RemoveAppliance{Appliance: b.Name})
		a.WantSynced()
		a.WantQuiet()
		wantNoGrant(a, b)
	})
}

//test:full
func TestRemoveAppliance_SuccessorStillGetsTheLimitsOfItsGrant(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, next := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		b.Admit(next)
		time.Sleep(time.Minute)
		_, err := b.AllowPool(b.Ctx(), control.AllowPool{Pool: "tank", Appliance: a.Name, MinKeepSeconds: 3600})
		b.Check(err)
		a.NewShare("docs", map[string]string{"letter": "good"})
		a.MustProtect(meshtest.HourlyTo(b.Name))
		a.WantSynced()
		a.Halt()
		b.Remove(a)
		time.Sleep(time.Minute)
		wantNoGrant(b, a)
		b.Replace(a.Name, next)
		grants, err := state.Read(b.Store, (*state.Tx).Grants)
		if err != nil || len(grants) != 1 || grants[0].Peer != next.Identity.ID() || grants[0].MinKeep != time.Hour {
			t.Errorf("the grants are %+v, %v", grants, err)
		}
	})
}

func TestRemovePlace_KeepsTheExclusionsOfItsPolicy(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a := f.Nodes[0]
		meshtest.PairNodes(a, f.Nodes[1])
		a.MustAddVault("cloud")
		for _, share := range []string{"docs", "private", "scratch"} {
			a.NewShare(share, nil)
		}
		req := meshtest.HourlyTo("cloud")
		req.Exclude = []string{"private", "scr*"}
		a.MustProtect(req)
		_, _, err := removals["cloud"](a, control.Dry{})
		a.Check(err)
		a.Check(a.Fake.RenameShare("private", "diary"))
		a.Restart()

		a.MustProtect(meshtest.HourlyTo("nas-b"))
		a.WantTasks("docs-nas-b")
		a.MustProtect(control.SetPolicy{}, "diary")
		a.WantTasks("diary-nas-b docs-nas-b")
	})
}

//test:full
func TestRemovePlace_SettingsReturnWithIt(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		a := f.Nodes[0]
		a.AddDisks()
		a.NewShare("docs", map[string]string{"letter": "good"})
		const disk = "nas-a:usb1"
		a.MustProtect(control.SetPolicy{To: []string{disk}, Set: task.Patch{
			EverySeconds: new(int64(7200)), KeepTarget: new("1y"), LimitBytesPerSecond: new(int64(2 << 20)), AwaySeconds: new(int64(86400)),
		}})
		a.WantSynced()
		want := a.Shown("docs-usb1").TaskSettings
		_, _, err := removals[disk](a, control.Dry{})
		a.Check(err)
		a.WantApplied(control.Apply{TOML: a.MustExport()}, 0)

		want.EverySeconds = 600
		preview, err := a.Protect(a.Ctx(), control.Protect{
			To: []string{disk}, Set: every(600).Set, DryRun: true,
		})
		a.Check(err)
		done := a.MustProtect(every(600, disk))
		if got := a.Shown("docs-usb1").TaskSettings; got != want || preview.Policy.TaskSettings != want || len(done.Policy.Exceptions) > 0 {
			t.Errorf("got %+v after a preview of %+v, with the exceptions %v", got, preview.Policy.TaskSettings, done.Policy.Exceptions)
		}
	})
}
