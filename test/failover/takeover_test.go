package failover

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestFailback_TakesTwoCommandsAndEndsHealthy(t *testing.T) {
	for name, pause := range map[string]time.Duration{"at once": 5 * time.Second, "with pauses": 11 * time.Minute} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
				subvolume := a.SubvolumeOf("photos")
				first := a.Shown("photos-nas-b").Base
				for _, round := range []string{"first", "second"} {
					a.Write("photos", map[string]string{"unsent": round})
					a.Crash()
					time.Sleep(pause)
					b.Succeeds(b.TryFailover(a))
					b.Write("photos", map[string]string{"one": round})
					b.Write("photos/raw", map[string]string{"two": round})
					b.NewShare("photos/"+round, map[string]string{"three": round})
					a.Start()
					time.Sleep(pause)

					a.WantRefusal(a.TryFailback(b), problem.CodeNotHandedOver)
					b.HandOverAll(a)
					time.Sleep(pause)
					photos := a.Succeeds(a.TryFailback(b)).Shares[1]
					a.WantExactly("photos", map[string]string{"one": round})
					a.WantExactly("photos/raw", map[string]string{"two": round})
					a.WantExactly("photos/"+round, map[string]string{"three": round})
					if !a.HasSourceSnapshotWith("unsent", round) || !photos.SavedUntil.IsZero() || len(photos.Warnings) != 1 {
						a.T.Errorf("the unsent work is not pinned for good and reported: %+v", photos)
					}
					giveUpUnsentWork(a)

					a.Write("photos/raw", map[string]string{"two": "home"})
					a.Cluster.Advance(11 * time.Minute)
					b.WantExactly(b.NewestPath("photos/raw@nas-a"), map[string]string{"two": "home"})
					b.WantWritable(false, "photos", "docs")
					a.WantQuiet()
					b.WantQuiet()
				}
				a.WantTasks("docs-nas-b photos-first-nas-b photos-nas-b photos-raw-nas-b photos-second-nas-b")
				if a.SubvolumeOf("photos") != subvolume || b.Committed(a, "photos")[0].Dir != first {
					a.T.Error("the share was swapped, or its history was lost")
				}
				if policy := a.Shown("photos-nas-b").Policy; policy != "everything" {
					a.T.Errorf("the task belongs to policy %q", policy)
				}
			})
		})
	}
}

func TestFailover_PlannedMoveLosesNoWrite(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		b.NewShare("music", map[string]string{"song": "own"})
		time.Sleep(time.Minute)
		a.Write("photos/raw", map[string]string{"two": "last"})
		a.HandOverAll(b)
		a.WantWritable(false, "photos", "photos/raw")
		if done := b.Succeeds(b.TryFailover(a)); len(done.Warnings) > 0 {
			a.T.Errorf("the failover warns: %q", done.Warnings)
		}
		b.WantFile("photos/raw", "two", "last")
		if again := b.Succeeds(b.TryFailover(a)); len(again.Shares) != 1 || !again.Shares[0].Unchanged {
			a.T.Errorf("a repeated failover reports %+v", again.Shares)
		}
		b.Write("photos", map[string]string{"one": "away"})
		a.Cluster.Advance(11 * time.Minute)
		a.WantFile(a.NewestPath("photos@nas-b"), "one", "away")
		a.WantQuiet()

		b.HandOverAll(a)
		b.WantWritable(true, "music")
		a.Succeeds(a.TryFailback(b))
		a.WantFile("photos", "one", "away")
		a.WantWritable(true, "photos", "photos/raw")
		a.WantNoShare("music")
		a.WantQuiet()
		b.WantQuiet()
	})
}

func TestFailover_WarnsOfAShareThatIsStillInUse(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		var planned control.ShareOperation
		b.Check(b.Failover(b.Ctx(), control.TakeOver{All: true, From: a.Name, DryRun: true}, meshtest.LastOf(&planned)))
		if len(planned.Warnings) != 1 || !strings.Contains(planned.Warnings[0].String(), "handover photos --to nas-b") {
			a.T.Errorf("the warnings of the preview are %q", planned.Warnings)
		}
		done := b.Succeeds(b.TryFailover(a))
		if len(done.Warnings) != 1 || !strings.Contains(done.Warnings[0].String(), "its last run stay there. Keep clients away") {
			a.T.Errorf("the warnings are %q", done.Warnings)
		}
	})
}

//test:full
func TestFailover_KeepsACopyWhileTheSourceIsAway(t *testing.T) {
	meshtest.WithTree(t, true, func(_ *meshtest.Cluster, a, b, c *meshtest.Member) {
		c.Grant(a)
		a.SetTrust(c, true)
		a.MustEditPolicy(control.SetPolicy{Name: "everything", Copies: 2})
		a.Cluster.Advance(6 * time.Minute)
		a.Crash()
		time.Sleep(time.Minute)
		failover := b.Succeeds(b.TryFailover(a))
		const copies = "will be replicated to nas-c, and to nas-a once it is back."
		if line := (say.Style{}).ShareOperation(failover, false)[0]; !strings.HasSuffix(line.String(), copies) {
			b.T.Errorf("the result is %q", line)
		}
		promoted := failover.Shares[0]
		if len(promoted.Targets) != 2 {
			b.T.Fatalf("the share is not replicated to both: %+v", promoted)
		}
		share := promoted.Share
		b.Write(share, map[string]string{"away": "work"})
		a.Cluster.Advance(11 * time.Minute)
		c.WantFile(c.NewestPath(share+"@nas-b"), "away", "work")

		a.Start()
		time.Sleep(time.Minute)
		b.HandOverAll(a)
		a.Succeeds(a.TryFailback(b))
		a.Cluster.Advance(11 * time.Minute)
		c.WantFile(c.NewestPath(share+"@nas-a"), "away", "work")
		for _, m := range []*meshtest.Member{a, b, c} {
			m.WantQuiet()
		}
	})
}

