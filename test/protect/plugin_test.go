package protect

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func syncTo(a *meshtest.Member, place string) (last control.Sync, err error) {
	err = a.Sync(a.Ctx(), control.SyncShares{To: place}, func(progress control.Sync) error {
		last = progress
		return nil
	})
	if err == nil && last.Error != nil {
		err = last.Error
	}
	return last, err
}

func remount(a *meshtest.Member, disk *meshtest.PlainDisk) {
	disk.Unplug()
	disk.Path = filepath.Join(a.T.TempDir(), "elsewhere")
	disk.PlugIn()
}

func wantNoteInVault(a *meshtest.Member, as, note string) {
	a.T.Helper()
	a.Check(a.RestoreAs(control.RestoreShare{Share: "photos-usb", As: as}))
	a.WantFile(as, "note", note)
}

//test:full
func TestVault_FollowsItsDiskToANewMountPoint(t *testing.T) {
	withLoneAppliance(t, func(a *meshtest.Member) {
		disk := a.NewPlainDisk()
		protectToDisk(a, toDisk(disk.Path))
		a.WantSynced()

		remount(a, disk)
		a.Write("photos", map[string]string{"note": "second"})
		time.Sleep(2 * time.Hour) // no command
		wantNoteInVault(a, "unasked", "second")
		wantNoWarning(a)

		remount(a, disk)
		if again := protectToDisk(a, toDisk(disk.Path)); !again.Unchanged || len(again.Vaults) > 0 {
			a.T.Errorf("protect at the new mount point gives %+v", again)
		}
		a.Restart()
		a.Write("photos", map[string]string{"note": "third"})
		a.WantSynced()
		wantNoteInVault(a, "asked", "third")
	})
}

//test:full
func TestVault_FollowsACopyOnlyOnRequest(t *testing.T) {
	withLoneAppliance(t, func(a *meshtest.Member) {
		disk, archive := a.NewPlainDisk(), a.NewPlainDisk()
		protectToDisk(a, toDisk(disk.Path))
		a.WantSynced()
		a.Check(os.CopyFS(archive.Path, os.DirFS(disk.Path)))
		if _, err := a.Protect(a.Ctx(), toDisk(archive.Path)); err == nil {
			a.T.Error("protect left the vault for a copy of it")
		}
		disk.Unplug()
		time.Sleep(2 * time.Hour)
		if _, err := syncTo(a, archive.Path); err == nil || a.Vault("usb").Location != disk.Path+"/vault" {
			a.T.Fatalf("sync: %v; the vault is at %s", err, a.Vault("usb").Location)
		}
		protectToDisk(a, toDisk(archive.Path))
		a.Write("photos", map[string]string{"note": "second"})
		_, err := syncTo(a, archive.Path)
		a.Check(err)
		wantNoteInVault(a, "check", "second")
	})
}

func TestProtect_LeavesAnUnknownVaultAloneAndAddsAnother(t *testing.T) {
	withLoneAppliance(t, func(a *meshtest.Member) {
		disk := a.NewPlainDisk()
		old, err := a.AddVault(a.Ctx(), control.AddVault{Name: "old", Location: disk.Path + "/vault"})
		a.Check(err)
		_, err = a.RemoveVault(a.Ctx(), control.RemoveVault{Vault: "old"})
		a.Check(err)

		done := protectToDisk(a, toDisk(disk.Path))
		if len(done.OtherCopies) != 1 || !strings.Contains(done.OtherCopies[0].String(), "recover --from "+disk.Path+"/vault") {
			a.T.Errorf("protect found %q", done.OtherCopies)
		}
		a.WantSynced()
		wantNoteInVault(a, "check", "first")
		if again := protectToDisk(a, toDisk(disk.Path)); !again.Unchanged {
			a.T.Errorf("repeating the command gives %+v", again)
		}
		open := control.AddVault{Location: disk.Path, Key: old.Sheet.Key, MustExist: true, DryRun: true}
		if _, err := a.AddVault(a.Ctx(), open); err == nil || len(problem.AsError(err).Hints) != 2 {
			a.T.Errorf("a recovery from the disk gives %v, want a hint for each vault", err)
		}
		open.Location += "/vault"
		if found, err := a.AddVault(a.Ctx(), open); err != nil || len(found.Vault.Shares) > 0 {
			a.T.Errorf("the unknown vault has %v, %v", found.Vault.Shares, err)
		}
	})
}

