package protect

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
)

func TestHandover_SettingsSurviveBothDirections(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		meshtest.Allow(f.T, a, control.AllowPool{Appliance: b.Name})
		meshtest.SmallShare(a)
		want := control.TaskSettings{
			EverySeconds: 300, KeepSource: 7, KeepTarget: "last=500,monthly=24", LimitBytesPerSecond: 5 << 20,
			Window: "22:00-06:00", OutsideBytesPerSecond: 1 << 20, VerifyEverySeconds: 86400,
		}
		task := a.AddWith(control.AddTask{Share: "photos", To: b.Name, Pool: "tank", TaskSettings: want})
		a.MustHandOver(task)
		reverse := b.FailOver("photos@nas-a")
		if reverse.TaskSettings != want {
			f.T.Errorf("the reverse task has %+v, want %+v", reverse.TaskSettings, want)
		}
		b.Edit(control.EditTask{Task: reverse.Name, Set: []byte(`{"keep_target":"last=1"}`)})
		b.MustHandOver(reverse.Name)
		a.Check(a.Fake.RenameShare("photos", "photos.old"))
		if resumed := a.FailOver("photos@nas-b"); resumed.Name != task || resumed.TaskSettings != want {
			f.T.Errorf("after failback %s has %+v, want %+v", resumed.Name, resumed.TaskSettings, want)
		}
	})
}

func TestAddTask_KeepsRetentionOfExistingReplica(t *testing.T) {
	meshtest.PairWithTask(t, 3600, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.Edit(control.EditTask{Task: task, Set: []byte(`{"keep_target":"last=500"}`)})
		a.Trigger(task, false)
		a.Update(func(tx *state.Tx) error { return tx.DeleteTask(task) })
		if got := a.Shown(a.Add("photos", b, 3600)).KeepTarget; got != "last=500" {
			f.T.Errorf("the new task keeps %q", got)
		}
	})
}

func storedGrant(m *meshtest.Member, to *meshtest.Member) (grant state.Grant) {
	m.T.Helper()
	m.View(func(tx *state.Tx) (err error) {
		grant, _, err = tx.Grant(to.Identity.ID(), m.Fake.UUID())
		return err
	})
	return grant
}

func TestAllowPool_ChangesOnlyGivenLimits(t *testing.T) {
	meshtest.PairWithTask(t, 3600, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		for _, step := range []struct{ body, want string }{
			{`{"quota_bytes":600,"min_keep_seconds":60,"shares":["photos"]}`, "600 1m0s [photos]"},
			{`{}`, "600 1m0s [photos]"},
			{`{"quota_bytes":900}`, "900 1m0s [photos]"},
			{`{"add_shares":["music","photos"]}`, "900 1m0s [photos music]"},
			{`{"clear":["min_keep"]}`, "900 0s [photos music]"},
			{`{"quota_bytes":0}`, "0 0s [photos music]"},
			{`{"shares":[]}`, "0 0s []"},
			{`{"add_shares":["music"]}`, "0 0s []"},
		} {
			var req control.AllowPool
			b.Check(json.Unmarshal([]byte(step.body), &req))
			meshtest.Allow(f.T, b, req)
			g := storedGrant(b, a)
			if got := fmt.Sprint(g.QuotaBytes, g.MinKeep, g.Shares); got != step.want {
				f.T.Errorf("after %s the grant is %s, want %s", step.body, got, step.want)
			}
		}
	})
}

func TestJoin_RepeatedKeepsLimits(t *testing.T) {
	meshtest.PairWithTask(t, 3600, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		meshtest.Allow(f.T, b, control.AllowPool{QuotaBytes: 1 << 30, MinKeepSeconds: 60, GuardPercent: 50, Shares: []string{"photos"}})
		_, err := b.SetLanes(b.Ctx(), control.SetLanes{Appliance: a.Name, Lanes: "quic"})
		b.Check(err)
		meshtest.PairNodes(a, b)
		if g := storedGrant(b, a); g.QuotaBytes != 1<<30 || g.MinKeep != time.Minute || g.GuardPercent != 50 || len(g.Shares) != 1 {
			f.T.Errorf("the grant is %+v", g)
		}
		if lanes := b.ApplianceDetails(a).Lanes; lanes != "quic" {
			f.T.Errorf("lanes are %q", lanes)
		}
	})
}

// The old task is still active, because no run of it has been refused yet.
func TestFailback_BeforeSourceNoticesPromotion(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		meshtest.Allow(f.T, a, control.AllowPool{Appliance: b.Name})
		meshtest.SmallShare(a)
		task := a.Add("photos", b, meshtest.Daily)
		time.Sleep(time.Second)
		b.MustHandOver(b.FailOver("photos@nas-a").Name)
		a.Check(a.Fake.RenameShare("photos", "photos.old"))
		_, err := a.TakeOverAs("photos@nas-b", "photos")
		a.Check(err)
		time.Sleep(time.Minute)
		if all, err := a.Tasks(a.Ctx(), control.TasksRequest{Enabled: true}); err != nil || len(all) != 1 || all[0].Name != task {
			f.T.Errorf("the tasks after the failback are %+v (%v), want %s", all, err, task)
		}
		b.WantReplicaOf(a, "photos")
	})
}

// The two limits differ by less than the precision of their display.
const (
	limitBefore = 12 << 20
	limitAfter  = 12_500_000
)

func TestApply_ChangesSettingThatDisplaysTheSame(t *testing.T) {
	meshtest.WithPair(t, 3600, func(f *meshtest.Cluster, a, _ *meshtest.Member, name string) {
		a.Set(name, `{"limit_bytes_per_second":12582912}`)
		applied, err := a.Apply(a.Ctx(), control.Apply{TOML: "[[task]]\nshare = 'photos'\nto = 'nas-b'\nbwlimit = '100 Mbit/s'\n"})
		a.Check(err)
		if got := a.Shown(name).LimitBytesPerSecond; got != limitAfter || !applied.Changed {
			f.T.Errorf("the limit is %d after %+v, want %d", got, applied, limitAfter)
		}

		change := a.Set(name, `{"limit_bytes_per_second":12582912}`)
		if change.Unchanged || change.Task.LimitBytesPerSecond != limitBefore || len(change.Changes) != 1 {
			f.T.Fatalf("the edit reports %+v", change)
		}
		if before, after, _ := strings.Cut(change.Changes[0].Text.String(), " → "); before == after {
			f.T.Errorf("the change reads %q", change.Changes[0].Text)
		}
	})
}

func TestEditPolicy_KeepsTaskSettingThatThePolicyOnlyRepeats(t *testing.T) {
	meshtest.WithPolicy(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		a.MustEditPolicy(control.SetPolicy{Set: task.Patch{KeepTarget: new("30")}})
		a.Set("photos-nas-b", `{"keep_target":"500"}`)
		a.MustEditPolicy(control.SetPolicy{Set: task.Patch{KeepTarget: new("30"), EverySeconds: new(int64(90))}})
		if got := a.Shown("photos-nas-b"); got.EverySeconds != 90 || got.KeepTarget != "last=500" {
			f.T.Errorf("the task has %+v", got.TaskSettings)
		}
	})
}
