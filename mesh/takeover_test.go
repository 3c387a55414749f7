package mesh

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

func (m *member) tryFailover(from *member) (last control.ShareOperation) {
	m.t.Helper()
	m.check(m.Failover(m.ctx(), control.TakeOver{All: true, From: from.name}, lastOf(&last)))
	return last
}

func (m *member) tryFailback(from *member) (last control.ShareOperation) {
	m.t.Helper()
	m.check(m.Failback(m.ctx(), control.TakeOver{All: true, From: from.name}, lastOf(&last)))
	return last
}

func (m *member) handOverAll(to *member) (last control.ShareOperation) {
	m.t.Helper()
	m.check(m.HandOverShares(m.ctx(), control.HandOverShares{All: true, To: to.name}, lastOf(&last)))
	return m.succeeds(last)
}

// withQuickStart runs test with photos, photos/raw and docs on nas-a, which has the quick start's policy and has
// granted nothing.
func withQuickStart(t *testing.T, test func(f *cluster, a, b *member)) {
	t.Helper()
	withUncheckedCluster(t, 2, func(f *cluster) {
		a, b := f.nodes[0], f.nodes[1]
		pairNodes(a, b)
		a.newShare("photos", map[string]string{"one": "good"})
		a.newShare("photos/raw", map[string]string{"two": "good"})
		a.newShare("docs", map[string]string{"letter": "good"})
		a.protectAll()
		test(f, a, b)
	})
}

func TestFailback_TakesTwoCommandsAndEndsHealthy(t *testing.T) {
	for name, pause := range map[string]time.Duration{"at once": 5 * time.Second, "with pauses": 11 * time.Minute} {
		t.Run(name, func(t *testing.T) {
			withQuickStart(t, func(_ *cluster, a, b *member) {
				subvolume := a.subvolumeOf("photos")
				first := a.shown("photos-nas-b").Base
				for _, round := range []string{"first", "second"} {
					a.write("photos", map[string]string{"unsent": round})
					a.crash()
					time.Sleep(pause)
					b.succeeds(b.tryFailover(a))
					b.write("photos", map[string]string{"one": round})
					b.write("photos/raw", map[string]string{"two": round})
					b.newShare("photos/"+round, map[string]string{"three": round})
					a.start()
					time.Sleep(pause)

					a.wantRefusal(a.tryFailback(b), control.CodeNotHandedOver)
					b.handOverAll(a)
					time.Sleep(pause)
					photos := a.succeeds(a.tryFailback(b)).Shares[1]
					a.wantExactly("photos", map[string]string{"one": round})
					a.wantExactly("photos/raw", map[string]string{"two": round})
					a.wantExactly("photos/"+round, map[string]string{"three": round})
					if !a.hasSourceSnapshotWith("unsent", round) || !photos.SavedUntil.IsZero() || len(photos.Warnings) != 1 {
						a.t.Errorf("the unsent work is not pinned for good and reported: %+v", photos)
					}

					a.write("photos/raw", map[string]string{"two": "home"})
					time.Sleep(11 * time.Minute)
					b.wantExactly(b.newestPath("photos/raw@nas-a"), map[string]string{"two": "home"})
					b.wantWritable(false, "photos", "docs")
					a.wantQuiet()
					b.wantQuiet()
				}
				a.wantTasks("docs-nas-b photos-first-nas-b photos-nas-b photos-raw-nas-b photos-second-nas-b")
				if a.subvolumeOf("photos") != subvolume || b.committed(a, "photos")[0].Dir != first {
					a.t.Error("the share was swapped, or its history was lost")
				}
				if policy := a.shown("photos-nas-b").Policy; policy != "everything" {
					a.t.Errorf("the task belongs to policy %q", policy)
				}
			})
		})
	}
}

func TestFailover_PlannedMoveLosesNoWrite(t *testing.T) {
	withProtectedTree(t, func(_ *cluster, a, b *member) {
		b.newShare("music", map[string]string{"song": "own"})
		time.Sleep(time.Minute)
		a.write("photos/raw", map[string]string{"two": "last"})
		a.handOverAll(b)
		a.wantWritable(false, "photos", "photos/raw")
		if done := b.succeeds(b.tryFailover(a)); len(done.Warnings) > 0 {
			a.t.Errorf("the failover warns: %q", done.Warnings)
		}
		b.wantFile("photos/raw", "two", "last")
		if again := b.succeeds(b.tryFailover(a)); len(again.Shares) != 1 || !again.Shares[0].Unchanged {
			a.t.Errorf("a repeated failover reports %+v", again.Shares)
		}
		b.write("photos", map[string]string{"one": "away"})
		time.Sleep(11 * time.Minute)
		a.wantFile(a.newestPath("photos@nas-b"), "one", "away")
		a.wantQuiet()

		b.handOverAll(a)
		b.wantWritable(true, "music")
		a.succeeds(a.tryFailback(b))
		a.wantFile("photos", "one", "away")
		a.wantWritable(true, "photos", "photos/raw")
		a.wantNoShare("music")
		a.wantQuiet()
		b.wantQuiet()
	})
}

