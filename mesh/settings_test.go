package mesh

import (
	"encoding/json"
	"fmt"
	"net/url"
	"testing"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/state"
)

// failOver promotes a replica and replicates the new share back. It returns the task that does so.
func (m *member) failOver(replica string) control.Task {
	m.t.Helper()
	_, err := m.PromoteReplica(m.ctx(), control.PromoteReplica{Replica: replica})
	m.check(err)
	reversed, err := m.ReverseReplica(m.ctx(), control.ReverseReplica{Replica: replica, EverySeconds: 300})
	m.check(err)
	time.Sleep(10 * time.Second)
	return *reversed.Task
}

func TestHandover_SettingsSurviveBothDirections(t *testing.T) {
	withUncheckedCluster(t, 2, func(f *cluster) {
		a, b := f.nodes[0], f.nodes[1]
		pairNodes(a, b)
		allow(f.t, a, control.AllowPool{Appliance: b.name})
		small(a)
		want := control.TaskSettings{
			EverySeconds: 300, KeepSource: 7, KeepTarget: "last=500,monthly=24", LimitBytesPerSecond: 5 << 20,
			Window: "22:00-06:00", OutsideBytesPerSecond: 1 << 20, VerifyEverySeconds: 86400,
		}
		task := a.addWith(control.AddTask{Share: "photos", To: b.name, Pool: "tank", TaskSettings: want})
		a.handOver(task)
		reverse := b.failOver("photos@nas-a")
		if reverse.TaskSettings != want {
			f.t.Errorf("the reverse task has %+v, want %+v", reverse.TaskSettings, want)
		}
		b.edit(control.EditTask{Task: reverse.Name, Set: []byte(`{"keep_target":"last=1"}`)})
		b.handOver(reverse.Name)
		a.check(a.fake.RenameShare("photos", "photos.old"))
		if resumed := a.failOver("photos@nas-b"); resumed.Name != task || resumed.TaskSettings != want {
			f.t.Errorf("after failback %s has %+v, want %+v", resumed.Name, resumed.TaskSettings, want)
		}
	})
}

func TestAddTask_KeepsRetentionOfExistingReplica(t *testing.T) {
	pairWithTask(t, 3600, func(f *cluster, a, b *member, task string) {
		a.edit(control.EditTask{Task: task, Set: []byte(`{"keep_target":"last=500"}`)})
		a.trigger(task, false)
		a.update(func(tx *state.Tx) error { return tx.DeleteTask(task) })
		if got := a.shown(a.add("photos", b, 3600)).KeepTarget; got != "last=500" {
			f.t.Errorf("the new task keeps %q", got)
		}
	})
}

func (m *member) storedGrant(to *member) (grant state.Grant) {
	m.t.Helper()
	m.view(func(tx *state.Tx) (err error) {
		grant, _, err = tx.Grant(to.identity.ID(), m.fake.UUID())
		return err
	})
	return grant
}

func TestAllowPool_ChangesOnlyGivenLimits(t *testing.T) {
	pairWithTask(t, 3600, func(f *cluster, a, b *member, _ string) {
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
			b.check(json.Unmarshal([]byte(step.body), &req))
			allow(f.t, b, req)
			g := b.storedGrant(a)
			if got := fmt.Sprint(g.QuotaBytes, g.MinKeep, g.Shares); got != step.want {
				f.t.Errorf("after %s the grant is %s, want %s", step.body, got, step.want)
			}
		}
	})
}

func TestJoin_RepeatedKeepsLimits(t *testing.T) {
	pairWithTask(t, 3600, func(f *cluster, a, b *member, _ string) {
		allow(f.t, b, control.AllowPool{QuotaBytes: 1 << 30, MinKeepSeconds: 60, GuardPercent: 50, Shares: []string{"photos"}})
		_, err := b.SetLanes(b.ctx(), control.SetLanes{Appliance: a.name, Lanes: "quic"})
		b.check(err)
		pairNodes(a, b)
		if g := b.storedGrant(a); g.QuotaBytes != 1<<30 || g.MinKeep != time.Minute || g.GuardPercent != 50 || len(g.Shares) != 1 {
			f.t.Errorf("the grant is %+v", g)
		}
		if lanes := b.applianceDetails(a).Lanes; lanes != "quic" {
			f.t.Errorf("lanes are %q", lanes)
		}
	})
}

// The old task is still active, because no run of it has been refused yet.
func TestFailback_BeforeSourceNoticesPromotion(t *testing.T) {
	withUncheckedCluster(t, 2, func(f *cluster) {
		a, b := f.nodes[0], f.nodes[1]
		pairNodes(a, b)
		allow(f.t, a, control.AllowPool{Appliance: b.name})
		small(a)
		task := a.add("photos", b, daily)
		time.Sleep(time.Second)
		b.handOver(b.failOver("photos@nas-a").Name)
		a.check(a.fake.RenameShare("photos", "photos.old"))
		if resumed := a.failOver("photos@nas-b"); resumed.Name != task {
			f.t.Errorf("the task after the failback is %s, want %s", resumed.Name, task)
		}
		b.wantReplicaOf(a, "photos")
	})
}

func TestWeb_AcceptsDeprecatedFieldNames(t *testing.T) {
	pairWithTask(t, 3600, func(f *cluster, a, _ *member, task string) {
		a.browse().does("/tasks/"+task, "edit", url.Values{"keep_source": {"5"}, "keep_target": {"7"}, "limit": {"3"}})
		if got := a.shown(task); got.KeepSource != 5 || got.KeepTarget != "last=7" || got.LimitBytesPerSecond != 3<<20 {
			f.t.Errorf("the settings are %+v", got.TaskSettings)
		}
	})
}
