package protect

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/state/task"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestPolicy_ReplacesOfflineTargetAndReportsSurplus(t *testing.T) {
	meshtest.WithPolicy(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		f.Nodes[1].Halt()
		time.Sleep(time.Minute)
		meshtest.WantProtection("too_few_copies", a, f.Nodes[2])
		a.WantMention("nas-b has been offline")
		if reason := a.ProtectionOf("photos").Reason; reason.String() != "photos: 1 of 2 copies; nas-b is offline." {
			f.T.Errorf("the reason is %q", reason)
		}
		time.Sleep(2 * time.Minute)
		f.Nodes[3].WantReplicaOf(a, "photos")
		meshtest.WantProtection("safe", a)
		f.Nodes[1].Start()
		time.Sleep(time.Minute)
		a.WantTasks("photos-nas-c photos-nas-d")

		_, err := a.EnableTask(a.Ctx(), control.TaskRequest{Task: "photos-nas-b"})
		a.Check(err)
		time.Sleep(time.Minute)
		a.WantMention("photos has 3 copies")
		a.WantTasks("photos-nas-b photos-nas-c photos-nas-d")

		_, err = a.DismissNotice(a.Ctx(), control.DismissNotice{Code: "policy.surplus"})
		a.Check(err)
		if warnings := a.Overview().Warnings; len(warnings) > 0 {
			f.T.Errorf("after dismissing: %v", warnings)
		}
	})
}

func TestPolicy_CutOffSourceReplacesNothing(t *testing.T) {
	meshtest.WithPolicy(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		f.Partition([]*meshtest.Member{a, f.Nodes[3]}, f.Nodes[1:3])
		f.Advance(5 * time.Minute)
		a.WantTasks("photos-nas-b photos-nas-c")
	})
}

func TestPolicy_UnplacedShareIsNotSafe(t *testing.T) {
	meshtest.WithPolicy(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		for _, m := range f.Nodes[1:] {
			meshtest.Allow(f.T, m, control.AllowPool{Shares: []string{"photos"}})
		}
		a.NewShare("music", nil)
		time.Sleep(30 * time.Second)
		meshtest.WantProtection("no_copy safe", a)
		a.WantMention("--add-share music")
	})
}

func TestPolicy_EditsReachTasksAndDeleteNothing(t *testing.T) {
	meshtest.WithPolicy(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		a.Set("photos-nas-b", `{"keep_target":"500"}`)
		a.MustEditPolicy(control.SetPolicy{Enabled: new(false), Set: task.Patch{EverySeconds: new(int64(90))}})
		a.WantTasks("")
		a.MustEditPolicy(control.SetPolicy{Enabled: new(true)})
		a.MustEditPolicy(control.SetPolicy{Exclude: []string{"ph*"}, DryRun: true})
		a.WantTasks("photos-nas-b photos-nas-c")
		a.MustEditPolicy(control.SetPolicy{Exclude: []string{"ph*"}})
		a.WantTasks("")
		a.MustEditPolicy(control.SetPolicy{Exclude: []string{}})
		a.WantTasks("photos-nas-b photos-nas-c")
		if got := a.Shown("photos-nas-b"); got.EverySeconds != 90 || !strings.HasPrefix(got.KeepTarget, "last=500") {
			f.T.Errorf("settings: %+v", got.TaskSettings)
		}
		_, err := a.RemovePolicy(a.Ctx(), control.RemovePolicy{Policy: "every"})
		a.Check(err)
		time.Sleep(time.Minute)
		a.WantTasks("")
		f.Nodes[1].WantReplicaOf(a, "photos")
	})
}

func TestPolicy_EditCountsSnapshotsOfAllTasks(t *testing.T) {
	meshtest.WithPolicy(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		a.EditEachMinute(1, 2)
		change, err := a.EditPolicy(a.Ctx(), control.SetPolicy{
			Name: "everything", Set: task.Patch{KeepSource: new(int64(1)), KeepTarget: new("1")}, DryRun: true,
		})
		a.Check(err)
		// Both tasks hold the same snapshot on the source.
		if got := say.Pruning(*change.History.Pruning()); !strings.Contains(got, "1 snapshot on the source and 4 snapshots on the target") {
			f.T.Error(got)
		}
	})
}

