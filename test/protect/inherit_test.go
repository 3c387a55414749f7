package protect

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/test/support/meshtest"
)

// writeDrafts gives docs more snapshots within one hour than the default retention keeps.
func writeDrafts(a *meshtest.Member, task string) {
	a.Set(task, `{"keep_target":"last=500,yearly=10"}`)
	for i := range 30 {
		a.Write("docs", map[string]string{"letter": fmt.Sprint("draft ", i)})
		a.Trigger(task, false)
	}
}

// wantAllDrafts makes two more runs, and counts the snapshots of the replica.
func wantAllDrafts(a, holder *meshtest.Member, share string) {
	a.T.Helper()
	for _, content := range []string{"later", "latest"} {
		a.Write(share, map[string]string{"letter": content})
		a.WantSynced(share)
		time.Sleep(time.Second)
	}
	kept, err := holder.Snapshots(a.Ctx(), control.ListSnapshots{Share: "docs@nas-a"})
	if err != nil || len(kept) != 33 {
		a.T.Errorf("the replica has %d snapshots, want 33: %v", len(kept), err)
	}
}

//test:full
func TestRetention_OutlivesBothDatabases(t *testing.T) {
	for _, name := range []string{"docs", "renamed"} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
				writeDrafts(a, "docs-nas-b")
				a.LoseState()
				b.LoseState()
				if name != "docs" {
					a.Move("docs", name)
				}
				meshtest.PairNodes(a, b)
				a.ProtectAll()
				wantAllDrafts(a, b, name)
			})
		})
	}
}

//test:full
func TestRetention_IsInheritedFromATargetThatWasOffline(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		writeDrafts(a, "docs-nas-b")
		_, err := a.RemovePolicy(a.Ctx(), control.RemovePolicy{Policy: "everything"})
		a.Check(err)
		a.Update(func(tx *state.Tx) error { return tx.DeleteTask("docs-nas-b") })
		b.Halt()
		time.Sleep(time.Minute)
		a.WantApplied(control.Apply{TOML: "[[task]]\nname = 'new'\nshare = 'docs'\nto = 'nas-b'\npool = 'tank'\nevery = '1h'\n"}, 1)
		b.Start()
		a.Cluster.Advance(10 * time.Minute)
		wantAllDrafts(a, b, "docs")
	})
}

//test:full
func TestRetention_OutlivesAnOlderCopyOfTheTask(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		old, err := state.Read(a.Store, func(tx *state.Tx) (state.Task, error) { return tx.NamedTask("docs-nas-b") })
		a.Check(err)
		writeDrafts(a, old.Name)
		old.NextRun = 100
		a.Update(func(tx *state.Tx) error { return tx.PutTask(old) })
		a.Restart()
		time.Sleep(time.Minute)
		wantAllDrafts(a, b, "docs")
	})
}

//test:full
func TestRetention_StaysWithAVaultThatIsAddedAgain(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, v meshtest.Vault) {
		a.NewShare("docs", map[string]string{"letter": "good"})
		a.WantSynced()
		writeDrafts(a, "docs-usb")
		_, err := a.RemovePolicy(a.Ctx(), control.RemovePolicy{Policy: "usb"})
		a.Check(err)
		_, err = a.RemoveVault(a.Ctx(), control.RemoveVault{Vault: "usb"})
		a.Check(err)
		_, err = a.AddVault(a.Ctx(), control.AddVault{Name: "attic", Location: v.Dir, Key: v.Key})
		a.Check(err)
		a.MustProtect(meshtest.HourlyTo("attic"))
		wantAllDrafts(a, a, "docs")
	})
}

func TestRetention_FollowsEveryEdit(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		for _, keep := range []string{"last=2", "last=2", "last=9", "last=2", "last=2", "last=1"} {
			a.Set("docs-nas-b", fmt.Sprintf(`{"keep_target":%q}`, keep))
			a.WantSynced()
			if got := a.Shown("docs-nas-b").KeepTarget; got != keep {
				a.T.Fatalf("the task keeps %s, want %s", got, keep)
			}
		}
	})
}

func TestRetention_OnTheSourceOutlivesAnExclusion(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		a.Set("docs-nas-b", `{"keep_source_policy":"last=5,daily=30"}`)
		a.MustEditPolicy(control.SetPolicy{Exclude: []string{"docs"}})
		a.MustEditPolicy(control.SetPolicy{Exclude: []string{}})
		if got := a.Shown("docs-nas-b").SourceRetention(); got != "last=5,daily=30" {
			a.T.Errorf("the source keeps %s", got)
		}
	})
}

func TestAddTask_WarnsIfItShortensAHistory(t *testing.T) {
	meshtest.PairWithTask(t, 3600, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
		_, err := a.ArchiveTask(a.Ctx(), control.TaskRequest{Task: task})
		a.Check(err)
		settings := control.TaskSettings{EverySeconds: 3600, KeepTarget: "last=2"}
		added, err := a.AddTask(a.Ctx(), control.AddTask{Share: "photos", To: b.Name, TaskSettings: settings})
		a.Check(err)
		a.WantSynced()
		if got := a.Shown(added.Task.Name).KeepTarget; got != "last=2" || !strings.Contains(fmt.Sprint(added.Caveats), "has kept last=24") {
			a.T.Errorf("the task keeps %s, with the warnings %q", got, added.Caveats)
		}
	})
}
