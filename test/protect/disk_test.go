package protect

import (
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

const day = 24 * time.Hour

// withLoneAppliance runs test on an appliance without peers that has a share with a nested subvolume.
func withLoneAppliance(t *testing.T, test func(a *meshtest.Member)) {
	t.Helper()
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		a := f.Nodes[0]
		a.NewShare("photos", map[string]string{"note": "first"})
		a.NewShare("photos/raw", map[string]string{"negative": "n"})
		test(a)
	})
}

func toDisk(path string) control.Protect {
	return control.Protect{To: []string{path}}
}

// protectToDisk also confirms the key of a new vault.
func protectToDisk(a *meshtest.Member, req control.Protect) control.Protected {
	a.T.Helper()
	done, err := a.Protect(a.Ctx(), req)
	a.Check(err)
	confirmVaults(a, done)
	return done
}

func confirmVaults(a *meshtest.Member, done control.Protected) {
	a.T.Helper()
	for _, v := range done.Vaults {
		_, err := a.ConfirmVault(a.Ctx(), control.ConfirmVault{Vault: v.Vault.Name, Key: v.Sheet.Key})
		a.Check(err)
	}
}

func wantNoWarning(a *meshtest.Member) control.Status {
	a.T.Helper()
	st := a.Overview()
	if st.Exit() != problem.ExitOK {
		a.T.Fatalf("%s; warnings: %+v", st.Verdict.Text, st.Warnings)
	}
	return st
}

//test:race
func TestProtect_PlainDiskGetsAVault(t *testing.T) {
	withLoneAppliance(t, func(a *meshtest.Member) {
		disk := a.NewPlainDisk()
		dry := toDisk(disk.Path)
		dry.DryRun = true
		preview, err := a.Protect(a.Ctx(), dry)
		a.Check(err)
		if len(preview.Placed) != 2 || len(preview.Vaults) != 1 || preview.Vaults[0].Sheet != nil {
			a.T.Errorf("the preview is %+v, want two copies in a new vault", preview)
		}
		refused := toDisk(disk.Path)
		refused.Copies = 2
		if _, err := a.Protect(a.Ctx(), refused); err == nil {
			a.T.Error("--copies was accepted beside --to")
		}
		if entries, err := os.ReadDir(disk.Path); err != nil || len(entries) > 0 {
			a.T.Fatalf("a preview and a refusal left %v, %v", entries, err)
		}

		_, err = a.Protect(a.Ctx(), toDisk(disk.Path)) // its answer, with the sheet, is lost
		a.Check(err)
		if again := protectToDisk(a, toDisk(disk.Path+"/")); !again.Unchanged || len(again.Vaults) != 1 {
			a.T.Errorf("repeating the command gives %+v, want only the sheet", again)
		}
		if again := protectToDisk(a, toDisk(disk.Path)); !again.Unchanged || len(again.Vaults) > 0 {
			a.T.Errorf("repeating the command with a confirmed key gives %+v", again)
		}
		a.WantSynced()
		meshtest.WantProtection("safe safe", a)
		a.Check(a.RestoreAs(control.RestoreShare{Share: "photos-usb", As: "check"}))
		a.WantFile("check", "note", "first")
	})
}

//test:race
func TestProtect_SecondDiskAtTheSameMountPointTakesTurns(t *testing.T) {
	withLoneAppliance(t, func(a *meshtest.Member) {
		first := a.NewPlainDisk()
		protectToDisk(a, toDisk(first.Path))
		a.WantSynced()
		first.Unplug()
		second := a.NewPlainDiskAt(first.Path)
		done := protectToDisk(a, toDisk(second.Path))
		if want := []string{"nas-a:vault/usb", "nas-a:vault/usb-2"}; !slices.Equal(done.Policy.To, want) {
			a.T.Errorf("the policy has the targets %q, want %q", done.Policy.To, want)
		}
		a.WantSynced()
		meshtest.WantProtection("safe safe", a)
		if again := protectToDisk(a, toDisk(second.Path)); !again.Unchanged {
			a.T.Errorf("repeating the command gives %+v", again)
		}
	})
}

