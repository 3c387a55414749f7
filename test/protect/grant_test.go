package protect

import (
	"slices"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/runs"
	"btrmesh/state"
	"btrmesh/test/support/meshtest"
)

func TestGrant_RequiredForWrites(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		if got := meshtest.Deny(t, b); got.Replicas != 1 || got.StoppedRuns != 0 || got.Unchanged {
			t.Errorf("deny: %+v", got)
		}
		if got := meshtest.Deny(t, b); !got.Unchanged {
			t.Errorf("deny again: %+v", got)
		}
		a.Write("photos", map[string]string{"two": "changed"})
		time.Sleep(time.Minute)
		a.WantFailure(task, problem.CodeNotGranted, "nas-b does not let nas-a write into pool tank.")
		a.WantState(task, control.StateRefused, "does not let nas-a write")
		a.WantWarning(control.Critical, "photos-nas-b is refused: nas-b does not let nas-a write into pool tank.")
		_, err := a.AddTask(a.Ctx(), control.AddTask{
			Share: "photos", To: "nas-b", Pool: "tank", Name: "second",
			EverySeconds: 60,
		})
		meshtest.WantCode(t, err, problem.CodeNotGranted)
		if got := len(b.Committed(a, "photos")); got != 1 {
			t.Errorf("%d snapshots in the replica", got)
		}
		meshtest.Allow(t, b, control.AllowPool{})
		time.Sleep(time.Minute)
		b.WantReplicaOf(a, "photos")
	})
}

func TestGrant_RefusesUnlistedShares(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		a.NewShare("music", map[string]string{"song": "la"})
		music := a.Add("music", b, 60)
		time.Sleep(5 * time.Second)
		meshtest.Allow(t, b, control.AllowPool{Shares: []string{"music"}})
		a.Write("photos", map[string]string{"two": "changed"})
		a.Write("music", map[string]string{"song": "lala"})
		time.Sleep(time.Minute)
		a.WantFailure(task, problem.CodeNotGranted, "nas-b does not let nas-a write the share photos into pool tank.")
		b.WantReplicaOf(a, "music")
		a.WantState(music, control.StateOK, "")
	})
}

func TestDenyPool_FailsRunOnBothSides(t *testing.T) {
	meshtest.HalfSent(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		if got := meshtest.Deny(t, b); got.StoppedRuns != 1 {
			t.Errorf("deny: %+v", got)
		}
		time.Sleep(2 * time.Second)
		a.WantHistory(task, "1 full failed")
		b.WantReceived("photos@nas-a", "1 full failed")
		a.WantFailure(task, problem.CodeNotGranted, "nas-b does not let nas-a write into pool tank.")
		if got := b.Run(state.Receive, task, 1); got.Code != "not_granted" {
			t.Errorf("the target says %s: %s", got.Code, runs.ReasonOf(got))
		}
	})
}

func TestDenyPool_DuringCommitStaysConsistent(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		b.Volume.SlowCommits(8 * time.Second)
		a.Trigger(task, false)
		meshtest.Deny(t, b)
		time.Sleep(20 * time.Second)
		meshtest.Allow(t, b, control.AllowPool{})
		b.Volume.SlowCommits(0)
		meshtest.WantRecovered(t, a, b)
	})
}

func TestDenyPool_EndsStalledRun(t *testing.T) {
	meshtest.HalfSent(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		a.Volume.Slow(8 << 10) // the target waits for a chunk
		time.Sleep(10 * time.Second)
		meshtest.Deny(t, b)
		time.Sleep(5 * time.Second)
		if got := b.Run(state.Receive, task, 1).State; got != state.Failed {
			t.Errorf("5 s after the grant was withdrawn the run is %s", got)
		}
		a.Volume.Slow(0)
		time.Sleep(time.Minute)
	})
}

func TestGrant_RefusesRunOverQuota(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		meshtest.Allow(t, b, control.AllowPool{QuotaBytes: 1 << 20})
		a.Write("photos", map[string]string{"big": meshtest.Blob(1, 1<<20)})
		time.Sleep(time.Minute)
		a.WantFailure(task, problem.CodeQuotaExceeded,
			"nas-a has used 0.00 of 1.0 MiB granted in nas-b:tank; this run needs ~1.0 MiB.")
		a.WantState(task, control.StateRefused, "granted in nas-b:tank")
		pools, err := a.API.Pools(a.Ctx(), control.Where{On: "nas-b"})
		if err != nil || len(pools) != 1 || *pools[0].ReceivesFrom[0].QuotaBytes != 1<<20 ||
			*pools[0].ReceivesFrom[0].UsedBytes < 1 {
			t.Errorf("pools on nas-b: %+v, %v", pools, err)
		}
		meshtest.Allow(t, b, control.AllowPool{QuotaBytes: 2 << 20})
		time.Sleep(time.Minute)
		b.WantReplicaOf(a, "photos")
	})
}

