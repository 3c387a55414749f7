package mesh

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/say"
	"btrmesh/state/task"
)

// withPolicy runs test in a mesh of four, where nas-a keeps two copies of all its shares.
func withPolicy(t *testing.T, test func(f *cluster, a *member)) {
	t.Helper()
	withUncheckedCluster(t, 4, func(f *cluster) {
		a := f.nodes[0]
		for _, m := range f.nodes[1:] {
			pairNodes(a, m)
		}
		time.Sleep(10 * time.Second)
		small(a)
		_, err := a.AddPolicy(a.ctx(), control.SetPolicy{
			Name: "everything", All: true, Copies: 2, ReplaceAfterSeconds: new(int64(120)), Set: task.Patch{EverySeconds: new(int64(60))},
		})
		a.check(err)
		time.Sleep(5 * time.Second)
		a.wantTasks("photos-nas-b photos-nas-c")
		test(f, a)
	})
}

func (m *member) wantTasks(want string) {
	m.t.Helper()
	tasks, err := m.Tasks(m.ctx(), control.TasksRequest{Enabled: true})
	m.check(err)
	var names []string
	for _, t := range tasks {
		names = append(names, t.Name)
	}
	if strings.Join(names, " ") != want {
		m.t.Errorf("enabled tasks: %v, want %s", names, want)
	}
}

func (m *member) wantMention(text string) {
	m.t.Helper()
	if warnings := fmt.Sprint(m.overview().Warnings); !strings.Contains(warnings, text) {
		m.t.Errorf("%s does not mention %q: %s", m.name, text, warnings)
	}
}

func (m *member) editPolicy(req control.SetPolicy) {
	m.t.Helper()
	req.Name = "everything"
	_, err := m.EditPolicy(m.ctx(), req)
	m.check(err)
}

func TestPolicy_ReplacesOfflineTargetAndReportsSurplus(t *testing.T) {
	withPolicy(t, func(f *cluster, a *member) {
		f.nodes[1].halt()
		time.Sleep(time.Minute)
		wantProtection("too_few_copies", a, f.nodes[2])
		a.wantMention("photos: 1 of 2 copies; nas-b is offline")
		time.Sleep(2 * time.Minute)
		f.nodes[3].wantReplicaOf(a, "photos")
		wantProtection("safe", a)
		f.nodes[1].start()
		time.Sleep(time.Minute)
		a.wantMention("photos has 3 copies")
		a.wantTasks("photos-nas-b photos-nas-c photos-nas-d")

		_, err := a.DismissNotice(a.ctx(), control.DismissNotice{Code: "policy.surplus"})
		a.check(err)
		if warnings := a.overview().Warnings; len(warnings) > 0 {
			f.t.Errorf("after dismissing: %v", warnings)
		}
	})
}

func TestPolicy_CutOffSourceReplacesNothing(t *testing.T) {
	withPolicy(t, func(f *cluster, a *member) {
		f.partition([]*member{a, f.nodes[3]}, f.nodes[1:3])
		time.Sleep(5 * time.Minute)
		a.wantTasks("photos-nas-b photos-nas-c")
	})
}

func TestPolicy_UnplacedShareIsNotSafe(t *testing.T) {
	withPolicy(t, func(f *cluster, a *member) {
		for _, m := range f.nodes[1:] {
			allow(f.t, m, control.AllowPool{Shares: []string{"photos"}})
		}
		a.newShare("music", nil)
		time.Sleep(30 * time.Second)
		wantProtection("no_copy safe", a)
		a.wantMention("--add-share music")
	})
}

func TestPolicy_EditsReachTasksAndDeleteNothing(t *testing.T) {
	withPolicy(t, func(f *cluster, a *member) {
		a.set("photos-nas-b", `{"keep_target":"500"}`)
		a.editPolicy(control.SetPolicy{Enabled: new(false), Set: task.Patch{EverySeconds: new(int64(90))}})
		a.wantTasks("")
		a.editPolicy(control.SetPolicy{Enabled: new(true)})
		a.editPolicy(control.SetPolicy{Exclude: []string{"ph*"}, Dry: control.Dry{DryRun: true}})
		a.wantTasks("photos-nas-b photos-nas-c")
		a.editPolicy(control.SetPolicy{Exclude: []string{"ph*"}})
		a.wantTasks("")
		a.editPolicy(control.SetPolicy{Exclude: []string{}})
		a.wantTasks("photos-nas-b photos-nas-c")
		if got := a.shown("photos-nas-b"); got.EverySeconds != 90 || !strings.HasPrefix(got.KeepTarget, "last=500") {
			f.t.Errorf("settings: %+v", got.TaskSettings)
		}
		_, err := a.RemovePolicy(a.ctx(), control.RemovePolicy{Policy: "every"})
		a.check(err)
		time.Sleep(time.Minute)
		a.wantTasks("")
		f.nodes[1].wantReplicaOf(a, "photos")
	})
}

