package restore

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

func writeAndWait(a *meshtest.Member, content string) {
	a.Write("photos", map[string]string{"one": content, "app/db": content, "wiki/page": content})
	a.Write("photos/raw", map[string]string{"two": content, "cache/index": content})
	a.Write("photos/app/data", map[string]string{"blob": content})
	a.Cluster.Advance(6 * time.Minute)
}

// withFolders runs a test after every file has changed from "good" to "bad". photos/app has a subvolume in it.
func withFolders(t *testing.T, test func(a, b *meshtest.Member, good string)) {
	t.Helper()
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.NewShare("photos/app/data", map[string]string{"blob": "first"})
		a.Cluster.Advance(11 * time.Minute)
		writeAndWait(a, "good")
		good := a.Shown("photos-nas-b").Base
		a.Write("photos", map[string]string{"app/plugin": "bad"})
		writeAndWait(a, "bad")
		test(a, b, good)
	})
}

func wantOnlyAppGood(a *meshtest.Member) {
	a.T.Helper()
	a.WantExactly("photos", map[string]string{"one": "bad", "app/db": "good", "wiki/page": "bad"})
	a.WantFile("photos/app/data", "blob", "good")
	a.WantFile("photos/raw", "two", "bad")
}

//test:full
func TestRollbackFolder_UndoKeepsWorkOutside(t *testing.T) {
	for _, name := range []string{"photos/app", "photos"} {
		t.Run(name, func(t *testing.T) {
			withFolders(t, func(a, b *meshtest.Member, good string) {
				plan := a.Succeeds(a.TryRollback(control.Rollback{Shares: []string{"photos/app/"}, To: good, DryRun: true})).Shares[0]
				if plan.Folder != "app" || plan.Nested != 1 || plan.Files.Replaced != 2 || plan.Files.Removed != 1 || len(plan.Warnings) > 0 {
					a.T.Errorf("the plan is %+v with %+v", plan, plan.Files)
				}
				a.WantFile("photos", "app/db", "bad")
				a.RollBack("photos/app", good)
				wantOnlyAppGood(a)
				a.Write("photos", map[string]string{"one": "work"})
				a.Write("photos/raw", map[string]string{"two": "work"})
				a.Cluster.Advance(11 * time.Minute)
				b.WantExactly(b.NewestPath("photos@nas-a"), map[string]string{"one": "work", "app/db": "good", "wiki/page": "bad"})
				if !a.RollBack("photos/app", good).Unchanged {
					a.T.Error("a repeated rollback changed the folder")
				}
				for range 2 {
					undoRollback(a, name)
					a.WantExactly("photos", map[string]string{"one": "work", "app/db": "bad", "app/plugin": "bad", "wiki/page": "bad"})
					a.WantFile("photos/app/data", "blob", "bad")
					a.WantFile("photos/raw", "two", "work")
				}
				time.Sleep(time.Minute)
				a.WantQuiet()
			})
		})
	}
}

func TestRollbackFolder_EachHasItsOwnUndo(t *testing.T) {
	withFolders(t, func(a, _ *meshtest.Member, good string) {
		for _, folder := range []string{"photos/wiki", "tank:photos/app", "photos/raw/cache"} {
			a.RollBack(folder, good)
		}
		undoRollback(a, "photos/wiki")
		wantOnlyAppGood(a)
		a.WantFile("photos/raw", "cache/index", "good")
	})
}

//test:full
func TestRollbackFolder_FetchesASnapshotThatOnlyTheTargetHas(t *testing.T) {
	withFolders(t, func(a, _ *meshtest.Member, good string) {
		for _, content := range []string{"1", "2", "3", "bad"} {
			writeAndWait(a, content)
		}
		if a.RollBack("photos/app", good).FetchedFrom == "" {
			a.T.Error("the snapshot was not fetched")
		}
		wantOnlyAppGood(a)
	})
}

func TestRollbackFolder_ResumesAfterACrash(t *testing.T) {
	withFolders(t, func(a, _ *meshtest.Member, good string) {
		a.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpRevert, Nth: 1, Bytes: 1, Err: syscall.ENOSPC})
		a.WantRefusal(a.TryRollback(control.Rollback{Shares: []string{"photos/app"}, To: good}), problem.CodeRestoreIncomplete)
		a.WantRefusal(a.TryRollback(control.Rollback{Shares: []string{"photos/wiki"}, To: good}), problem.CodeOperationRunning)
		names, err := a.Fake.RecordNames()
		a.Check(err)
		for _, name := range names {
			content, err := a.Fake.ReadRecord(name)
			a.Check(err)
			if strings.Contains(string(content), `"reversion"`) {
				a.T.Errorf("an earlier release would resume %s for the whole share", content)
			}
		}
		a.Crash()
		a.Start()
		a.Cluster.Advance(11 * time.Minute)
		wantOnlyAppGood(a)
		a.WantQuiet()
		undoRollback(a, "photos/app")
		a.WantFile("photos", "app/plugin", "bad")
	})
}

//test:full
func TestRollbackFolder_ReversesNoAlarmOfTheShare(t *testing.T) {
	for _, untilRollback := range []time.Duration{0, time.Hour} {
		t.Run(untilRollback.String(), func(t *testing.T) {
			withFolders(t, func(a, _ *meshtest.Member, good string) {
				a.Write("photos", meshtest.NumberedFiles(0, 50, "good"))
				a.Cluster.Advance(11 * time.Minute)
				a.Write("photos", meshtest.NumberedFiles(0, 50, "encrypted"))
				time.Sleep(untilRollback)
				a.RollBack("photos/app", good)
				a.Cluster.Advance(11 * time.Minute)
				a.WantFile("photos", "7", "encrypted")
				a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true}))
				a.WantFile("photos", "7", "good")
			})
		})
	}
}

func TestRollbackFolder_RefusesBadInput(t *testing.T) {
	withFolders(t, func(a, _ *meshtest.Member, good string) {
		for names, code := range map[string]string{
			"photos/typo":            problem.CodeFileNotFound,
			"photos/one":             problem.CodeFileNotFound,
			"typo/app":               problem.CodeShareNotFound,
			"photos/app photos/wiki": problem.CodeUsage,
			"photos/app photos/raw":  problem.CodeUsage,
		} {
			a.WantRefusal(a.TryRollback(control.Rollback{Shares: strings.Fields(names), To: good}), code)
		}
		a.WantRefusal(a.TryRollback(control.Rollback{Shares: []string{"photos/app"}, BeforeAlarm: true}), problem.CodeUsage)
		a.WantExactly("photos", map[string]string{"one": "bad", "app/db": "bad", "app/plugin": "bad", "wiki/page": "bad"})
		a.RollBack("photos", good)
		a.WantRefusal(a.TryRollback(control.Rollback{Shares: []string{"photos/app"}, Undo: true}), problem.CodeSnapshotNotFound)
		a.WantFile("photos", "one", "good")
	})
}