func TestAddTask_RejectsUnknownPool(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, _ *meshtest.Member, _ string) {
		t := f.T
		time.Sleep(5 * time.Second) // the first run
		for pool, code := range map[string]string{"tonk": problem.CodePoolNotFound, "tank": problem.CodeTaskExists} {
			_, err := a.AddTask(a.Ctx(), control.AddTask{
				Share: "photos", To: "nas-b", Pool: pool, EverySeconds: 60,
			})
			meshtest.WantCode(t, err, code)
		}
	})
}

func TestGrant_EnforcesMinimumRetention(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		t := f.T
		a.Halt()
		a.SetKeep("photos-nas-b", 2, "1")
		a.Start()
		meshtest.Allow(t, b, control.AllowPool{MinKeepSeconds: 300})
		a.Churn("photos", 7)
		if got := len(b.Committed(a, "photos")); got < 5 || got > 6 {
			t.Errorf("%d snapshots in the replica, want those of 5 minutes", got)
		}
	})
}

func TestGrant_EndsTheBackoffOfARefusedTask(t *testing.T) {
	meshtest.PairWithTask(t, 3600, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		_, err := b.DenyPool(b.Ctx(), control.DenyPool{Pool: "tank", Appliance: "nas-a"})
		b.Check(err)
		a.Write("photos", map[string]string{"one": "new"})
		for range 10 { // the next retry is then minutes away
			a.Trigger(task, false)
		}
		for time.Until(a.Shown(task).NextAt) < 2*time.Minute {
			a.Trigger(task, false)
		}
		meshtest.Allow(f.T, b, control.AllowPool{Appliance: "nas-a"})
		time.Sleep(time.Minute)
		b.WantReplicaOf(a, "photos")
	})
}

func TestGrant_IsNoticedByStatus(t *testing.T) {
	meshtest.PairWithTask(t, 3600, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		for _, content := range []string{"first", "second"} { // the periodic query cannot fall into both rounds
			_, err := b.DenyPool(b.Ctx(), control.DenyPool{Pool: "tank", Appliance: "nas-a"})
			b.Check(err)
			a.Write("photos", map[string]string{"one": content})
			a.Trigger(task, false)
			a.WantCondition("task.not_granted", true)
			meshtest.Allow(f.T, b, control.AllowPool{Appliance: "nas-a"})
			_, err = a.Status(a.Ctx(), control.StatusRequest{})
			a.Check(err)
			time.Sleep(2 * time.Second)
			b.WantReplicaOf(a, "photos")
			a.WantCondition("task.not_granted", false)
		}
	})
}

//test:race
func TestGrant_IncludesNestedSubvolumes(t *testing.T) {
	meshtest.WithStranger(t, func(_ *meshtest.Cluster, a, b, _ *meshtest.Member) {
		meshtest.Allow(a.T, b, control.AllowPool{Shares: []string{"photos"}})
		a.NewShare("photos/raw", map[string]string{"negative": "1"})
		a.NewShare("photos/raw/2026", map[string]string{"negative": "2"})
		a.NewShare("photos2", map[string]string{"other": "3"})
		a.ProtectAll()
		time.Sleep(time.Minute)
		a.WantTasks("photos-nas-b photos-raw-2026-nas-b photos-raw-nas-b")
		b.WantReplicaOf(a, "photos/raw")
		b.WantReplicaOf(a, "photos/raw/2026")
		a.WantMention("--add-share photos2")

		_, err := a.AddTask(a.Ctx(), control.AddTask{Share: "photos2", To: b.Name, EverySeconds: 60})
		meshtest.WantCode(a.T, err, problem.CodeNotGranted)
	})
}

// The hint of a source may add a nested subvolume by its exact name.
func TestAllowPool_ListsAddedSubvolumeOfAllowedShare(t *testing.T) {
	meshtest.WithStranger(t, func(_ *meshtest.Cluster, a, b, _ *meshtest.Member) {
		meshtest.Allow(a.T, b, control.AllowPool{Shares: []string{"photos"}})
		meshtest.Allow(a.T, b, control.AllowPool{AddShares: []string{"photos/raw", "photos"}})
		if got := storedGrant(b, a).Shares; !slices.Equal(got, []string{"photos", "photos/raw"}) {
			a.T.Errorf("the grant lists %q", got)
		}
	})
}
