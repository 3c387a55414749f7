package monitor

import (
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

// wantCause checks that m shows only one cause apart from its lack of alert channels, with the given text and exactly these hints.
func wantCause(m *meshtest.Member, text string, hints ...string) {
	m.T.Helper()
	causes := slices.DeleteFunc(m.Overview().Causes, func(c control.Cause) bool { return strings.HasPrefix(c.Code, "alert") })
	if len(causes) != 1 || !strings.Contains(causes[0].Text.String(), text) || !slices.Equal(causes[0].Hints.Strings(), hints) {
		m.T.Errorf("the causes on %s are:", m.Name)
		for _, c := range causes {
			m.T.Errorf("%s %q", c.Text, c.Hints)
		}
		m.T.Fatalf("want only %q with %q", text, hints)
	}
}

// settle lets every task run, and the news of it spread.
func settle() { time.Sleep(6 * time.Minute) }

func replacePhotos(a *meshtest.Member) {
	a.DeleteShares("photos/raw", "photos")
	a.NewShare("photos", map[string]string{"new": "file"})
	settle()
}

const (
	restorePhotos = "sudo btrmesh restore photos-nas-b --as photos-restored"
	swapPhotos    = "sudo mv -T /fake/tank/photos /fake/tank/photos-new && sudo mv -T /fake/tank/photos-restored /fake/tank/photos"
	keepNewPhotos = "sudo btrmesh task run photos-nas-b --full  # to replicate the new share instead"
	mergePhotos   = "sudo cp -a --reflink=auto --backup=numbered /fake/tank/photos-new /fake/tank/photos" + mergeComment
	mergeComment  = "  # adds the files of the new share, as a folder"
	swapComment   = "  # puts the restored share in place"
)

//test:full
func TestStatus_LeadsFromAReplacedShareToHealth(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		replacePhotos(a)
		wantCause(a, "replaced", restorePhotos, keepNewPhotos)
		if got := a.Overview().Verdict.Text; strings.Contains(got, "of that name") {
			a.T.Errorf("the verdict counts the share twice: %s", got)
		}
		if hints := a.HintsWith("--as photos/raw"); len(hints) > 0 {
			a.T.Errorf("%q restores a part into the new share", hints)
		}

		a.Check(a.RestoreAs(control.RestoreShare{Share: "photos-nas-b", As: "photos-restored"}))
		settle()
		want := []string{swapPhotos + swapComment, "then: " + mergePhotos, keepNewPhotos}
		wantCause(a, "replaced", want...)
		if hints := a.WantSyncFailure("photos").Error.Hints; !slices.Equal(hints.Strings(), want) {
			a.T.Errorf("the hints of sync are %q, want those of status", hints)
		}
		wantCause(b, "replaced", "on nas-a: "+swapPhotos+swapComment, "then, on nas-a: "+mergePhotos, "on nas-a: "+keepNewPhotos)

		a.Move("photos", "photos-new")
		a.Move("photos-restored", "photos")
		settle()
		a.WantQuiet()
		b.WantFile(b.NewestPath("photos@nas-a"), "one", "good")
		b.WantFile(b.NewestPath("photos/raw@nas-a"), "two", "good")
		b.WantFile(b.NewestPath("photos-new@nas-a"), "new", "file")
	})
}

//test:full
func TestStatus_PutsNoOutdatedCopyInPlace(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		a.Check(a.RestoreAs(control.RestoreShare{Share: "photos-nas-b", As: "photos-restored"}))
		a.NewShare("photos-new", nil)
		a.Write("photos", map[string]string{"one": "better"})
		settle()
		replacePhotos(a)
		a.WantFirstHint(restorePhotos + "-2")
		a.Check(a.RestoreAs(control.RestoreShare{Share: "photos-nas-b", As: "photos-restored-2"}))
		a.WantFirstHint("/photos /fake/tank/photos-new-2 && sudo mv -T /fake/tank/photos-restored-2 /fake/tank/photos")
		a.WantFile("photos-restored-2", "one", "better")
	})
}

func TestStatus_OffersToArchiveADeletedShareLast(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.DeleteShares("photos/raw", "photos")
		settle()
		wantCause(a, "deleted", "sudo btrmesh restore photos-nas-b --as photos",
			"sudo btrmesh task archive photos-nas-b && sudo btrmesh task archive photos-raw-nas-b"+
				"  # if you deleted or moved it on purpose; the copies stay")
		for _, name := range []string{"photos-nas-b", "photos-raw-nas-b"} {
			_, err := a.ArchiveTask(a.Ctx(), control.TaskRequest{Task: name})
			a.Check(err)
		}
		settle()
		a.WantQuiet()
		b.WantFile(b.NewestPath("photos/raw@nas-a"), "two", "good")
	})
}

// Rockstor deletes a share only after its snapshots.
func deletePhotosWithSnapshots(a *meshtest.Member) {
	snapshots, err := a.Fake.Snapshots(a.Ctx())
	a.Check(err)
	for _, snap := range snapshots {
		if snap.HeldBy("photos-nas-b") || snap.HeldBy("photos-raw-nas-b") {
			a.Check(a.Fake.DeleteSubvolume(snap.Path()))
		}
	}
	a.DeleteShares("photos/raw", "photos")
}

