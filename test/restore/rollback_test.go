package restore

import (
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

func undoRollback(m *meshtest.Member, share string) control.ShareChange {
	m.T.Helper()
	return m.Succeeds(m.TryRollback(control.Rollback{Shares: []string{share}, Undo: true})).Shares[0]
}

func wantGoodTree(m *meshtest.Member) {
	m.T.Helper()
	m.WantExactly("photos", map[string]string{"one": "good"})
	m.WantExactly("photos/raw", map[string]string{"two": "good"})
}

func TestRollback_WorksInPlaceAndCanBeUndone(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		subvolume := a.SubvolumeOf("photos")
		good := meshtest.SpoilTree(a)
		a.Write("photos", map[string]string{"unsent": "work"})

		plan := a.Succeeds(a.TryRollback(control.Rollback{Shares: []string{"photos"}, To: good, DryRun: true}))
		if files := *plan.Shares[0].Files; files.Replaced != 2 || files.Removed != 1 {
			a.T.Errorf("the plan counts %+v, want 2 replaced and 1 removed", files)
		}
		a.WantFile("photos", "one", "bad")

		a.RollBack("photos", good)
		wantGoodTree(a)
		wantNewestFile(a, "photos/one", "", "good")
		a.Cluster.Advance(11 * time.Minute)
		if !a.RollBack("photos", good).Unchanged || a.SubvolumeOf("photos") != subvolume {
			a.T.Error("a repeated rollback changed the share, or the subvolume was swapped")
		}
		b.WantExactly(b.NewestPath("photos@nas-a"), map[string]string{"one": "good"})
		b.WantExactly(b.NewestPath("photos/raw@nas-a"), map[string]string{"two": "good"})
		a.WantTasks("photos-nas-b photos-raw-nas-b")
		a.WantQuiet()
		b.WantQuiet()

		for range 2 {
			undoRollback(a, "photos")
			a.WantExactly("photos", map[string]string{"one": "bad", "unsent": "work"})
			a.WantExactly("photos/raw", map[string]string{"two": "bad"})
		}
	})
}

//test:full
func TestRollback_FetchesASnapshotThatOnlyTheTargetHas(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		good := meshtest.SpoilTree(a)
		for range 4 {
			a.Write("photos", map[string]string{"later": time.Now().String()})
			time.Sleep(6 * time.Minute)
		}
		if from := a.RollBack("photos", good).FetchedFrom; !strings.HasPrefix(from, "nas-b:") {
			a.T.Errorf("the snapshot came from %q, want nas-b", from)
		}
		wantGoodTree(a)
		time.Sleep(time.Minute)
		b.WantExactly(b.NewestPath("photos@nas-a"), map[string]string{"one": "good"})
		a.WantReplicas("")
		a.WantQuiet()
	})
}

//test:full
func TestRollback_FetchesInFullIfTheIncrementFails(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		good := meshtest.SpoilTree(a)
		for range 4 {
			a.Write("photos", map[string]string{"later": time.Now().String()})
			time.Sleep(6 * time.Minute)
		}
		b.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpSend, Err: syscall.ENOENT})
		a.RollBack("photos", good)
		wantGoodTree(a)
		if !a.LogContains("fetching the whole snapshot") {
			a.T.Error("the first fetch did not fail")
		}
	})
}

//test:full
func TestRollback_RecreatesDeletedSubvolumes(t *testing.T) {
	for _, deleted := range [][]string{{"photos/raw"}, {"photos/raw", "photos"}} {
		t.Run(strings.Join(deleted, " "), func(t *testing.T) {
			meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
				good := meshtest.SpoilTree(a)
				a.DeleteShares(deleted...)
				a.Cluster.Advance(6 * time.Minute)
				a.RollBack("photos", good)
				wantGoodTree(a)
				a.Cluster.Advance(11 * time.Minute)
				b.WantExactly(b.NewestPath("photos/raw@nas-a"), map[string]string{"two": "good"})
				a.WantTasks("photos-nas-b photos-raw-nas-b")
				a.WantQuiet()
			})
		})
	}
}