func TestPolicy_EditCountsSnapshotsOfAllTasks(t *testing.T) {
	withPolicy(t, func(f *cluster, a *member) {
		a.editEachMinute(1, 2)
		change, err := a.EditPolicy(a.ctx(), control.SetPolicy{
			Name: "everything", Set: task.Patch{KeepSource: new(int64(1)), KeepTarget: new("1")}, Dry: control.Dry{DryRun: true},
		})
		a.check(err)
		if got := say.Pruning(*change.Prunes); !strings.Contains(got, "2 snapshots on the source and 4 snapshots on the target") {
			f.t.Error(got)
		}
	})
}

// A policy edit asks about every replica, so those that the last report lacks must not each cost a listing of all.
func TestFind_RenewsAReportThatLacksTheReplica(t *testing.T) {
	pairWithTask(t, 3600, func(f *cluster, a, b *member, _ string) {
		a.newShare("music", nil)
		a.add("music", b, 3600)
		time.Sleep(time.Second)
		route := inventory.Route{Source: a.services.Inventory.Me, Target: b.services.Inventory.Me, Pool: "tank", Key: "music"}
		found, err := b.services.Inventory.Find(b.ctx(), route)
		b.check(err)
		if len(found.Items) != 1 || found.Items[0].Address != "music@nas-a" {
			f.t.Errorf("found %+v, want only music@nas-a", found.Items)
		}
	})
}

func TestPolicy_IdleReconcilerWritesNothing(t *testing.T) {
	withPolicy(t, func(f *cluster, a *member) {
		a.editPolicy(control.SetPolicy{Copies: 4}) // a lasting shortage takes the longest path
		time.Sleep(time.Minute)
		_, revision := a.store.ChangedTasks(0)
		snapshots := a.fake.Calls(btrfstest.OpSnapshot)
		time.Sleep(3 * time.Minute)
		if changed, _ := a.store.ChangedTasks(revision); len(changed) > 0 || a.fake.Calls(btrfstest.OpSnapshot) != snapshots {
			f.t.Errorf("took a snapshot or wrote %v", changed)
		}
	})
}

func TestDrain_CopiesFirstAndNamesOtherSources(t *testing.T) {
	withPolicy(t, func(f *cluster, a *member) {
		b, c, d := f.nodes[1], f.nodes[2], f.nodes[3]
		b.grant(c)
		c.newShare("music", nil)
		c.add("music", b, 60)
		drain, err := a.Drain(a.ctx(), control.DrainAppliance{Appliance: "nas-b"})
		a.check(err)
		if fmt.Sprint(drain.Remaining, drain.Dependants) != "[photos-nas-b] [nas-c]" {
			f.t.Errorf("%+v", drain)
		}
		time.Sleep(2 * time.Minute)
		a.wantTasks("photos-nas-c photos-nas-d")
		b.wantReplicaOf(a, "photos")
		d.wantReplicaOf(a, "photos")

		web := a.browse()
		web.wantText("/appliances", "Takes no new copies")
		web.wantText("/places/nas-b/replace", "1 of 1 moved")
		a.editPolicy(control.SetPolicy{Copies: 3})
		web.wantText("/policies/everything", "Stop draining…")
	})
}

func TestPolicy_TargetsStartFromOneSnapshot(t *testing.T) {
	withPolicy(t, func(f *cluster, a *member) {
		first, second := f.nodes[1].committed(a, "photos"), f.nodes[2].committed(a, "photos")
		if first[0].Snapshot != second[0].Snapshot {
			f.t.Errorf("the targets have the snapshots %s and %s", first[0].Dir, second[0].Dir)
		}
	})
}

func TestPolicy_UsesApplianceThatHasJustJoined(t *testing.T) {
	withUncheckedCluster(t, 2, func(f *cluster) {
		a := f.nodes[0]
		small(a)
		f.delay.Store(int64(50 * time.Millisecond))
		pairNodes(a, f.nodes[1])
		_, err := a.AddPolicy(a.ctx(), control.SetPolicy{
			Name: "everything", All: true, Copies: 1, Set: task.Patch{EverySeconds: new(int64(60))},
		})
		a.check(err)
		a.wantTasks("photos-nas-b")
	})
}

func TestPolicy_ReportsPatternsThatMatchNothing(t *testing.T) {
	withPolicy(t, func(f *cluster, a *member) {
		a.newShare("scratch", nil)
		change, err := a.EditPolicy(a.ctx(), control.SetPolicy{
			Name: "everything", Shares: []string{"ph*", "musik"}, Exclude: []string{"scratch", "a,b"},
		})
		if got := strings.Join(change.Policy.Unmatched, " "); err != nil || got != "musik a,b" {
			f.t.Errorf("unmatched patterns: %q, %v", got, err)
		}
	})
}

func TestWeb_PolicyEditThatStopsTasksNeedsConfirmation(t *testing.T) {
	withPolicy(t, func(f *cluster, a *member) {
		page := a.browse().post("/policies/everything", url.Values{"do": {"edit-policy"}, "shares": {"fotos"}}).Body.String()
		if !strings.Contains(page, "This stops 2 tasks") {
			f.t.Errorf("page:\n%s", text(f.t, page))
		}
		a.wantTasks("photos-nas-b photos-nas-c")
	})
}
