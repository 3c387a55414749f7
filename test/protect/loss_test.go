package protect

import (
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
)

var onlyPreview = control.Dry{DryRun: true}

func textOf(plan *control.Plan) string {
	return strings.Join(phrase.Strings(say.Texts(plan.Facts)), "\n")
}

// addVersions gives photos some more snapshots in every place.
func addVersions(a *meshtest.Member, versions ...string) {
	for _, version := range versions {
		time.Sleep(2 * time.Second)
		a.Write("photos", map[string]string{"version": version})
		a.WantSynced()
	}
}

func TestPreview_CallsAnUnpluggedDiskUnknown(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		a := f.Nodes[0]
		a.AutoPools = true
		disk := a.AddDisks()[0]
		a.NewShare("photos", map[string]string{"version": "0"})
		req := control.Protect{SetPolicy: meshtest.HourlyTo("nas-a:usb1")}
		req.Set.AwaySeconds = new(int64(14 * 24 * 3600))
		a.MustProtect(req.SetPolicy)
		addVersions(a, "1", "2", "3", "4")

		req.Set.KeepTarget = new("last=1")
		req.Dry = onlyPreview
		would, err := a.Protect(a.Ctx(), req)
		a.Check(err)
		wantWords(t, textOf(would.Plan), "deletes 4 snapshots", "photos: no place keeps its 3 snapshots from ")

		disk.Unmount(syscall.ENOENT)
		time.Sleep(20 * time.Second)
		would, err = a.Protect(a.Ctx(), req)
		a.Check(err)
		wantWords(t, textOf(would.Plan), "may delete an unknown number")
		text := textOf(would.Plan)
		if !would.History.Pruning().IsIncomplete || strings.Contains(text, "no existing") || strings.Contains(text, "Nothing is") {
			t.Errorf("the preview takes the disk for empty:\n%s", text)
		}
	})
}

func TestPreview_OmitsSnapshotsThatHaveAlreadyExpired(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, _ meshtest.Vault) {
		req := control.Protect{SetPolicy: meshtest.HourlyTo("usb")}
		req.Set.KeepTarget = new("last=24,daily=7")
		req.Dry = onlyPreview
		for _, version := range []string{"1", "2", "3", "4", "5", "6"} {
			a.Write("photos/raw", map[string]string{"version": version})
			addVersions(a, version)
			would, err := a.Protect(a.Ctx(), req)
			a.Check(err)
			if would.History.Pruning().MayDelete() {
				t.Errorf("after version %s, the edit deletes nothing, but its preview is:\n%s", version, textOf(would.Plan))
			}
		}
	})
}

func TestVaultRemove_NamesTheHistoryThatOnlyItHas(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, _ meshtest.Vault) {
		addVersions(a, "1", "2", "3")
		_, err := a.RemovePolicy(a.Ctx(), control.RemovePolicy{Policy: "usb"})
		a.Check(err)
		would, err := a.RemoveVault(a.Ctx(), control.RemoveVault{Vault: "usb", Dry: onlyPreview})
		a.Check(err)
		wantWords(t, textOf(would.Plan), "photos: only this place has its 2 snapshots from ")
	})
}

func TestAdoptCopies_SaysThatTheOldDiskIsUnknown(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		a.CopyToNewDisk("photos", "photos/raw", "docs")
		would, err := a.AdoptPool(a.Ctx(), control.AdoptPool{Pool: "tank", Copied: true, Dry: onlyPreview})
		a.Check(err)
		wantWords(t, textOf(would.Plan), "it is not mounted, and may have snapshots that no other place has")
	})
}

//test:full
func TestFullPlace_OffersNoDeletionThatIsNotEnough(t *testing.T) {
	withFillingPlace(t, stopWhenFull(), func(p *fillingPlace) {
		p.fill(4, 0)
		p.replaceVideo("docs", 8)
		failure := p.a.WantSyncFailure("needs a larger disk, of at least 1.3 MiB; docs has the most to copy.").Error.Text()
		time.Sleep(time.Minute)
		for _, hint := range append(append(p.a.HintsWith(""), p.b.HintsWith("")...), failure) {
			if strings.Contains(hint, "delete ") || strings.Contains(hint, "--keep") || strings.Contains(hint, "--when-full") {
				t.Errorf("this cannot help: %s", hint)
			}
		}
		would, err := p.a.EditPolicy(p.a.Ctx(), control.SetPolicy{Name: "everything", Set: thinTo("last=1"), Dry: onlyPreview})
		p.a.Check(err)
		wantWords(t, textOf(would.Plan), "It is full, and thinning would not make room. Nothing is deleted.")

		p.b.Fake.Resize(1_400_000)
		p.a.WantSynced()
	})
}

//test:full
func TestFullPlace_NamesTheShareWhoseHistoryHoldsTheSpace(t *testing.T) {
	withFillingPlace(t, stopWhenFull(), func(p *fillingPlace) {
		p.fill(4, 0)
		p.a.Write("docs", map[string]string{"video": meshtest.Blob(99, videoBytes)})
		p.a.WantSyncFailure("Thinning makes room by deleting 2 snapshots of photos, photos/raw, taken up to ")
		turnOn := control.SetPolicy{Name: "everything", Set: task.Patch{WhenFull: new(task.Thin)}}
		done, err := p.a.EditPolicy(p.a.Ctx(), turnOn)
		p.a.Check(err)
		wantWords(t, strings.Join(phrase.Strings(say.Texts(say.Style{}.PolicyChange(done))), "\n"),
			"It is full: the next run deletes 1 snapshot and 1 of nested subvolumes, which makes room.", "photos: no place keeps its snapshot of ")
		if len(say.PolicyLosses(done)) > 0 {
			t.Errorf("thinning has gained a question: %v", say.PolicyLosses(done))
		}
		p.a.WantSynced()
		p.wantHistory("0 2 3 4")
	})
}

//test:full
func TestFullPlace_OffersNoThinningDuringAnAlarm(t *testing.T) {
	withFillingPlace(t, stopWhenFull(), func(p *fillingPlace) {
		p.fill(4, 0)
		p.a.Write("docs", meshtest.NumberedFiles(0, 20, meshtest.Blob(99, videoBytes)))
		if failure := p.a.WantSyncFailure("not offered while an alarm is open").Error.Text(); strings.Contains(failure, "--when-full") {
			t.Errorf("the failure offers thinning: %s", failure)
		}
	})
}

func TestDeleteReplica_AsksTheSourceBeforeItReportsALoss(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		_, err := a.RemovePolicy(a.Ctx(), control.RemovePolicy{Policy: "everything"})
		a.Check(err)
		time.Sleep(time.Minute)
		preview := func() control.DeletedReplica {
			would, err := b.DeleteReplica(b.Ctx(), control.DeleteReplica{Replica: "docs@nas-a", Dry: onlyPreview})
			b.Check(err)
			return would
		}
		if share := preview().History.Shares[0]; share.Gone != nil || share.LastCopy || len(share.Unread) > 0 {
			a.T.Errorf("the source has the snapshot, but the preview is %+v", share)
		}
		a.Volume.Unmount(syscall.ENOENT)
		would := preview()
		isCalledLost := slices.ContainsFunc(would.Plan.Facts, func(f control.Fact) bool { return f.Name == "lost" })
		if share := would.History.Shares[0]; share.LastCopy || len(share.Unread) != 1 || isCalledLost {
			a.T.Errorf("the pool of the source is absent, but the preview is %+v: %v", share, would.Plan.Facts)
		}
	})
}
