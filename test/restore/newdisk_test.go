package restore

import (
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/files/fileapi"
	"btrmesh/mesh/core/control"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
)

var quickStartShares = []string{"docs", "photos", "photos/raw"}

func wantStored(m *meshtest.Member, path, at, want string) {
	m.T.Helper()
	if got, err := m.RestoredFile(fileapi.RestoreFile{Path: path, At: at}); err != nil || got != want {
		m.T.Errorf("%s at %q is %q (%v), want %q", path, at, got, err, want)
	}
}

//test:full
func TestAdoptCopied_ContinuesTheHistory(t *testing.T) {
	for _, order := range []string{"at once", "after a plain adoption"} {
		t.Run(order, func(t *testing.T) {
			meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
				a.MustAddVault("usb")
				a.MustProtect(meshtest.HourlyTo("usb"))
				a.WantSynced()
				first := b.NewestName(a, "docs")
				time.Sleep(time.Minute)
				a.Write("docs", map[string]string{"letter": "the second draft"})
				a.WantSynced()

				a.CopyToNewDisk(quickStartShares...)
				if order != "at once" {
					_, err := a.AdoptPool(a.Ctx(), control.AdoptPool{Pool: "tank"})
					a.Check(err)
					a.Cluster.Advance(10 * time.Minute)
					a.WantFirstHint("pool adopt tank --copied")
				}
				if len(a.HintsWith("pool adopt tank --copied")) == 0 {
					t.Errorf("no hint names the command: %+v", a.Overview().Warnings)
				}
				plan := a.AdoptCopies(true).Move
				if len(plan.Shares) != 3 || len(plan.Places) != 2 || plan.Places[0].Bytes == 0 || !plan.Places[0].Fits() {
					t.Errorf("the plan is %+v", plan)
				}
				a.AdoptCopies(false)
				if hints := a.HintsWith("--full"); len(hints) > 0 {
					t.Errorf("an earlier refusal is still shown: %q", hints)
				}
				a.WantSynced()
				wantIncremental(a, b, "photos-nas-b")
				time.Sleep(2 * time.Minute)
				a.WantQuiet()
				b.WantQuiet()
				b.WantReplicas("docs photos photos/raw")
				wantStored(a, "docs/letter", first, "good")
				if !a.AdoptCopies(false).Unchanged {
					t.Error("a repetition has changed something")
				}
			})
		})
	}
}

//test:full
func TestAdoptCopied_LetsRetentionThinTheOldSnapshots(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.MustEditPolicy(control.SetPolicy{Name: "everything", Set: task.Patch{KeepTarget: new("last=2")}})
		a.CopyToNewDisk(quickStartShares...)
		a.AdoptCopies(false)
		for i := range 4 {
			a.Cluster.Advance(20 * time.Minute)
			a.Write("docs", map[string]string{strings.Repeat("x", i+1): "new"})
			a.WantSynced()
		}
		meshtest.Pause(40*time.Hour, a, b) // the guard watches a snapshot for a day
		a.Write("docs", map[string]string{"last": "new"})
		a.WantSynced()
		time.Sleep(time.Minute)
		stored := b.Committed(a, "docs")
		if first, last := stored[0], stored[len(stored)-1]; first.ShareUUID != last.ShareUUID {
			t.Errorf("the snapshots of the former disk are still kept: %d in all", len(stored))
		}
	})
}

//test:full
func TestAdoptCopied_KeepsWorkThatTheCopyLacks(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.MustEditPolicy(control.SetPolicy{Name: "everything", Set: task.Patch{KeepTarget: new("last=1")}})
		a.Write("docs", map[string]string{"a": "1", "b": "2", "c": "3", "thesis": "saved after the copy"})
		a.WantSynced()
		last := b.NewestName(a, "docs")
		a.CopyToNewDisk(quickStartShares...)
		a.Check(a.Fake.RemoveFile("docs", "thesis"))

		docs := a.AdoptCopies(false).Move.Shares[0]
		if docs.Lacks != 1 || !slices.Equal(docs.Samples, []string{"thesis"}) {
			t.Errorf("the result is %+v", docs)
		}
		for i := range 3 {
			a.Write("docs", map[string]string{strings.Repeat("x", i+1): "new"})
			a.WantSynced()
			meshtest.Pause(40*time.Hour, a, b)
		}
		wantStored(a, "docs/thesis", last, "saved after the copy")
		a.WantMention(last)
		a.WantShare("photos", "safe", 1)
	})
}

func TestAdoptCopied_LeavesTheOtherSharesToRecover(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.CopyToNewDisk("photos", "photos/raw")
		a.NewShare("docs", nil)
		if docs := a.AdoptCopies(false).Move.Shares[0]; !strings.Contains(docs.Problem, "empty") {
			t.Errorf("the result is %+v", docs)
		}
		a.MustRecover(everything)
		a.WantFile("docs", "letter", "good")
		a.WantSynced()
		wantIncremental(a, b, "photos-nas-b")
		time.Sleep(2 * time.Minute)
		a.WantQuiet()
	})
}

func TestAdoptCopied_AcceptsNoEmptyPart(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		a.Write("photos/raw", map[string]string{"negative": "good"})
		a.WantSynced()
		a.CopyToNewDisk("docs", "photos")
		a.NewShare("photos/raw", nil)
		a.AdoptCopies(false)
		a.Cluster.Advance(20 * time.Minute)
		a.WantFirstHint("recover")
		a.MustRecover(everything)
		a.WantFile("photos/raw", "negative", "good")
		a.WantSynced()
		time.Sleep(2 * time.Minute)
		a.WantQuiet()
	})
}

func TestAdoptCopied_WaitsForAPlaceToCompareWith(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		b.Halt()
		a.CopyToNewDisk(quickStartShares...)
		if docs := a.AdoptCopies(false).Move.Shares[0]; !strings.Contains(docs.Problem, "no place") {
			t.Errorf("the result is %+v", docs)
		}
		b.Start()
		time.Sleep(time.Minute)
		a.AdoptCopies(false)
		a.WantSynced()
		wantIncremental(a, b, "photos-nas-b")
	})
}

func TestAdoptCopied_SaysThatAPlaceLacksRoom(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		meshtest.Allow(t, b, control.AllowPool{QuotaBytes: 1 << 20})
		a.CopyToNewDisk(quickStartShares...)
		a.Write("docs", map[string]string{"film": strings.Repeat("x", 2<<20)})
		if place := a.AdoptCopies(true).Move.Places[0]; place.Fits() {
			t.Errorf("the plan is %+v", place)
		}
	})
}