func TestRollback_ReclaimsAShareThatWasRecreatedEmpty(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		good := meshtest.SpoilTree(a)
		a.DeleteShares("photos/raw", "photos")
		a.NewShare("photos", map[string]string{"stranger": "new"})
		a.Cluster.Advance(6 * time.Minute)
		if change := a.RollBack("photos", good); !change.SavedUntil.IsZero() {
			a.T.Errorf("the only copy of the namesake is pinned only until %v", change.SavedUntil)
		}
		wantGoodTree(a)
		a.Cluster.Advance(11 * time.Minute)
		b.WantExactly(b.NewestPath("photos@nas-a"), map[string]string{"one": "good"})
		a.WantQuiet()
	})
}

func TestRollback_LeavesANewerSubvolumeAndSaysSo(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		good := meshtest.SpoilTree(a)
		a.NewShare("photos/new", map[string]string{"three": "new"})
		a.Cluster.Advance(6 * time.Minute)
		if warnings := a.RollBack("photos", good).Warnings; len(warnings) != 1 || !strings.Contains(warnings[0].String(), "photos/new") {
			a.T.Errorf("the warnings are %q, want one about photos/new", warnings)
		}
		wantGoodTree(a)
		a.WantFile("photos/new", "three", "new")
	})
}

//test:full
func TestRollback_ChangesNothingIfOneShareIsRefused(t *testing.T) {
	for name, c := range map[string]struct {
		obstruct func(a *meshtest.Member)
		code     string
	}{
		"open writer": {func(a *meshtest.Member) {
			a.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpCheckIdle, Nth: 2, Err: &btrfs.InUseError{By: []string{"postgres (812)"}}})
		}, problem.CodeShareInUse},
		"root file system": {func(a *meshtest.Member) {
			a.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpCheckIdle, Err: &btrfs.RootFileSystemError{}})
		}, problem.CodeShareInUse},
		"handed over": {func(a *meshtest.Member) { a.MustHandOver("photos-raw-nas-b") }, problem.CodeShareHandedOver},
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
				good := meshtest.SpoilTree(a)
				c.obstruct(a)
				a.WantRefusal(a.TryRollback(control.Rollback{Shares: []string{"photos"}, To: good}), c.code)
				a.WantFile("photos", "one", "bad")
				a.WantFile("photos/raw", "two", "bad")
			})
		})
	}
}

func TestRollback_UsesAnIntactCopyOfADamagedSnapshot(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		good := meshtest.SpoilTree(a)
		a.Check(a.Fake.CorruptFile(".btrmesh/snapshots/"+a.SubvolumeOf("photos").String()+"/"+good, "one"))
		if from := a.RollBack("photos", good).FetchedFrom; from == "" {
			a.T.Error("the damaged local snapshot was used")
		}
		wantGoodTree(a)
	})
}

// stopHalfWay fails a rollback of the tree after it has changed the outer subvolume.
func stopHalfWay(a *meshtest.Member, good string) {
	a.T.Helper()
	a.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpRevert, Nth: 2, Err: syscall.ENOSPC})
	a.WantRefusal(a.TryRollback(control.Rollback{Shares: []string{"photos"}, To: good}), problem.CodeRestoreIncomplete)
	a.WantFile("photos", "one", "good")
	a.WantFile("photos/raw", "two", "bad")
}

//test:full
func TestRollback_HalfRestoredShareIsNeitherReplicatedNorSafe(t *testing.T) {
	for name, finish := range map[string]func(a *meshtest.Member, good string){
		"restart": func(a *meshtest.Member, _ string) { a.Crash(); a.Start() },
		"resume": func(a *meshtest.Member, _ string) {
			a.Succeeds(a.TryRollback(control.Rollback{Shares: []string{"photos/raw"}, Resume: true}))
		},
		"repeat": func(a *meshtest.Member, good string) { a.RollBack("photos", good) },
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
				good := meshtest.SpoilTree(a)
				stopHalfWay(a, good)
				a.Write("photos", map[string]string{"meanwhile": "work"})
				a.Cluster.Advance(6 * time.Minute)
				b.WantExactly(b.NewestPath("photos@nas-a"), map[string]string{"one": "bad"})
				for _, m := range []*meshtest.Member{a, b} {
					if state := m.ProtectionOf("photos").State; state != "restoring" {
						a.T.Errorf("%s calls the share %s, want restoring", m.Name, state)
					}
				}

				finish(a, good)
				a.Cluster.Advance(11 * time.Minute)
				wantGoodTree(a)
				b.WantExactly(b.NewestPath("photos/raw@nas-a"), map[string]string{"two": "good"})
				if !a.HasSourceSnapshotWith("meanwhile", "work") {
					a.T.Error("the work that was done during the interruption is lost")
				}
				a.WantQuiet()
				undoRollback(a, "photos")
				a.WantExactly("photos", map[string]string{"one": "bad"})
			})
		})
	}
}

