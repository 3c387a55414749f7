package mesh

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

func TestVault_UnpluggedDiskIsNotWrittenAndCatchesUp(t *testing.T) {
	withVault(t, func(a, _ *member, v testVault) {
		plugIn := v.unplug(a.t)
		a.write("photos", map[string]string{"one": "changed"})
		time.Sleep(time.Minute)
		a.wantShare("photos", "offline", 0)
		a.wantCondition("pool.gone", true)
		a.skipDays(3)
		plugIn()
		time.Sleep(5 * time.Minute)
		a.wantShare("photos", "safe", 1)
		a.wantCondition("pool.gone", false)
		a.wantCondition("vault.harmed", false)
	})
}

func TestVault_RepairsDeletedAndAlteredFiles(t *testing.T) {
	remove := func(pattern string) func(*testing.T, testVault) {
		return func(t *testing.T, v testVault) {
			t.Helper()
			for _, path := range v.files(t, pattern) {
				must(t, os.Remove(path))
			}
		}
	}
	for name, harm := range map[string]func(*testing.T, testVault){
		"packs": remove("data/*/*"), "snapshots": remove("snapshots/*"), "config": remove("config"),
		"altered packs": func(t *testing.T, v testVault) {
			t.Helper()
			for _, path := range v.files(t, "data/*/*") {
				content, err := os.ReadFile(path)
				must(t, err)
				content[20] ^= 1
				must(t, os.WriteFile(path, content, 0o600))
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			withVault(t, func(a, spare *member, v testVault) {
				harm(a.t, v)
				a.skipDays(1)
				a.wantCondition("vault.harmed", true)
				a.wantShare("photos", "safe", 1)
				if end := a.checkVault("usb", true); end.Error != nil {
					a.t.Errorf("the check after the repair fails: %s", end.Error.Text())
				}
				a.wantCondition("vault.harmed", false)
				a.halt()
				spare.recoverFrom(v)
				spare.wantExactly("photos", map[string]string{"one": "good", "dir/deep": "good"})
				spare.wantFile("photos/raw", "two", "good")
			})
		})
	}
}

func TestVault_NoticesThatItWasRolledBack(t *testing.T) {
	withVault(t, func(a, spare *member, v testVault) {
		must(a.t, os.CopyFS(v.dir+".old", os.DirFS(v.dir)))
		a.write("photos", map[string]string{"one": "newer"})
		a.wantSynced()
		must(a.t, os.RemoveAll(v.dir))
		must(a.t, os.Rename(v.dir+".old", v.dir))
		a.skipDays(1)
		a.wantCondition("vault.harmed", true)
		a.wantShare("photos", "safe", 1)
		a.halt()
		spare.recoverFrom(v)
		spare.wantFile("photos", "one", "newer")
	})
}

func TestVault_VerificationComparesWithTheSource(t *testing.T) {
	withVault(t, func(a, _ *member, _ testVault) {
		end := a.verify(control.VerifyReplica{Deep: true, Restored: true})
		if end.Error != nil || end.Verified.Compared == "" {
			a.t.Errorf("the verification ends with %+v, want a comparison", end)
		}
	})
}

func TestVault_KeepsWhatIsLeftOfAPinnedSnapshotThatDisappeared(t *testing.T) {
	withVault(t, func(a, _ *member, v testVault) {
		before := v.files(a.t, "data/*/*")
		a.write("photos", map[string]string{"one": randomText(50_000)})
		a.wantSynced()
		packs := slices.DeleteFunc(v.files(a.t, "data/*/*"), func(path string) bool { return slices.Contains(before, path) })
		pinned := forgetLocally(a)
		dataPack := slices.MaxFunc(packs, func(x, y string) int { return int(sizeOf(a.t, x) - sizeOf(a.t, y)) })
		for _, path := range append(v.files(a.t, "snapshots/*"), dataPack) {
			must(a.t, os.Remove(path))
		}
		a.skipDays(1)
		if got := a.vault("usb").DamagedSnapshots; got != 1 {
			a.t.Errorf("the vault has %d damaged snapshots, want the one whose data is gone", got)
		}
		if got, err := a.restoredFile(control.RestoreFile{Path: "photos/dir/deep", At: pinned}); got != "good" {
			a.t.Errorf("an intact file of the damaged snapshot contains %q, %v", got, err)
		}
	})
}

func TestVault_KeepsItsKeyWhenItsSettingsAreUnreadable(t *testing.T) {
	withVault(t, func(a, _ *member, v testVault) {
		a.halt()
		must(a.t, os.WriteFile(filepath.Join(a.stateDir, "vaults", "usb", "vault.json"), []byte("{"), 0o600))
		a.start()
		a.wantCondition("pool.gone", true)
		_, err := a.AddVault(a.ctx(), control.AddVault{Name: "usb", Location: filepath.Join(a.t.TempDir(), "typo")})
		wantCode(a.t, err, control.CodeVaultNotFound)
		_, err = a.AddVault(a.ctx(), control.AddVault{Name: "usb", Location: v.dir})
		a.check(err)
		time.Sleep(time.Minute)
		a.wantShare("photos", "safe", 1)
	})
}

func TestVault_UnpluggedDiskIsNoGapForAPeer(t *testing.T) {
	withProtectedTree(t, func(_ *cluster, a, b *member) {
		b.addVault("usb").unplug(b.t)
		time.Sleep(time.Minute)
		plan, err := a.RecoveryPlan(a.ctx(), control.Recover{})
		if err != nil || len(plan.Gaps) > 0 {
			a.t.Errorf("the plan has the gaps %+v, %v; want none", plan.Gaps, err)
		}
	})
}

func TestVault_UnpluggedDiskIsNamedAsTheCause(t *testing.T) {
	withVault(t, func(a, _ *member, v testVault) {
		v.unplug(a.t)
		time.Sleep(time.Minute)
		_, err := a.Snapshots(a.ctx(), control.ListSnapshots{Share: "photos@nas-a:vault/usb"})
		if control.AsError(err).Code != control.CodePoolAbsent {
			a.t.Errorf("listing the snapshots in the vault: %v; want %s", err, control.CodePoolAbsent)
		}
		checks, err := a.Doctor(a.ctx(), control.DoctorRequest{Only: "vaults"})
		if err != nil || len(checks) != 1 || checks[0].Result == control.CheckOK {
			a.t.Errorf("the doctor says %+v, %v; want one warning", checks, err)
		}
	})
}
