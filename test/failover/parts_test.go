package failover

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

// standIn fails over to b while a is off, calls work, and starts a again.
func standIn(a, b *meshtest.Member, work func()) {
	a.T.Helper()
	a.Crash()
	b.Succeeds(b.TryFailover(a))
	work()
	a.Start()
	a.Cluster.Advance(6 * time.Minute)
}

//test:full
func TestFailback_PlaceholderNeverReplacesData(t *testing.T) {
	for _, way := range []string{"empty", "protected meanwhile", "with files"} {
		t.Run(way, func(t *testing.T) {
			meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
				a, b := f.Nodes[0], f.Nodes[1]
				meshtest.PairNodes(a, b)
				a.NewShare("photos", map[string]string{"one": "good"})
				a.NewShare("photos/raw", map[string]string{"two": "only copy"})
				a.MustProtect(control.SetPolicy{Exclude: []string{"photos/raw"}})
				standIn(a, b, func() { b.Write("photos", map[string]string{"one": "away"}) })
				req := control.TakeOver{Shares: []string{"photos"}, From: b.Name}
				if way == "with files" {
					b.Write("photos/raw", map[string]string{"three": "away"})
				}
				b.HandOverAll(a)
				switch way {
				case "protected meanwhile":
					a.AddWith(control.AddTask{Share: "photos/raw", To: b.Name, EverySeconds: 300})
					time.Sleep(time.Minute)
				case "with files":
					a.WantRefusal(a.TryFailback(b), problem.CodePartMissing)
					a.WantFile("photos", "one", "good")
					req.AllowMissing = true
				}

				var done control.ShareOperation
				a.Check(a.Failback(a.Ctx(), req, meshtest.LastOf(&done)))
				warnings := fmt.Sprint(a.Succeeds(done).Shares[0].Warnings)
				if strings.Contains(warnings, "restore photos/raw@nas-b") != req.AllowMissing {
					a.T.Errorf("the warnings are %s", warnings)
				}
				a.WantFile("photos", "one", "away")
				a.WantExactly("photos/raw", map[string]string{"two": "only copy"})
				f.Advance(11 * time.Minute)
				b.WantQuiet()
				for _, warning := range a.Overview().Warnings {
					a.T.Errorf("nas-a reports %+v", warning)
				}
				if way != "protected meanwhile" {
					a.WantTasks("photos-nas-b")
				}
			})
		})
	}
}

func TestFailback_ReturnsAPartThatWasMadeAgain(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		standIn(a, b, func() {
			b.DeleteShares("photos/raw")
			b.NewShare("photos/raw", map[string]string{"three": "away"})
		})
		b.HandOverAll(a)
		a.Succeeds(a.TryFailback(b))
		a.WantExactly("photos/raw", map[string]string{"three": "away"})
	})
}

// failEveryReceive makes m fail each run after the sender has sent all of it.
func failEveryReceive(m *meshtest.Member) {
	m.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpReceive, Err: syscall.EPERM, Every: true, Bytes: 1})
}

func wantReason(m *meshtest.Member, o control.ShareOperation, reason error) {
	m.T.Helper()
	if o.Error == nil || !strings.Contains(o.Error.Text(), reason.Error()) {
		m.T.Errorf("the %s ended with %+v, want the reason %q", o.Kind, o.Error, reason)
	}
}

//test:full
func TestFailback_ReportsWhyTheLastChangesDoNotArrive(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		standIn(a, b, func() { b.Write("photos", map[string]string{"one": "away"}) })
		b.HandOverAll(a)
		failEveryReceive(a)
		wantReason(a, a.TryFailback(b), syscall.EPERM)
	})
}

//test:full
func TestRollback_ReportsWhyASnapshotDoesNotArrive(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		good := meshtest.SpoilTree(a)
		for range 4 {
			a.Write("photos", map[string]string{"later": time.Now().String()})
			time.Sleep(6 * time.Minute)
		}
		failEveryReceive(a)
		wantReason(a, a.TryRollback(control.Rollback{Shares: []string{"photos"}, To: good}), syscall.EPERM)
	})
}

func TestFailback_OfAnAttackedShareDoesNotCountAsARollback(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.Write("docs", meshtest.NumberedFiles(0, 50, "good"))
		a.Cluster.Advance(6 * time.Minute)
		standIn(a, b, func() { b.Write("docs", meshtest.NumberedFiles(0, 50, "encrypted")) })
		b.HandOverAll(a)
		a.Succeeds(a.TryFailback(b))
		time.Sleep(time.Minute)
		if warnings := fmt.Sprint(a.Overview().Warnings); strings.Contains(warnings, "since been rolled back") {
			a.T.Errorf("status calls the attack reversed: %s", warnings)
		}
		a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true}))
		a.WantFile("docs", "7", "good")
	})
}

//test:full
func TestHandover_RepeatedLeavesAnExcludedPartOut(t *testing.T) {
	policies := map[string]control.SetPolicy{
		"all shares":  {Exclude: []string{"photos/raw"}},
		"named share": {Shares: []string{"photos"}, Exclude: []string{"photos/raw"}},
	}
	for name, policy := range policies {
		t.Run(name, func(t *testing.T) {
			meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
				a, b := f.Nodes[0], f.Nodes[1]
				meshtest.PairNodes(a, b)
				a.NewShare("photos", map[string]string{"one": "good"})
				a.NewShare("photos/raw", map[string]string{"two": "private"})
				a.NewShare("photos/raw/2026", map[string]string{"three": "private"})
				a.MustProtect(policy)
				a.HandOverAll(b)
				f.Advance(11 * time.Minute)
				a.HandOverAll(b)
				if tasks := a.Overview().Send; len(tasks) != 1 {
					a.T.Errorf("nas-a has %d tasks, want only that of photos", len(tasks))
				}
			})
		})
	}
}