func TestRollback_UndoEndsAHalfFinishedOne(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		stopHalfWay(a, meshtest.SpoilTree(a))
		undoRollback(a, "photos")
		a.WantExactly("photos", map[string]string{"one": "bad"})
		time.Sleep(time.Minute)
		a.WantQuiet()
	})
}

// A run that finds a half-restored share waits up to 30 s. If the nested task waited longer than the outer one,
// the target would hold the outer snapshot without its part.
func TestRollback_ResultIsSentAtOnceAfterAnInterruption(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		good := meshtest.SpoilTree(a)
		stopHalfWay(a, good)
		_, err := a.RunTask(a.Ctx(), control.RunTask{Task: "photos-raw-nas-b"})
		a.Check(err)
		time.Sleep(time.Second)
		a.RollBack("photos", good)
		time.Sleep(time.Second)
		b.WantExactly(b.NewestPath("photos/raw@nas-a"), map[string]string{"two": "good"})
	})
}

func TestRollback_UndoNamesTheStateBeforeASeries(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		good := meshtest.SpoilTree(a)
		original := a.RollBack("photos", good).Saved
		for range 2 {
			a.Write("photos", map[string]string{"stray": "file"})
			time.Sleep(time.Minute)
			a.RollBack("photos", good)
		}
		undo := control.Rollback{Shares: []string{"photos"}, Undo: true}
		for range 2 {
			done := a.Succeeds(a.TryRollback(undo))
			if len(done.Warnings) != 1 || len(done.Next) != 1 ||
				!strings.HasSuffix(done.Next[0].String(), "sudo btrmesh rollback photos --to "+original) {
				a.T.Fatalf("the undo says %q and %q, want a way to snapshot %s", done.Warnings, done.Next, original)
			}
			a.WantFile("photos", "stray", "file")
		}
		a.RollBack("photos", original)
		a.WantExactly("photos", map[string]string{"one": "bad"})
		if warnings := a.Succeeds(a.TryRollback(undo)).Warnings; len(warnings) > 0 {
			a.T.Errorf("the undo after the series warns %q", warnings)
		}
	})
}

//test:full
func TestRollback_BeforeAlarmReturnsOnlyTheAttackedSubvolumes(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.NewShare("docs", meshtest.NumberedFiles(0, 50, "good"))
		a.Write("photos/raw", meshtest.NumberedFiles(0, 50, "good"))
		a.Cluster.Advance(11 * time.Minute)
		a.WantRefusal(a.TryRollback(control.Rollback{BeforeAlarm: true}), problem.CodeSnapshotNotFound)
		a.Write("docs", meshtest.NumberedFiles(0, 50, "encrypted"))
		a.Write("photos/raw", meshtest.NumberedFiles(0, 50, "encrypted"))
		time.Sleep(time.Hour)
		a.Write("photos", map[string]string{"one": "honest work"})
		raised := b.Alarms()

		if done := a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true})); len(done.Shares) != 2 || len(raised) != 2 {
			a.T.Errorf("rolled back %+v after the alarms %q, want docs and photos/raw", done.Shares, raised)
		}
		a.WantExactly("docs", meshtest.NumberedFiles(0, 50, "good"))
		a.WantFile("photos/raw", "7", "good")
		a.WantFile("photos", "one", "honest work")
		a.Cluster.Advance(11 * time.Minute)
		b.WantExactly(b.NewestPath("docs@nas-a"), meshtest.NumberedFiles(0, 50, "good"))
		if now := b.Alarms(); !slices.Equal(now, raised) {
			a.T.Errorf("the alarms are %q after the rollback, want still %q", now, raised)
		}

		a.Write("docs", map[string]string{"new": "work"})
		a.Succeeds(a.TryRollback(control.Rollback{BeforeAlarm: true}))
		a.WantFile("docs", "new", "work")
	})
}

