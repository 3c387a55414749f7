package protect

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"btrmesh/files/fileapi"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
)

// change copies a new state of photos and its part.
func (p *fillingPlace) change() {
	p.replaceVideo("docs", 0)
	time.Sleep(2 * time.Second)
	p.a.WantSynced()
}

// liveBriefly copies a file once, deletes it, and copies until no snapshot has it.
func (p *fillingPlace) liveBriefly(share, name, content string) {
	p.a.Write(share, map[string]string{name: content})
	p.change()
	p.a.Check(p.a.Fake.RemoveFile(share, name))
	for range 26 {
		p.change()
	}
}

func (p *fillingPlace) passDays(days int) {
	for range days {
		p.a.Cluster.Skip(24 * time.Hour)
		p.change()
	}
}

func (p *fillingPlace) wantRestorable(path, want string) {
	p.a.T.Helper()
	if got, err := p.a.RestoredFile(fileapi.RestoreFile{Path: path}); err != nil || got != want {
		p.a.T.Fatalf("restore %s: got %d bytes, %v", path, len(got), err)
	}
}

func (p *fillingPlace) wantExpired(path string) {
	p.a.T.Helper()
	_, err := p.a.RestoredFile(fileapi.RestoreFile{Path: path})
	meshtest.WantError(p.a.T, err, problem.CodeFileNotFound)
}

//test:full
func TestDeletedFiles_LastThirtyDaysOrTheChosenHistory(t *testing.T) {
	for keep, days := range map[string]int{task.DefaultKeepTarget: 30, "last=3,daily=7": 7} {
		t.Run(keep, func(t *testing.T) {
			withFillingPlace(t, task.Patch{KeepTarget: &keep}, func(p *fillingPlace) {
				p.liveBriefly("photos/raw", "brief", "ten minutes")
				p.passDays(days)
				p.wantRestorable("photos/raw/brief", "ten minutes")
				p.passDays(5)
				p.wantExpired("photos/raw/brief")
			})
		})
	}
}

func TestDeletedFiles_AreFoundButAreNoRestorePoint(t *testing.T) {
	withFillingPlace(t, task.Patch{}, func(p *fillingPlace) {
		a, video := p.a, meshtest.Blob(9, videoBytes)
		p.liveBriefly("photos/raw", "dir/brief", video)
		found, err := a.FindFiles(a.Ctx(), fileapi.FindFiles{Path: "photos", Pattern: "brief"})
		if err != nil || len(found.Entries) != 1 {
			t.Fatalf("found %+v, %v", found.Entries, err)
		}
		expired := found.Entries[0].Snapshot
		if got, err := a.RestoredFile(fileapi.RestoreFile{Path: "photos/raw/dir/brief", At: expired}); err != nil || got != video {
			t.Errorf("restore by the name of its snapshot: %v", err)
		}
		_, err = a.RestoredFile(fileapi.RestoreFile{Path: "photos/raw", At: expired})
		meshtest.WantError(t, err, problem.CodeSnapshotNotFound, "only the deleted files")
		if o := a.TryRollback(control.Rollback{Shares: []string{"photos"}, To: expired, DryRun: true}); o.Error == nil {
			t.Errorf("a rollback accepts %s", expired)
		}

		deletion := control.DeleteSnapshots{Share: "photos@nas-a", Before: "latest"}
		change, err := p.b.DeleteSnapshots(a.Ctx(), deletion)
		if err != nil || !strings.Contains(fmt.Sprint(phrase.Strings(change.Warnings)), "files that were deleted") {
			t.Errorf("got %q, %v", change.Warnings, err)
		}
		p.wantExpired("photos/raw/dir/brief")
	})
}

