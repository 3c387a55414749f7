package failover

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/problem"
	"btrmesh/mesh/api"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

// longSearch outlasts the patience of a takeover with a silent source.
var longSearch = btrfstest.Fault{Op: btrfstest.OpSearchOpenFiles, Pause: 200 * time.Second}

// wantSearchShown runs a command, which must succeed and show an advancing search for open files.
func wantSearchShown(m *meshtest.Member, command func(send func(control.ShareOperation) error) error) {
	m.T.Helper()
	var last control.ShareOperation
	var steps []string
	m.Check(command(func(o control.ShareOperation) error {
		last = o
		if strings.Contains(o.Step, "looking for open files") {
			steps = append(steps, o.Step)
		}
		return nil
	}))
	m.Succeeds(last)
	if steps = slices.Compact(steps); len(steps) < 90 {
		m.T.Errorf("the %s showed only the steps %q", last.Kind, steps)
	}
}

//test:full
func TestFailover_WaitsForALongSearchOnTheSource(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.Write("photos", map[string]string{"one": "last"})
		a.Fake.Inject(longSearch)
		a.MustHandOver("photos-nas-b")
		wantSearchShown(b, func(send func(control.ShareOperation) error) error {
			return b.Failover(b.Ctx(), control.TakeOver{All: true, From: a.Name}, send)
		})
		b.WantFile("photos", "one", "last")
	})
}

//test:full
func TestFailover_GivesUpOnASearchThatKeepsFailing(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		busy := &btrfs.InUseError{By: []string{"postgres (812)"}}
		a.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpSearchOpenFiles, Pause: 20 * time.Second, Every: true, Err: busy})
		a.MustHandOver("photos-nas-b")
		b.WantRefusal(b.TryFailover(a), problem.CodeNotHandedOver)
	})
}

//test:full
func TestFailback_ShowsItsSearchesAndRepeatsNoneOnTheStandIn(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.HandOverAll(b)
		b.Succeeds(b.TryFailover(a))
		b.Write("photos", map[string]string{"one": "away"})
		b.Fake.Inject(longSearch)
		wantSearchShown(b, func(send func(control.ShareOperation) error) error {
			return b.HandOverShares(b.Ctx(), control.HandOverShares{All: true, To: a.Name}, send)
		})
		searches := b.Fake.Calls(btrfstest.OpSearchOpenFiles)
		a.Cluster.Advance(11 * time.Minute) // its runs fail until the failback grants them

		a.Fake.Inject(longSearch)
		wantSearchShown(a, func(send func(control.ShareOperation) error) error {
			return a.Failback(a.Ctx(), control.TakeOver{All: true, From: b.Name}, send)
		})
		a.WantFile("photos", "one", "away")
		if again := b.Fake.Calls(btrfstest.OpSearchOpenFiles) - searches; again != 0 {
			a.T.Errorf("read-only shares were searched %d more times", again)
		}

		searches = a.Fake.Calls(btrfstest.OpSearchOpenFiles)
		a.HandOverAll(b)
		if again := a.Fake.Calls(btrfstest.OpSearchOpenFiles) - searches; again != 3 {
			a.T.Errorf("the second handover searched %d subvolumes, want all 3", again)
		}
	})
}

func TestRollback_ShowsItsSearch(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		good := meshtest.SpoilTree(a)
		for _, dry := range []control.Dry{{DryRun: true}, {}} {
			a.Fake.Inject(longSearch)
			wantSearchShown(a, func(send func(control.ShareOperation) error) error {
				return a.Rollback(a.Ctx(), control.Rollback{Shares: []string{"photos"}, To: good, Dry: dry}, send)
			})
		}
		a.WantFile("photos", "one", "good")
	})
}

//test:full
func TestRollback_PagesShowItsSearch(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		req := control.Rollback{Shares: []string{"photos"}, To: meshtest.SpoilTree(a)}
		a.Fake.Inject(longSearch)
		var command sync.WaitGroup
		defer command.Wait()
		command.Go(func() { // a real run ignores the wish for a quick preview
			if err := a.Rollback(api.WithQuickPreview(a.Ctx()), req, meshtest.LastOf(new(control.ShareOperation))); err != nil {
				a.T.Error(err)
			}
		})
		time.Sleep(30500 * time.Millisecond)
		a.Browse().WantText("/", "photos: looking for open files, 30000 checked.")
	})
}

//test:full
func TestRollback_FormAndNextRunVisitNoWholeShare(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		good := meshtest.SpoilTree(a)
		counts := a.Fake.Calls(btrfstest.OpCountAll)
		form := "/?do=rollback&shares=photos&to=" + good
		a.Browse().WantText(form, "2 replaced")
		a.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpCheckIdle, Err: &btrfs.InUseError{By: []string{"postgres (812)"}}})
		a.Browse().WantText(form, "postgres (812)")
		if searches := a.Fake.Calls(btrfstest.OpSearchOpenFiles); searches != 0 {
			a.T.Errorf("the form searched %d times for open files", searches)
		}

		a.RollBack("photos", good)
		a.Cluster.Advance(6 * time.Minute)
		b.WantFile(b.NewestPath("photos@nas-a"), "one", "good")
		if again := a.Fake.Calls(btrfstest.OpCountAll) - counts; again != 2 {
			a.T.Errorf("all files were counted %d times, want only the two sizes in the rollback's result", again)
		}
	})
}