//test:full
func TestPolicy_IdleReconcilerWritesNothing(t *testing.T) {
	meshtest.WithPolicy(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		a.MustEditPolicy(control.SetPolicy{Copies: 4}) // a lasting shortage takes the longest path
		time.Sleep(time.Minute)
		_, revision := a.Store.ChangedTasks(0)
		snapshots := a.Fake.Calls(btrfstest.OpSnapshot)
		time.Sleep(3 * time.Minute)
		if changed, _ := a.Store.ChangedTasks(revision); len(changed) > 0 || a.Fake.Calls(btrfstest.OpSnapshot) != snapshots {
			f.T.Errorf("took a snapshot or wrote %v", changed)
		}
	})
}

//test:full
func TestDrain_CopiesFirstAndNamesOtherSources(t *testing.T) {
	meshtest.WithPolicy(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		b, c, d := f.Nodes[1], f.Nodes[2], f.Nodes[3]
		b.Grant(c)
		c.NewShare("music", nil)
		c.Add("music", b, 60)
		drain, err := a.Drain(a.Ctx(), control.DrainAppliance{Appliance: "nas-b"})
		a.Check(err)
		if fmt.Sprint(drain.Remaining, drain.Dependants) != "[photos-nas-b] [nas-c]" {
			f.T.Errorf("%+v", drain)
		}
		time.Sleep(2 * time.Minute)
		a.WantTasks("photos-nas-c photos-nas-d")
		b.WantReplicaOf(a, "photos")
		d.WantReplicaOf(a, "photos")

		web := a.Browse()
		web.WantText("/appliances", "Takes no new copies")
		web.WantText("/places/nas-b/replace", "1 of 1 moved")
		a.MustEditPolicy(control.SetPolicy{Copies: 3})
		web.WantText("/policies/everything", "Stop moving its copies…")
	})
}

func TestPolicy_TargetsStartFromOneSnapshot(t *testing.T) {
	meshtest.WithPolicy(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		first, second := f.Nodes[1].Committed(a, "photos"), f.Nodes[2].Committed(a, "photos")
		if first[0].Snapshot != second[0].Snapshot {
			f.T.Errorf("the targets have the snapshots %s and %s", first[0].Dir, second[0].Dir)
		}
	})
}

func TestPolicy_UsesApplianceThatHasJustJoined(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a := f.Nodes[0]
		meshtest.SmallShare(a)
		f.Delay.Store(int64(50 * time.Millisecond))
		meshtest.PairNodes(a, f.Nodes[1])
		_, err := a.AddPolicy(a.Ctx(), control.SetPolicy{
			Name: "everything", All: true, Copies: 1, Set: task.Patch{EverySeconds: new(int64(60))},
		})
		a.Check(err)
		a.WantTasks("photos-nas-b")
	})
}

func TestPolicy_ReportsPatternsThatMatchNothing(t *testing.T) {
	meshtest.WithPolicy(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		a.NewShare("scratch", nil)
		change, err := a.EditPolicy(a.Ctx(), control.SetPolicy{
			Name: "everything", Shares: []string{"ph*", "musik"}, Exclude: []string{"scratch", "a,b*"},
		})
		if got := strings.Join(change.Policy.Unmatched, " "); err != nil || got != "musik a,b*" {
			f.T.Errorf("unmatched patterns: %q, %v", got, err)
		}
	})
}

//test:full
func TestWeb_PolicyEditThatStopsTasksNeedsConfirmation(t *testing.T) {
	meshtest.WithPolicy(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		page := a.Browse().Post("/policies/everything", url.Values{"do": {"edit-policy"}, "shares": {"fotos"}}).Body.String()
		if !strings.Contains(page, "This stops 2 tasks") {
			f.T.Errorf("page:\n%s", meshtest.Text(f.T, page))
		}
		a.WantTasks("photos-nas-b photos-nas-c")
	})
}
