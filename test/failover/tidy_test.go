package failover

import (
	"strings"
	"testing"
	"time"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/test/support/meshtest"
)

func tidyUp(m *meshtest.Member, shares ...string) control.Tidied {
	m.T.Helper()
	before, err := m.Fake.Dump()
	m.Check(err)
	would, err := m.Tidy(m.Ctx(), control.Tidy{Shares: shares, DryRun: true})
	m.Check(err)
	if after, _ := m.Fake.Dump(); len(after) < len(before) {
		m.T.Errorf("the dry run changed %d subvolumes to %d", len(before), len(after))
	}
	done, err := m.Tidy(m.Ctx(), control.Tidy{Shares: shares})
	m.Check(err)
	if len(done.Deleted) != len(would.Deleted) || len(done.Kept) != len(would.Kept) {
		m.T.Errorf("the dry run was %+v, and the result is %+v", would, done)
	}
	return done
}

//test:full
func TestTidy_DeletesWhatAFailbackLeaves(t *testing.T) {
	for _, first := range []string{"nas-a", "nas-b"} {
		t.Run(first, func(t *testing.T) {
			meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
				moveAndReturn(a, b)
				order := []*meshtest.Member{a, b}
				if first == b.Name {
					order = []*meshtest.Member{b, a}
				}
				if done := tidyUp(order[0]); len(done.Kept) > 0 || len(done.Next) != 1 {
					t.Errorf("the result is %+v", done)
				}
				if done := tidyUp(order[1]); len(done.Kept) > 0 || done.Next != nil {
					t.Errorf("the result is %+v", done)
				}
				a.WantReplicas("")
				b.WantReplicas("docs photos photos/raw")
				for _, share := range []string{"docs", "photos", "photos/raw"} {
					b.WantNoShare(share)
				}
				if left := b.SnapshotsOf(); len(left) > 0 {
					t.Errorf("nas-b keeps the snapshots %+v", left)
				}
				if tidyUp(a).ChangesAnything() || tidyUp(b).ChangesAnything() {
					t.Error("a repetition has changed something")
				}
				a.Cluster.Advance(settling)
				a.WantQuiet()
				b.WantQuiet()

				moveAndReturn(a, b)
				a.WantFile("photos/raw", "two", "good")
				a.Cluster.Advance(settling)
				a.WantQuiet()
				b.WantQuiet()
			})
		})
	}
}

//test:full
func TestTidy_NamesTheHistoryOfTheStandIn(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.Grant(b)
		a.HandOverAll(b)
		b.Succeeds(b.TryFailover(a))
		for _, version := range []string{"draft", "second draft", "final"} {
			time.Sleep(time.Minute)
			b.Write("docs", map[string]string{"letter": version})
			b.WantSynced()
		}
		b.HandOverAll(a)
		a.Succeeds(a.TryFailback(b))
		a.WantSynced()
		var lost string
		for _, m := range []*meshtest.Member{b, a} {
			lost += strings.Join(phrase.Strings(say.Texts(say.Style{}.DeletedHistory(tidyUp(m).History))), "\n") + "\n"
		}
		if !strings.Contains(lost, "docs: no place keeps its ") || strings.Contains(lost, "photos") {
			t.Errorf("only docs has changed during the failover, but the results are %q", lost)
		}
	})
}

func TestTidy_LeavesAnOpenFailoverAlone(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.Grant(b)
		for _, advance := range []func(){
			func() { a.HandOverAll(b) },
			func() { b.Succeeds(b.TryFailover(a)) },
			func() { b.Write("docs", map[string]string{"later": "work"}); b.WantSynced() },
			func() { b.HandOverAll(a) },
		} {
			advance()
			for _, m := range []*meshtest.Member{a, b} {
				if done := tidyUp(m); done.ChangesAnything() {
					t.Fatalf("the result is %+v", done)
				}
			}
		}
		a.Succeeds(a.TryFailback(b))
		a.WantFile("docs", "later", "work")
	})
}