func TestRollback_ToAnUnguardedSnapshotRaisesTheAlarm(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		early := a.Shown("photos-nas-b").Base
		a.Write("photos", meshtest.NumberedFiles(0, 50, "work"))
		a.Cluster.Advance(11 * time.Minute)
		a.RollBack("photos", early)
		time.Sleep(time.Minute)
		b.WantCondition("guard.mass_change", true)
	})
}

func TestRollback_RunDoesNotPruneTheStateThatIsBeingSaved(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		good := meshtest.SpoilTree(a)
		a.Write("photos", map[string]string{"one": "unsent"})
		a.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpSnapshot, Pause: 10 * time.Second})
		var running sync.WaitGroup
		running.Go(func() {
			time.Sleep(time.Second)
			_, err := a.RunTask(a.Ctx(), control.RunTask{Task: "photos-nas-b"})
			if err != nil {
				a.T.Error(err)
			}
		})
		a.RollBack("photos", good)
		running.Wait()
		undoRollback(a, "photos")
		a.WantFile("photos", "one", "unsent")
	})
}

func TestRollback_RecreatedPartIsProtectedWithoutItsFormerTask(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		good := meshtest.SpoilTree(a)
		a.DeleteShares("photos/raw")
		_, err := a.ArchiveTask(a.Ctx(), control.TaskRequest{Task: "photos-raw-nas-b"})
		a.Check(err)
		a.Move("photos", "pictures")
		a.Cluster.Advance(6 * time.Minute)
		a.RollBack("pictures", good)
		a.Write("pictures/raw", map[string]string{"two": "new"})
		a.Cluster.Advance(11 * time.Minute)
		b.WantFile(b.NewestPath("pictures/raw@nas-a"), "two", "new")
		a.WantQuiet()
	})
}

//test:full
func TestRollback_LeavesTheTaskWithAPartThatWasMovedOut(t *testing.T) {
	for name, pause := range map[string]time.Duration{"at once": 0, "after a run": 6 * time.Minute} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
				good := meshtest.SpoilTree(a)
				a.Move("photos/raw", "negatives")
				time.Sleep(pause)
				a.RollBack("photos", good)
				wantGoodTree(a)
				a.Cluster.Advance(6 * time.Minute)
				a.Write("negatives", map[string]string{"two": "new"})
				a.Cluster.Advance(11 * time.Minute)
				b.WantFile(b.NewestPath("photos/raw@nas-a"), "two", "new")
				b.WantFile(b.NewestPath("tank:photos/raw@nas-a"), "two", "good")
				meshtest.WantProtection("safe safe safe", a, b)
				a.WantQuiet()
			})
		})
	}
}

func TestRollback_RepeatedAfterAFailureChoosesTheSameLatest(t *testing.T) {
	for name, fault := range map[string]btrfstest.Fault{
		"snapshot of the part": {Op: btrfstest.OpSnapshot, Nth: 2, Late: true, Err: syscall.ENOSPC},
		"pin of the part":      {Op: btrfstest.OpWriteMeta, Nth: 2, Every: true, Err: syscall.ENOSPC},
		"record":               {Op: btrfstest.OpWriteMeta, Nth: 5, Every: true, Err: syscall.ENOSPC},
		"files":                {Op: btrfstest.OpRevert, Err: syscall.ENOSPC},
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
				a.Write("photos", map[string]string{"one": "bad"})
				a.Write("photos/raw", map[string]string{"two": "bad"})

				a.Fake.Inject(fault)
				if first := a.TryRollback(control.Rollback{Shares: []string{"photos"}, To: "latest"}); first.Error == nil {
					a.T.Fatal("the first rollback did not fail")
				}
				a.Fake.Heal()
				a.RollBack("photos", "latest")
				wantGoodTree(a)
				undoRollback(a, "photos")
				a.WantExactly("photos/raw", map[string]string{"two": "bad"})
			})
		})
	}
}