func TestFailover_WarnsOfAShareThatIsStillInUse(t *testing.T) {
	withProtectedTree(t, func(_ *cluster, a, b *member) {
		done := b.succeeds(b.tryFailover(a))
		if len(done.Warnings) != 1 || !strings.Contains(done.Warnings[0], "handover photos --to nas-b") {
			a.t.Errorf("the warnings are %q", done.Warnings)
		}
	})
}

func TestFailover_KeepsACopyWhileTheSourceIsAway(t *testing.T) {
	withTree(t, true, func(_ *cluster, a, b, c *member) {
		c.grant(a)
		a.setTrust(c, true)
		a.editPolicy(control.SetPolicy{Name: "everything", Copies: 2})
		time.Sleep(6 * time.Minute)
		a.crash()
		time.Sleep(time.Minute)
		promoted := b.succeeds(b.tryFailover(a)).Shares[0]
		if len(promoted.Targets) != 2 {
			b.t.Fatalf("the share is not replicated to both: %+v", promoted)
		}
		share := promoted.Share
		b.write(share, map[string]string{"away": "work"})
		time.Sleep(11 * time.Minute)
		c.wantFile(c.newestPath(share+"@nas-b"), "away", "work")

		a.start()
		time.Sleep(time.Minute)
		b.handOverAll(a)
		a.succeeds(a.tryFailback(b))
		time.Sleep(11 * time.Minute)
		c.wantFile(c.newestPath(share+"@nas-a"), "away", "work")
		for _, m := range []*member{a, b, c} {
			m.wantQuiet()
		}
	})
}

func TestFailback_ResumesAfterACrash(t *testing.T) {
	withQuickStart(t, func(_ *cluster, a, b *member) {
		a.handOverAll(b)
		b.succeeds(b.tryFailover(a))
		b.write("photos", map[string]string{"one": "away"})
		b.write("photos/raw", map[string]string{"two": "away"})
		b.handOverAll(a)
		a.fake.Inject(btrfstest.Fault{Op: btrfstest.OpRevert, Nth: 2, Late: true, Err: syscall.EIO})
		a.wantRefusal(a.tryFailback(b), control.CodeRestoreIncomplete)
		time.Sleep(6 * time.Minute)
		b.wantFile(b.newestPath("photos@nas-a"), "one", "good")
		if state := a.protectionOf("photos").State; state == "safe" {
			a.t.Error("the half-restored share is called safe")
		}

		a.crash()
		a.start()
		time.Sleep(6 * time.Minute)
		a.wantFile("photos/raw", "two", "away")
		b.wantFile(b.newestPath("photos/raw@nas-a"), "two", "away")
		a.wantQuiet()
	})
}

func TestFailback_RepeatedAfterACrashNamesItsPins(t *testing.T) {
	withQuickStart(t, func(_ *cluster, a, b *member) {
		a.handOverAll(b)
		b.succeeds(b.tryFailover(a))
		b.write("photos", map[string]string{"one": "away"})
		b.handOverAll(a)
		a.fake.Inject(btrfstest.Fault{Op: btrfstest.OpRevert, Nth: 2, Late: true, Err: syscall.EIO})
		a.wantRefusal(a.tryFailback(b), control.CodeRestoreIncomplete)
		a.write("photos", map[string]string{"meanwhile": "work"})
		a.crash()
		a.start()
		time.Sleep(6 * time.Minute)

		pins := snapshotName.FindAllString(fmt.Sprint(a.succeeds(a.tryFailback(b)).Shares), -1)
		if len(pins) != 2 {
			a.t.Fatalf("the failback names the snapshots %q, want the previous and the half-restored state", pins)
		}
		a.rollBack("photos", pins[0])
		a.wantFile("photos", "meanwhile", "work")
		a.rollBack("photos", pins[1])
		a.wantFile("photos", "one", "good")
	})
}

// An offer that ended an earlier promotion must not end the next one.
func TestFailback_DoesNotEndALaterFailover(t *testing.T) {
	withQuickStart(t, func(_ *cluster, a, b *member) {
		a.handOverAll(b)
		b.succeeds(b.tryFailover(a))
		b.handOverAll(a)
		a.succeeds(a.tryFailback(b))
		a.crash()
		b.succeeds(b.tryFailover(a))
		a.start()
		a.write("docs", map[string]string{"letter": "stale"})
		time.Sleep(11 * time.Minute)
		b.wantFile(b.newestPath("docs@nas-a"), "letter", "good")
		a.wantCondition("share.diverged", true)
	})
}

func TestFailback_RecreatesTheSharesOfAReplacedDisk(t *testing.T) {
	withQuickStart(t, func(_ *cluster, a, b *member) {
		a.deleteShares("photos/raw", "photos", "docs")
		b.succeeds(b.tryFailover(a))
		b.write("photos/raw", map[string]string{"two": "away"})
		time.Sleep(11 * time.Minute)
		b.handOverAll(a)
		a.succeeds(a.tryFailback(b))
		a.wantFile("photos/raw", "two", "away")
		time.Sleep(11 * time.Minute)
		a.wantTasks("docs-nas-b photos-nas-b photos-raw-nas-b")
		a.wantQuiet()
		b.wantQuiet()
	})
}