//test:full
func TestFullPlace_GivesUpOldHistoryAndThenDeletedFiles(t *testing.T) {
	withFillingPlace(t, task.Patch{}, func(p *fillingPlace) {
		video := func(seed byte) string { return meshtest.Blob(100+seed, videoBytes) }
		p.a.Write("photos", map[string]string{"ancient": video(0)})
		p.change()
		p.passDays(9)
		p.a.Check(p.a.Fake.RemoveFile("photos", "ancient"))
		p.passDays(42)
		p.liveBriefly("photos", "older", video(1))
		p.passDays(2)
		p.liveBriefly("photos", "newer", video(2))
		p.wantRestorable("photos/ancient", video(0))
		p.b.Fake.Resize(videoBytes * 37 / 10)
		p.a.WantCondition(warncode.PlaceThinned, false)

		p.a.Write("docs", map[string]string{"first": video(3)})
		p.change()
		p.wantExpired("photos/ancient")
		p.wantRestorable("photos/older", video(1))

		p.a.Write("docs", map[string]string{"second": video(4)})
		p.change()
		p.wantExpired("photos/older")
		p.wantRestorable("photos/newer", video(2))
		time.Sleep(time.Minute)
		p.a.WantMention("old snapshots up to")
		p.a.WantMention("files that were deleted up to")
		if notices := p.a.ConditionsOf(warncode.PlaceThinned); len(notices) != 1 {
			t.Errorf("got %+v, want one notice", notices)
		}
	})
}

func TestFullPlace_HintIsTheSmallestLossThatMakesRoom(t *testing.T) {
	meshtest.WithSecondPool(t, func(_ *meshtest.Cluster, a *meshtest.Member) {
		a.Write("photos", map[string]string{"film": meshtest.Blob(1, videoBytes)})
		a.NewShare("archive", map[string]string{"index": "0"})
		a.MustProtect(control.SetPolicy{To: []string{"nas-a:usb"}})
		a.WantSynced()
		a.USB.Fake.Resize(videoBytes * 3 / 2)
		a.Check(a.Fake.RemoveFile("photos", "film"))
		time.Sleep(2 * time.Second)
		a.WantSynced()
		a.Write("archive", map[string]string{"film": meshtest.Blob(2, videoBytes)})
		time.Sleep(2 * time.Second)
		a.WantSyncFailure("Deleting older history makes room")

		before := a.Committed(a, "photos")[1].Dir
		if hints := a.HintsWith("snapshot delete photos@nas-a:usb --before " + before); len(hints) == 0 {
			t.Fatalf("the hints are %q", a.HintsWith(""))
		}
		_, err := a.DeleteSnapshots(a.Ctx(), control.DeleteSnapshots{Share: "photos@nas-a:usb", Before: before})
		a.Check(err)
		a.WantSynced()
	})
}

func TestFullPlace_SendsOneAlertForItsThinning(t *testing.T) {
	meshtest.WithAlertPair(t, func(m *meshtest.AlertMesh) {
		m.A.NewShare("photos", map[string]string{"version": "0"})
		m.A.NewShare("photos/raw", map[string]string{"version": "0"})
		m.A.MustProtect(control.SetPolicy{To: []string{"nas-b"}})
		p := &fillingPlace{a: m.A, b: m.B}
		p.fill(4, 0)
		m.DiscardAlerts()
		m.A.MustProtect(control.SetPolicy{Set: task.Patch{KeepAtLeast: new("last=1")}})
		for range 2 {
			p.replaceVideo("photos/raw", 1)
			if said := fmt.Sprint(m.A.WantSynced().Warnings); !strings.Contains(said, "it gave up old snapshots") {
				m.A.T.Errorf("sync warns of %s", said)
			}
			time.Sleep(10 * time.Minute)
		}
		m.WantAlerts(time.Minute, "nas-a note "+warncode.PlaceThinned)
	})
}

func TestDeleteReplica_AnnouncesItsDeletedFiles(t *testing.T) {
	withFillingPlace(t, task.Patch{}, func(p *fillingPlace) {
		p.liveBriefly("photos/raw", "brief", "ten minutes")
		meshtest.DisableTask(p.a, "photos-raw-nas-b")
		would, err := p.b.DeleteReplica(p.b.Ctx(), control.DeleteReplica{Replica: "photos/raw@nas-a", DryRun: true})
		p.b.Check(err)
		if got := would.Plan.Would.String(); !strings.HasSuffix(got, " and the deleted files that it keeps") {
			p.a.T.Errorf("the preview says %q", got)
		}
	})
}