func TestTidy_KeepsWorkOfAnUndoneFailoverUnlessNamed(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		b.Succeeds(b.TryFailover(a))
		b.Write("docs", map[string]string{"test": "only here"})
		b.Succeeds(b.TryUndoFailover(a))
		a.Cluster.Advance(settling)
		a.WantSynced()

		if done := tidyUp(b); len(done.Kept) == 0 || !strings.Contains(done.Kept[0].Reason.String(), "nowhere else") {
			t.Errorf("the result is %+v", done)
		}
		b.WantFile("docs", "test", "only here")
		if done := tidyUp(b, "docs"); len(done.Deleted) == 0 || !done.Deleted[0].LastCopy {
			t.Errorf("the result is %+v", done)
		}
		b.WantNoShare("docs")
		b.WantFile("photos/raw", "two", "good")
	})
}

func TestTidy_KeepsAShareWithAnUnknownSubvolume(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		moveAndReturn(a, b)
		b.NewShare("photos/scans", map[string]string{"page": "only here"})
		tidyUp(b)
		b.WantFile("photos/scans", "page", "only here")
		b.WantNoShare("docs")
	})
}

func TestTidy_NeedsAnAnswerFromTheHome(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		moveAndReturn(a, b)
		a.Cluster.Advance(settling)
		a.Halt()
		a.Cluster.Advance(settling)
		if done := tidyUp(b); done.ChangesAnything() || len(done.Kept) != 2 {
			t.Errorf("the result is %+v", done)
		}
	})
}

func TestTidy_WaitsForTheFailbackAfterAnOutage(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.Grant(b)
		a.Halt()
		a.Cluster.Advance(settling)
		b.Succeeds(b.TryFailover(a))
		b.Write("docs", map[string]string{"later": "work"})
		a.Start()
		time.Sleep(20 * time.Second)
		b.HandOverAll(a)
		for _, m := range []*meshtest.Member{a, b} {
			if done := tidyUp(m, "docs"); done.ChangesAnything() || len(done.Kept) > 0 || done.Next != nil {
				t.Errorf("the result is %+v", done)
			}
		}
		_, err := a.Forget(a.Ctx(), control.Forget{Share: "docs@nas-b"})
		meshtest.WantError(t, err, problem.CodeReplicaNeeded, "handed docs over")
		a.Succeeds(a.TryFailback(b))
		a.WantFile("docs", "later", "work")
	})
}

func TestTidy_CompletesAnInterruptedDeletion(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		moveAndReturn(a, b)
		b.DeleteShares("photos/raw", "photos")
		tidyUp(b)
		if left := b.SnapshotsOf(); len(left) > 0 {
			t.Errorf("nas-b keeps the snapshots %+v", left)
		}
	})
}

//test:full
func TestTidy_DeletesLeftoversOfAnIdleShare(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		b.Succeeds(b.TryFailover(a))
		b.Write("photos/raw", map[string]string{"later": "work"})
		time.Sleep(settling)
		b.HandOverAll(a)
		a.Succeeds(a.TryFailback(b))
		a.WantSynced()
		for _, m := range []*meshtest.Member{a, b} {
			if done := tidyUp(m); len(done.Kept) > 0 {
				t.Errorf("%s keeps %+v", m.Name, done.Kept)
			}
		}
		a.WantReplicas("")
		b.WantNoShare("docs")
		b.WantFile(b.NewestPath("photos/raw@nas-a"), "later", "work")
	})
}

//test:full
func TestTidy_FilteredCopyDoesNotReplaceAWholeOne(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		moveAndReturn(a, b)
		a.MustAddVault("usb")
		filtered := meshtest.HourlyTo("usb")
		filtered.Set.Ignore = new("*.iso")
		a.MustProtect(filtered)
		a.WantSynced()
		_, err := a.RemovePolicy(a.Ctx(), control.RemovePolicy{Policy: "everything"})
		a.Check(err)
		_, err = b.Forget(b.Ctx(), control.Forget{Share: "docs@nas-a"})
		b.Check(err)
		for _, m := range []*meshtest.Member{b, a} {
			if done := tidyUp(m, "docs"); len(done.Deleted) == 0 || !done.Deleted[0].LastCopy {
				t.Errorf("%s does not warn: %+v", m.Name, done)
			}
		}
	})
}