//test:full
func TestStatus_OffersToArchiveAShareDeletedWithItsSnapshots(t *testing.T) {
	hints := []string{
		"sudo btrmesh recover", "sudo btrmesh restore photos-nas-b --as photos",
		"sudo btrmesh task archive photos-nas-b && sudo btrmesh task archive photos-raw-nas-b" +
			"  # if you deleted or moved it on purpose; the copies stay",
	}
	for name, begin := range map[string]func(*meshtest.Member){
		"first disk": func(*meshtest.Member) {},
		"after a recovery": func(a *meshtest.Member) {
			a.ReplaceDisk()
			a.MustRecover(control.RecoveryScope{})
			settle()
		},
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
				begin(a)
				deletePhotosWithSnapshots(a)
				a.Restart()
				settle()
				wantCause(a, "local snapshots", hints...)
				if got := a.WantSyncFailure("photos").Error.Hints; !slices.Equal(got.Strings(), hints) {
					a.T.Errorf("the hints of sync are %q, want those of status", got)
				}
				for _, name := range []string{"photos-nas-b", "photos-raw-nas-b"} {
					_, err := a.ArchiveTask(a.Ctx(), control.TaskRequest{Task: name})
					a.Check(err)
				}
				settle()
				a.WantSynced()
				a.WantQuiet()
				b.WantFile(b.NewestPath("photos/raw@nas-a"), "two", "good")
			})
		})
	}
}

//test:full
func TestStatus_SuggestsRecoverUntilAllSharesAreBack(t *testing.T) {
	for name, begin := range map[string]func(*meshtest.Member){
		"partial": func(*meshtest.Member) {},
		"interrupted after a fetch": func(a *meshtest.Member) {
			a.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpReceive, Nth: 2, Err: btrfstest.ErrCrashed, Every: true})
			if a.TryRecover(control.RecoveryScope{}).Error == nil {
				a.T.Fatal("the recovery was not interrupted")
			}
			a.Fake.Heal()
			a.Restart()
		},
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
				a.ReplaceDisk()
				a.MustRecover(control.RecoveryScope{Shares: []string{"docs"}})
				begin(a)
				settle()
				const restore = "sudo btrmesh restore photos-nas-b --as photos"
				const forget = "sudo btrmesh pool forget tank  # archives the tasks of its former disk; the copies stay"
				want := []string{"sudo btrmesh recover", restore, "if it will not return: " + forget}
				wantCause(a, "not been recovered", want...)
				wantCause(b, "not been recovered", "on nas-a: sudo btrmesh recover", "on nas-a: "+restore,
					"if it will not return, on nas-a: "+forget)
				if hints := a.WantSyncFailure("photos").Error.Hints; !slices.Equal(hints.Strings(), want) {
					a.T.Errorf("the hints of sync are %q, want those of status", hints)
				}
				a.MustRecover(control.RecoveryScope{})
				settle()
				a.WantQuiet()
				a.WantFile("photos/raw", "two", "good")
			})
		})
	}
}

func rollBackPhotosByHand(a *meshtest.Member) {
	a.Check(a.Fake.CloneSubvolume("photos", "target"))
	a.Move("photos", "photos.OLD")
	a.Move("target", "photos")
}

//test:full
func TestStatus_WarnsOfAStrandedPartUntilTheOwnerDecides(t *testing.T) {
	const code = "share.part_stranded"
	for name, decide := range map[string]func(*meshtest.Member){
		"moved back": func(a *meshtest.Member) { a.Move("photos.OLD/raw", "photos/raw") },
		"deleted":    func(a *meshtest.Member) { a.DeleteShares("photos.OLD/raw") },
		"dismissed": func(a *meshtest.Member) {
			_, err := a.DismissNotice(a.Ctx(), control.DismissNotice{Code: code, Subject: "tank:photos.OLD/raw"})
			a.Check(err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
				rollBackPhotosByHand(a)
				settle()
				settle()
				if !a.Alerted(code) || a.Overview().Exit() == problem.ExitOK {
					a.T.Error("the owner is not warned")
				}
				wantCause(a, "no longer copied", "to move it back: sudo mv -T /fake/tank/photos.OLD/raw /fake/tank/photos/raw",
					"sudo btrmesh notice dismiss share.part_stranded tank:photos.OLD/raw  # to do without it")
				decide(a)
				settle()
				if st := a.Overview(); st.Exit() != problem.ExitOK {
					a.T.Errorf("the warnings are %+v", st.Warnings)
				}
			})
		})
	}
}

//test:full
func TestStatus_MovesAPartBackAfterARollbackByHand(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		rollBackPhotosByHand(a)
		for range 2 { // before and after the policy archives the task of the part
			settle()
			if hints := a.HintsWith("subvolume delete"); len(hints) > 0 {
				a.T.Errorf("%q deletes the only photos/raw", hints)
			}
		}
		a.WantFirstHint("sudo mv -T /fake/tank/photos.OLD/raw /fake/tank/photos/raw")

		a.Move("photos.OLD/raw", "photos/raw")
		a.DeleteShares("photos.OLD")
		a.Write("photos/raw", map[string]string{"two": "better"})
		settle()
		a.WantQuiet()
		b.WantFile(b.NewestPath("photos/raw@nas-a"), "two", "better")
	})
}

//test:full
func TestStatus_SuggestsTheFailbackOfAMissingShareAfterItsHandover(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.ReplaceDisk()
		a.MustRecover(control.RecoveryScope{Shares: []string{"docs"}})
		a.Grant(b)
		b.FailOver("photos@nas-a")
		b.Write("photos", map[string]string{"one": "newer"})
		b.Succeeds(b.HandOverAll(a))
		settle()
		a.WantFirstHint("sudo btrmesh failback --all --from nas-b")
		a.Succeeds(a.TryFailback(b))
		a.WantFile("photos", "one", "newer")

		settle()
		a.DeleteShares("photos/raw", "photos")
		settle()
		a.WantFirstHint("sudo btrmesh restore photos-nas-b --as photos")
	})
}