func TestReplacePlace_FormerDiskMayStayAway(t *testing.T) {
	withLoneAppliance(t, func(a *meshtest.Member) {
		first := a.NewPlainDisk()
		protectToDisk(a, toDisk(first.Path))
		a.WantSynced()
		first.Unplug()
		second := a.NewPlainDiskAt(first.Path)
		done, err := a.API.ReplacePlace(a.Ctx(), "nas-a:vault/usb", second.Path, control.Dry{})
		a.Check(err)
		confirmVaults(a, done)
		a.WantSynced()
		time.Sleep(5 * time.Minute)
		wantNoWarning(a)
	})
}

func TestAdoptPool_PlanOmitsArchivedTasks(t *testing.T) {
	withHolders(t, func(_ *meshtest.Cluster, a *meshtest.Member) {
		for _, share := range []string{"photos", "music"} {
			_, err := a.API.AddTask(a.Ctx(), control.AddTask{Share: share, To: "nas-b", Pool: "tank", EverySeconds: 3600})
			a.Check(err)
		}
		a.WantSynced()
		_, err := a.API.ArchiveTask(a.Ctx(), control.TaskRequest{Task: "music-nas-b"})
		a.Check(err)
		a.SwapDisk()
		time.Sleep(time.Minute)
		done, err := a.AdoptPool(a.Ctx(), control.AdoptPool{Pool: "tank", DryRun: true})
		a.Check(err)
		if plan := fmt.Sprint(done.Plan.Facts); !strings.Contains(plan, "photos-nas-b") || strings.Contains(plan, "music") {
			t.Errorf("the plan is %s", plan)
		}
	})
}

func TestProtect_RefusesPathsThatAreNoOtherDisk(t *testing.T) {
	withLoneAppliance(t, func(a *meshtest.Member) {
		known := a.NewPlainDisk()
		protectToDisk(a, toDisk(known.Path))
		known.Unplug()
		a.Check(os.Mkdir(known.Path, 0o700))
		for path, want := range map[string]string{
			known.Path:    "no disk is mounted",
			a.Fake.Path(): "has the shares themselves",
		} {
			if _, err := a.Protect(a.Ctx(), toDisk(path)); err == nil || !strings.Contains(err.Error(), want) {
				a.T.Errorf("%s: got %v, want %q", path, err, want)
			}
		}
	})
}

func TestProtect_DiskCompletesAPolicyWithoutAPlace(t *testing.T) {
	withLoneAppliance(t, func(a *meshtest.Member) {
		a.MustProtect(control.SetPolicy{})
		protectToDisk(a, toDisk(a.NewPlainDisk().Path))
		a.WantSynced()
		meshtest.WantProtection("safe safe", a)
	})
}

func TestStatus_PointsToAnUnusedVault(t *testing.T) {
	withLoneAppliance(t, func(a *meshtest.Member) {
		const hint = "sudo btrmesh protect --to cloud --every 1h"
		isUnused := func(c control.Condition) bool { return c.Code == "vault.unused" && c.Hints[0].String() == hint }
		a.MustAddVault("cloud")
		if st := a.Overview(); !slices.ContainsFunc(st.Warnings, isUnused) {
			a.T.Errorf("the warnings are %+v", st.Warnings)
		}
		if _, err := a.Protect(a.Ctx(), toDisk("clod")); err == nil || problem.AsError(err).Hints[0].String() != hint {
			a.T.Errorf("a misspelt target gives %v", err)
		}
		short := protectToDisk(a, control.Protect{})
		if got := short.Policy.Selected[0].Hint; got.String() != hint+" --policy everything" {
			a.T.Errorf("a policy without a place has the hint %q", got)
		}
		a.MustProtect(control.SetPolicy{Name: "everything", To: []string{"cloud"}})
		a.WantSynced()
		if st := wantNoWarning(a); slices.ContainsFunc(st.Warnings, isUnused) {
			a.T.Errorf("the warnings are %+v", st.Warnings)
		}
	})
}