//test:full
func TestSync_ToOnePlaceIgnoresTheOthers(t *testing.T) {
	withLoneAppliance(t, func(a *meshtest.Member) {
		first, second := a.NewPlainDisk(), a.NewPlainDisk()
		protectToDisk(a, toDisk(first.Path))
		protectToDisk(a, toDisk(second.Path))
		a.MustAddVault("fixed")
		a.MustProtect(control.SetPolicy{To: []string{"fixed"}})
		a.WantSynced()
		a.Check(os.RemoveAll(a.Vault("fixed").Location))
		second.Unplug()
		a.Write("photos", map[string]string{"note": "second"})

		for _, name := range []string{first.Path, "usb", "vault/usb", "nas-a:vault/usb"} {
			if done, err := syncTo(a, name); err != nil || len(done.Copies) != 2 || len(done.Idle) != 1 {
				a.T.Errorf("sync to %s gives %+v, %v", name, done, err)
			}
		}
		for _, name := range []string{second.Path, "usb-2", "fixed", "nas-a", "nas-a:tank", "tank", "typo", a.NewPlainDisk().Path} {
			if _, err := syncTo(a, name); err == nil {
				a.T.Errorf("sync to %s succeeded", name)
			}
		}
		wantNoteInVault(a, "check", "second")
	})
}

//test:full
func TestSync_ToADiskWaitsForItsCheck(t *testing.T) {
	withLoneAppliance(t, func(a *meshtest.Member) {
		disk := a.NewPlainDisk()
		protectToDisk(a, toDisk(disk.Path))
		a.WantSynced()
		disk.Unplug()
		a.Cluster.Advance(5 * day)
		disk.PlugIn()
		_, err := syncTo(a, disk.Path)
		a.Check(err)
		if checked := a.Vault("usb").CheckedAt; a.Cluster.Now().Sub(checked) > time.Minute {
			a.T.Errorf("the last check was at %v", checked)
		}
		if disks := a.Overview().Disks; disks[0].State != control.DiskReady {
			a.T.Errorf("the disks are %+v", disks)
		}
	})
}

//test:full
func TestVault_IdleDiskIsNotRead(t *testing.T) {
	withLoneAppliance(t, func(a *meshtest.Member) {
		disk := a.NewPlainDisk()
		protectToDisk(a, toDisk(disk.Path))
		a.WantSynced()
		time.Sleep(time.Minute)
		since := time.Now()
		time.Sleep(12 * time.Hour)
		st, err := a.PassiveStatus(a.Ctx(), control.StatusRequest{})
		a.Check(err)
		if answered := st.Vaults[0].AnsweredAt; answered.After(since) || st.Exit() != problem.ExitOK {
			a.T.Errorf("the disk was read %v after it became idle; warnings: %+v", answered.Sub(since), st.Warnings)
		}
		disk.Unplug()
		time.Sleep(time.Minute)
		st, err = a.PassiveStatus(a.Ctx(), control.StatusRequest{})
		a.Check(err)
		if st.Disks[0].State != control.DiskAway {
			a.T.Errorf("the unplugged disk is %s", st.Disks[0].State)
		}
	})
}

//test:full
func TestForgetPool_EndsTheWaitForAVisitingDisk(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		a := f.Nodes[0]
		a.Halt()
		a.USB = a.Cluster.NewDisk("guest")
		a.AutoPools = true
		a.Start()
		a.NewShare("photos", map[string]string{"note": "first"})
		a.Check(a.USB.Fake.CreateShare("films"))
		a.Check(a.USB.Fake.CreateShare("films/old"))
		protectToDisk(a, toDisk(a.NewPlainDisk().Path))
		a.WantSynced()
		forget := func(req control.ForgetPool) control.ForgottenPool {
			done, err := a.ForgetPool(a.Ctx(), req)
			a.Check(err)
			return done
		}
		for _, pool := range []string{"guest", "tank", "vault/usb", "typo", ""} {
			if _, err := a.ForgetPool(a.Ctx(), control.ForgetPool{Pool: pool}); err == nil {
				t.Errorf("pool %q was forgotten", pool)
			}
		}

		a.USB.Unmount(fs.ErrNotExist)
		time.Sleep(time.Minute)
		forget(control.ForgetPool{Pool: "guest", DryRun: true})
		a.WantSyncFailure("guest")
		if hints := a.ConditionsOf("pool.gone")[0].Hints; !strings.HasSuffix(hints[len(hints)-1].String(), "pool forget guest") {
			t.Errorf("the hints are %q", hints)
		}
		if done := forget(control.ForgetPool{Pool: "guest"}); len(done.Archived) != 2 {
			t.Errorf("the command archived %q", done.Archived)
		}
		a.WantSynced()
		wantNoWarning(a)
		a.Restart()
		f.Advance(day)
		wantNoWarning(a)
		if again := forget(control.ForgetPool{Pool: "guest"}); !again.Unchanged {
			t.Errorf("repeating the command gives %+v", again)
		}

		a.USB.Unmount(nil)
		time.Sleep(time.Minute)
		a.WantSynced("films")
	})
}
