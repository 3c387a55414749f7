package restore

import (
	"testing"
	"time"

	"btrmesh/btrfs/receive"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func TestPolicy_CopiesARebuiltPartAndKeepsItsHistory(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		before := b.NewestName(a, "photos")
		a.DeleteShares("photos/raw")
		a.NewShare("photos/raw", map[string]string{"rebuilt": "new"})
		a.WantSynced()
		for as, snapshot := range map[string]string{"now": "", "then": before} {
			_, err := b.TryRestore(control.RestoreShare{Share: "photos@nas-a", As: as, At: snapshot})
			b.Check(err)
		}
		b.WantExactly("now/raw", map[string]string{"rebuilt": "new"})
		b.WantExactly("then/raw", map[string]string{"two": "good"})
		time.Sleep(time.Minute)
		a.WantQuiet()
	})
}

func TestRecover_LeavesOutAShareThatWasDeletedOnPurpose(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, successor := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		a.NewShare("docs", map[string]string{"old": "1"})
		a.ProtectAll()
		a.DeleteShares("docs")
		meshtest.DisableTask(a, "docs-nas-b")
		a.NewShare("docs", map[string]string{"new": "2"})
		time.Sleep(3 * time.Minute)
		a.Halt()
		time.Sleep(time.Minute)
		b.Admit(successor)
		b.Replace(a.Name, successor)
		successor.Check(successor.RecoverAll())
		successor.WantExactly("docs", map[string]string{"new": "2"})
		time.Sleep(3 * time.Minute)
		successor.WantQuiet()
	})
}

//test:full
func TestStatus_AsksWhichShareASubvolumeContinues(t *testing.T) {
	meshtest.WithMesh(t, 3, func(f *meshtest.Cluster) {
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		b.Grant(a)
		c.Grant(a)
		meshtest.SmallShare(a)
		a.Add("photos", b, 60)
		a.WantSynced()
		a.DeleteShares("photos")
		a.NewShare("photos", map[string]string{"second": "1"})
		task := a.Add("photos", c, 60)
		time.Sleep(time.Minute)
		share, err := a.Fake.Share(a.Ctx(), "photos")
		a.Check(err)
		snap, err := a.Fake.Snapshot(a.Ctx(), share, "by-hand", time.Now().Add(time.Second))
		a.Check(err)
		a.Move("photos", "aside")
		a.Check(a.Fake.Restore(a.Ctx(), receive.Received{UUID: snap.UUID}, "photos"))
		a.Check(a.Fake.ReleaseSnapshot(a.Ctx(), snap, "by-hand"))
		a.Write("photos", map[string]string{"second": "2"})
		time.Sleep(3 * time.Minute)
		a.WantMention("task run " + task + " --full")
		c.WantFile(c.NewestPath("photos@nas-a"), "second", "1")

		a.Trigger(task, true)
		time.Sleep(3 * time.Minute)
		c.WantFile(c.NewestPath("photos@nas-a"), "second", "2")
		b.WantFile(b.NewestPath("photos@nas-a"), "one", "1")
	})
}

//test:race
func TestRecover_IncludesADeletedShareThatWasRestored(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, successor := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		a.NewShare("docs", map[string]string{"old": "1"})
		a.ProtectAll()
		a.DeleteShares("docs")
		meshtest.DisableTask(a, "docs-nas-b")
		a.RollBack("docs", "latest")
		time.Sleep(3 * time.Minute)
		a.Halt()
		time.Sleep(time.Minute)
		b.Admit(successor)
		b.Replace(a.Name, successor)
		successor.Check(successor.RecoverAll())
		successor.WantExactly("docs", map[string]string{"old": "1"})
	})
}

func TestRollback_ToLatestBringsBackAPartThatTheLastRunMissed(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		a.DeleteShares("photos/raw")
		a.Write("photos", map[string]string{"later": "work"})
		a.Cluster.Advance(6 * time.Minute)
		a.RollBack("photos", "latest")
		a.WantFile("photos", "later", "work")
		a.WantExactly("photos/raw", map[string]string{"two": "good"})
		a.WantSynced()
	})
}