//test:full
func TestFailback_ResumesAfterACrash(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.HandOverAll(b)
		b.Succeeds(b.TryFailover(a))
		b.Write("photos", map[string]string{"one": "away"})
		b.Write("photos/raw", map[string]string{"two": "away"})
		b.HandOverAll(a)
		a.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpRevert, Nth: 2, Late: true, Err: syscall.EIO})
		a.WantRefusal(a.TryFailback(b), problem.CodeRestoreIncomplete)
		a.Cluster.Advance(6 * time.Minute)
		b.WantFile(b.NewestPath("photos@nas-a"), "one", "good")
		if state := a.ProtectionOf("photos").State; state == "safe" {
			a.T.Error("the half-restored share is called safe")
		}

		a.Crash()
		a.Start()
		a.Cluster.Advance(6 * time.Minute)
		a.WantFile("photos/raw", "two", "away")
		b.WantFile(b.NewestPath("photos/raw@nas-a"), "two", "away")
		a.WantQuiet()
	})
}

func TestFailback_RepeatedAfterACrashNamesItsPins(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.HandOverAll(b)
		b.Succeeds(b.TryFailover(a))
		b.Write("photos", map[string]string{"one": "away"})
		b.HandOverAll(a)
		a.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpRevert, Nth: 2, Late: true, Err: syscall.EIO})
		a.WantRefusal(a.TryFailback(b), problem.CodeRestoreIncomplete)
		a.Write("photos", map[string]string{"meanwhile": "work"})
		a.Crash()
		a.Start()
		a.Cluster.Advance(6 * time.Minute)

		pins := meshtest.SnapshotName.FindAllString(fmt.Sprint(a.Succeeds(a.TryFailback(b)).Shares), -1)
		if len(pins) != 2 {
			a.T.Fatalf("the failback names the snapshots %q, want the previous and the half-restored state", pins)
		}
		a.RollBack("photos", pins[0])
		a.WantFile("photos", "meanwhile", "work")
		a.RollBack("photos", pins[1])
		a.WantFile("photos", "one", "good")
	})
}

// An offer that ended an earlier promotion must not end the next one.
func TestFailback_DoesNotEndALaterFailover(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.HandOverAll(b)
		b.Succeeds(b.TryFailover(a))
		b.HandOverAll(a)
		a.Succeeds(a.TryFailback(b))
		a.Crash()
		b.Succeeds(b.TryFailover(a))
		a.Start()
		a.Write("docs", map[string]string{"letter": "stale"})
		a.Cluster.Advance(11 * time.Minute)
		b.WantFile(b.NewestPath("docs@nas-a"), "letter", "good")
		a.WantCondition("share.diverged", true)
	})
}

func TestFailback_RecreatesTheSharesOfAReplacedDisk(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.DeleteShares("photos/raw", "photos", "docs")
		b.Succeeds(b.TryFailover(a))
		b.Write("photos/raw", map[string]string{"two": "away"})
		a.Cluster.Advance(11 * time.Minute)
		b.HandOverAll(a)
		a.Succeeds(a.TryFailback(b))
		a.WantFile("photos/raw", "two", "away")
		a.Cluster.Advance(11 * time.Minute)
		a.WantTasks("docs-nas-b photos-nas-b photos-raw-nas-b")
		a.WantQuiet()
		b.WantQuiet()
	})
}

func TestFailback_ContinuesTheReplicaOfARenamedShare(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.Move("photos", "pictures")
		a.Cluster.Advance(6 * time.Minute)
		a.MustHandOver("photos-nas-b")
		_, err := b.TakeOverAs("photos@nas-a", "pictures")
		b.Check(err)
		b.Write("pictures/raw", map[string]string{"two": "written on nas-b"})
		time.Sleep(time.Minute)
		_, err = b.HandOver(a.Name, "pictures")
		b.Check(err)

		a.Succeeds(a.TryFailback(b))
		a.Cluster.Advance(6 * time.Minute)

		a.WantTasks("photos-nas-b photos-raw-nas-b")
		b.WantReplicas("photos photos/raw")
		b.WantFile(b.NewestPath("photos/raw@nas-a"), "two", "written on nas-b")
	})
}

//test:full
//test:race
func TestStatus_LeadsFromAnEmptyPoolToTheFailback(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.Halt()
		time.Sleep(time.Minute)
		b.Succeeds(b.TryFailover(a))
		b.Write("photos/raw", map[string]string{"two": "away"})
		a.Start()
		a.ReplaceDisk()
		for range 3 {
			if hints := slices.Concat(a.HintsWith("restore"), a.HintsWith("btrmesh recover")); len(hints) > 0 {
				a.T.Errorf("the shares are live on nas-b, but the hints are %q", hints)
			}
			time.Sleep(10 * time.Second)
		}
		if len(a.HintsWith("failback --all --from nas-b")) == 0 {
			a.T.Errorf("the hints are %q", a.HintsWith(""))
		}
		b.HandOverAll(a)
		a.Succeeds(a.TryFailback(b))
		a.WantFile("photos/raw", "two", "away")
	})
}

func TestStatus_LeadsAReturnedSourceToTheFailback(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.Halt()
		time.Sleep(time.Minute)
		b.Succeeds(b.TryFailover(a))
		a.Start()
		time.Sleep(5 * time.Second)
		if len(a.HintsWith("failback --all --from nas-b")) == 0 {
			a.T.Errorf("the hints are %q", a.HintsWith(""))
		}
	})
}