//test:full
func TestProtect_BtrfsDiskWithReplicasIsAPool(t *testing.T) {
	meshtest.WithDisks(t, meshtest.DiskSetup{Found: true}, func(r *meshtest.Rotation) {
		a := r.A
		_, err := a.RemovePolicy(a.Ctx(), control.RemovePolicy{Policy: "everything"})
		a.Check(err)
		time.Sleep(time.Minute)
		if got := a.Overview().Destinations; len(got) != 1 || got[0].To != r.Usb1.Fake.Path() {
			a.T.Errorf("the destinations are %+v", got)
		}
		err = r.Usb1.Fake.CreateShare("old")
		a.Check(err)
		done := protectToDisk(a, toDisk(r.Usb1.Fake.Path()))
		if !slices.Equal(done.Policy.To, []string{"nas-a:usb1"}) || len(done.Vaults) > 0 {
			a.T.Errorf("got %+v", done)
		}
		if byName := protectToDisk(a, toDisk("usb1")); !byName.Unchanged {
			a.T.Errorf("the name of the pool gives %+v", byName)
		}
		a.WantSynced()
		r.Usb1.Unmount(fs.ErrNotExist)
		a.Write("photos", map[string]string{"note": "meanwhile"})
		r.WantAlerts(time.Hour)
		meshtest.WantProtection("away away", a)

		r.Usb1.Slow(10 << 10)
		a.Write("photos/raw", map[string]string{"note": meshtest.Blob(1, 8<<20)})
		r.PlugIn(r.Usb1)
		r.WantAlerts(7 * time.Minute)
		meshtest.WantProtection("away away", a)
		r.Usb1.Slow(0)
		a.WantSynced()
		wantOnDisk(r, r.Usb1, "meanwhile")
		meshtest.WantProtection("safe safe", a)
	})
}

// passDays lets days and two hours pass. The daemon runs only at their end, which saves time.
func passDays(a *meshtest.Member, days int) {
	time.Sleep(time.Minute)
	a.Halt()
	time.Sleep(time.Duration(days)*day + 2*time.Hour)
	a.Start()
	a.Cluster.Advance(10 * time.Minute)
}

//test:full
func TestAway_OnlyDiskWarnsWhenItIsOverdue(t *testing.T) {
	withLoneAppliance(t, func(a *meshtest.Member) {
		disk := a.NewPlainDisk()
		req := toDisk(disk.Path)
		req.Set.AwaySeconds = new(int64(3 * day / time.Second))
		req.Set.EverySeconds = new(int64(3600))
		protectToDisk(a, req)
		a.WantSynced()
		disk.Unplug()
		a.Write("photos", map[string]string{"note": "meanwhile"})
		passDays(a, 2) // the last check of the vault expires
		if text := wantNoWarning(a).Verdict.Text; !strings.Contains(text, "last copied 2d") {
			a.T.Errorf("the headline is %q", text)
		}
		meshtest.WantProtection("away away", a)
		a.Browse().WantText("/", "until you plug in usb, which is due by")

		disk.PlugIn()
		for range 60 {
			wantNoWarning(a)
			time.Sleep(time.Second)
		}
		meshtest.WantProtection("safe safe", a)

		disk.Unplug()
		passDays(a, 3)
		meshtest.WantProtection("late late", a)
		if cause := a.OnlyCause("disk.overdue", 2); cause.Level != control.Critical {
			a.T.Errorf("the cause is %+v", cause)
		}
	})
}

func TestDisk_WithAnUnconfirmedKeyIsUpToDate(t *testing.T) {
	withLoneAppliance(t, func(a *meshtest.Member) {
		_, err := a.Protect(a.Ctx(), toDisk(a.NewPlainDisk().Path))
		a.Check(err)
		time.Sleep(2*time.Minute + 7*time.Second)
		if st := a.Overview(); st.Disks[0].State != control.DiskReady || st.Exit() == problem.ExitOK {
			a.T.Errorf("the disk is %s, want it ready and a warning of the key: %+v", st.Disks[0].State, st.Warnings)
		}
	})
}

func TestProtect_DiskJoinsTheRotationOfAllShares(t *testing.T) {
	withLoneAppliance(t, func(a *meshtest.Member) {
		first := a.NewPlainDisk()
		some := toDisk(first.Path)
		some.Name = "archive"
		some.Shares = []string{"photos"}
		protectToDisk(a, some)
		first.Unplug()
		second := a.NewPlainDiskAt(first.Path)
		all := protectToDisk(a, toDisk(second.Path))
		second.Unplug()
		joined := protectToDisk(a, toDisk(a.NewPlainDiskAt(first.Path).Path))
		if all.Policy.Name == some.Name || joined.Policy.Name != all.Policy.Name || len(joined.Policy.To) != 2 {
			a.T.Errorf("the third disk is in %s with %q, want it in %s", joined.Policy.Name, joined.Policy.To, all.Policy.Name)
		}
	})
}
