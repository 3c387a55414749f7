package failover

import (
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestFailover_RelayedCopy(t *testing.T) {
	for name, end := range map[string]func(a, c *meshtest.Member){
		"failback": func(a, c *meshtest.Member) {
			a.Write("photos", map[string]string{"meanwhile": "at home"})
			handOver(c, a, "photos")
			if back := a.Succeeds(a.TryFailback(c)).Shares[0]; !back.InPlace || !back.SavedUntil.IsZero() {
				a.T.Errorf("the failback does not keep the work at home for good: %+v", back)
			}
			a.WantTree("photos", "2")
			a.WantTasks("photos-nas-b photos-raw-2026-nas-b photos-raw-nas-b")
		},
		"undo": func(a, c *meshtest.Member) {
			c.Succeeds(c.TryUndoFailover(a))
			c.WantWritable(false, "photos")
			a.WantTree("photos", "1")
		},
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithTree(t, true, func(f *meshtest.Cluster, a, b, c *meshtest.Member) {
				failOverToRelayed(a, b, c)
				a.Start()
				f.Advance(11 * time.Minute)
				a.WantMention("photos is live on both nas-a and nas-c")
				end(a, c)
				f.Advance(11 * time.Minute)
				a.WantCondition("share.split", false)
			})
		})
	}
}

func TestFailover_RelayPausesUntilTheUndo(t *testing.T) {
	for name, isGranted := range map[string]bool{"with a grant on the relay": true, "without one": false} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithTree(t, false, func(f *meshtest.Cluster, a, b, c *meshtest.Member) {
				b.Add("photos@nas-a", c, 300)
				time.Sleep(time.Minute)
				a.Grant(c)
				if isGranted {
					b.Grant(c)
				}
				a.Crash()
				time.Sleep(time.Minute)
				c.Succeeds(c.TryFailover(a))
				a.Start()
				f.Advance(11 * time.Minute)
				b.WantCondition("task.replica_promoted", false)

				c.Succeeds(c.TryUndoFailover(a))
				a.Write("photos", map[string]string{"after": "the undo"})
				f.Advance(16 * time.Minute)
				c.WantFile(c.NewestPath("photos@nas-a@nas-b"), "after", "the undo")
			})
		})
	}
}

func TestFailover_RelayStopsIfTheOriginWasRenamed(t *testing.T) {
	meshtest.WithTree(t, false, func(f *meshtest.Cluster, a, b, c *meshtest.Member) {
		b.Add("photos@nas-a", c, 300)
		time.Sleep(time.Minute)
		a.Grant(c)
		_, err := a.RenameAppliance(a.Ctx(), control.RenameAppliance{Name: "attic"})
		a.Check(err)
		a.Name = "attic"
		f.Advance(6 * time.Minute)
		a.Crash()
		time.Sleep(time.Minute)
		c.Succeeds(c.TryFailover(a))
		a.Start()
		f.Advance(11 * time.Minute)
		b.WantCondition("task.replica_promoted", false)
	})
}

//test:full
func TestFailover_RelayResumesAfterFailbackAndTidy(t *testing.T) {
	meshtest.WithTree(t, true, func(f *meshtest.Cluster, a, b, c *meshtest.Member) {
		failOverToRelayed(a, b, c)
		a.Start()
		f.Advance(11 * time.Minute)
		handOver(c, a, "photos")
		a.Succeeds(a.TryFailback(c))
		f.Advance(11 * time.Minute)
		tidyUp(c)

		a.Write("photos", map[string]string{"after": "the failback"})
		f.Advance(6 * time.Minute) // to nas-b
		f.Advance(6 * time.Minute) // and on to nas-c
		c.WantFile(c.NewestPath("photos@nas-a@nas-b"), "after", "the failback")
	})
}

// failOverToRelayed has b relay the tree of a to c, which takes it over and writes version 2.
func failOverToRelayed(a, b, c *meshtest.Member) {
	b.Add("photos@nas-a", c, 300)
	time.Sleep(time.Minute)
	plan, err := c.TakeOver(control.TakeOver{Shares: []string{"photos"}, DryRun: true})
	if err != nil || !strings.Contains(meshtest.WarningsOf(plan), "nas-a still has photos in use") {
		c.T.Errorf("the plan warns %q, %v", meshtest.WarningsOf(plan), err)
	}
	a.Grant(c)
	b.Grant(c)
	a.Crash()
	time.Sleep(time.Minute)
	done := c.Succeeds(c.TryFailover(a))
	if len(done.Shares) != 1 || !slices.Equal(done.Shares[0].Targets, []string{"nas-a", "nas-b"}) {
		c.T.Fatalf("the failover did %+v", done.Shares)
	}
	c.WantTree("photos", "1")
	c.WriteTree("2")
}

func TestFailover_AsNeedsOneShare(t *testing.T) {
	meshtest.WithQuickStart(t, func(f *meshtest.Cluster, _, b *meshtest.Member) {
		_, err := b.TakeOver(control.TakeOver{All: true, From: "nas-a", As: "other"})
		meshtest.WantCode(f.T, err, problem.CodeUsage)
		_, err = b.TakeOverAs("photos", "pictures")
		b.Check(err)
		b.WantNoShare("photos")
		b.WantTasks("pictures-nas-a pictures-raw-nas-a")
	})
}

func TestHandover_OneUndoForAllShares(t *testing.T) {
	meshtest.WithQuickStart(t, func(f *meshtest.Cluster, a, b *meshtest.Member) {
		a.HandOverAll(b)
		done, err := a.UndoHandover()
		if err != nil || len(done.Shares) != 2 {
			f.T.Errorf("the undo did %+v, %v", done.Shares, err)
		}
		a.WantWritable(true, "docs", "photos", "photos/raw")

		a.HandOverAll(b)
		b.FailOver("docs")
		_, err = a.UndoHandover()
		a.Check(err)
		a.WantWritable(true, "photos", "photos/raw")
		_, err = a.UndoHandover("docs")
		meshtest.WantCode(f.T, err, problem.CodeReplicaPromoted)
		a.WantWritable(false, "docs")
	})
}
