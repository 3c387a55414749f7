package protect

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/test/support/meshtest"
)

// withSlowChange runs test on nas-a, whose next runs of photos take several seconds.
func withSlowChange(t *testing.T, to []string, test func(a, b, c *meshtest.Member)) {
	t.Helper()
	withHolders(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		a.MustProtect(meshtest.HourlyTo(to...), "photos")
		a.WantSynced()
		a.Write("photos", map[string]string{"big": meshtest.Blob(1, 2<<20)})
		a.Volume.Slow(256 << 10)
		test(a, f.Nodes[1], f.Nodes[2])
	})
}

func cancelAndDisable(a *meshtest.Member, task string) {
	if _, err := a.DisableTask(a.Ctx(), control.DisableTask{Task: task}); err != nil {
		a.T.Error(err)
	}
}

// With a gateway, the run waits two minutes for another path.
//
//test:race
func TestSync_GivesUpOnAnApplianceThatGoesOffline(t *testing.T) {
	meshtest.WithHomes(t, 3, func(h *meshtest.Homes) {
		h.PairThroughRentedServer()
		h.WantPath(10*time.Second, "direct")
		meshtest.ThrottledShare(128 << 10)(h.A)
		h.A.Add("photos", h.B, 3600)
		result, took := h.A.SyncDuring(3*time.Second, func() {
			h.Silence(h.B, true)
			h.B.Halt()
		})
		if result.Error == nil || !strings.Contains(result.Error.Text(), "nas-b:tank") || took > time.Minute {
			t.Fatalf("after %s, sync ended with %+v", took, result.Error)
		}
	})
}

func TestSync_LeavesOutATaskThatIsRetiredMeanwhile(t *testing.T) {
	withSlowChange(t, []string{"nas-b", "nas-c"}, func(a, _, c *meshtest.Member) {
		result, _ := a.SyncDuring(2*time.Second, func() { cancelAndDisable(a, "photos-nas-b") })
		if result.Error != nil || !slices.Equal(result.Disabled, []string{"photos-nas-b"}) {
			a.T.Errorf("sync ended with %+v, %+v", result, result.Error)
		}
		c.WantReplicaOf(a, "photos")
	})
}

func TestSync_FailsIfTheOnlyTaskIsRetiredMeanwhile(t *testing.T) {
	withSlowChange(t, []string{"nas-b"}, func(a, _, _ *meshtest.Member) {
		result, _ := a.SyncDuring(2*time.Second, func() { cancelAndDisable(a, "photos-nas-b") })
		if result.Error == nil || !strings.Contains(result.Error.Text(), "no other place took the copy") {
			a.T.Errorf("sync ended with %+v, %+v", result, result.Error)
		}
	})
}

//test:full
func TestSync_SucceedsWhileADrainRetiresATask(t *testing.T) {
	withHolders(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		a.MustProtect(control.SetPolicy{To: []string{"nas-b"}}, "photos")
		a.WantSynced()
		a.Set("photos-nas-b", `{"limit_bytes_per_second":65536}`)
		a.Write("photos", map[string]string{"big": meshtest.Blob(1, 8<<20)})
		_, err := a.Drain(a.Ctx(), control.DrainAppliance{Appliance: "nas-b", To: "nas-c"})
		a.Check(err)
		a.Set("photos-nas-c", `{"limit_bytes_per_second":0}`)
		if result := a.WantSynced(); len(result.Copies) != 1 || len(result.Disabled) > 0 {
			a.T.Errorf("sync ended with %+v", result)
		}
		a.WantTasks("photos-nas-c")
		f.Nodes[2].WantReplicaOf(a, "photos")
	})
}

func TestSync_SaysWhatToDoAfterALostConnection(t *testing.T) {
	withSlowChange(t, []string{"nas-b"}, func(a, b, _ *meshtest.Member) {
		result, _ := a.SyncDuring(2*time.Second, func() {
			b.Crash()
			b.Start()
		})
		if result.Error == nil {
			a.T.Fatal("the sync succeeded")
		}
		meshtest.WantError(a.T, result.Error, problem.CodeSyncIncomplete, "connection lost", "btrmesh ping nas-b", "sudo btrmesh sync")
		time.Sleep(10 * time.Second)
		a.WantSynced()
		b.WantFile(b.NewestPath("photos@nas-a"), "big", meshtest.Blob(1, 2<<20))
	})
}

//test:full
func TestStatus_ExplainsARunThatACrashInterrupted(t *testing.T) {
	withSlowChange(t, []string{"nas-b"}, func(a, b, _ *meshtest.Member) {
		_, err := a.RunTask(a.Ctx(), control.RunTask{Task: "photos-nas-b"})
		a.Check(err)
		time.Sleep(2 * time.Second)
		a.Crash()
		a.Start()
		failed := a.ConditionsOf("task.failed")
		const text = "photos-nas-b failed: its last run was interrupted, and is retried automatically."
		if len(failed) != 1 || failed[0].Text.String() != text ||
			!slices.Equal(failed[0].Hints.Strings(), []string{"sudo btrmesh task run photos-nas-b --wait"}) {
			a.T.Errorf("status has %+v", failed)
		}
		time.Sleep(time.Minute)
		a.WantCondition("task.failed", false)
		b.WantFile(b.NewestPath("photos@nas-a"), "big", meshtest.Blob(1, 2<<20))
	})
}

// The run of a part may find nothing to do just before the run of its share snapshots both.
//
//test:full
func TestSync_WaitsForUnchangedPart(t *testing.T) {
	meshtest.WithDisks(t, meshtest.DiskSetup{}, func(r *meshtest.Rotation) {
		a := r.A
		newestCopy := func(share string) string {
			replica, _, err := r.Usb1.Fake.Find(a.Ctx(), a.Identity.ID().String(), share)
			a.Check(err)
			return replica.Snapshots[len(replica.Snapshots)-1].Dir
		}
		for round := range 20 {
			time.Sleep(time.Minute)
			a.Write("photos", map[string]string{"round": strconv.Itoa(round)})
			a.WantSynced()
			if share, part := newestCopy("photos"), newestCopy("photos/raw"); share != part {
				a.T.Fatalf("round %d: the disk has the share of %s, but its part of %s", round, share, part)
			}
		}
	})
}

func TestSync_DoesNotCountAPausedShareForItsPart(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		meshtest.DisableTask(a, "photos-nas-b")
		a.Write("photos", map[string]string{"one": "changed"})
		var result control.Sync
		a.Check(a.Sync(a.Ctx(), control.SyncShares{}, func(last control.Sync) error {
			result = last
			return nil
		}))
		got := phrase.Join(say.Style{}.Synced(result), "\n").String()
		if !strings.Contains(got, "nas-b:tank: 1 share up to date") || !strings.Contains(got, "the rest of photos is paused") {
			a.T.Errorf("sync says:\n%s", got)
		}
	})
}
