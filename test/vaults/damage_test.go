package vaults

import (
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/files/fileapi"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
	"btrmesh/test/support/s3test"
	"btrmesh/vault/backend"
	"btrmesh/vault/repo"
)

//test:full
func TestVault_UnpluggedDiskIsNotWrittenAndCatchesUp(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, v meshtest.Vault) {
		plugIn := unplug(a.T, v)
		a.Write("photos", map[string]string{"one": "changed"})
		time.Sleep(time.Minute)
		a.WantShare("photos", "offline", 0)
		a.WantCondition("pool.gone", true)
		skipDays(a, 3)
		plugIn()
		a.Cluster.Advance(5 * time.Minute)
		a.WantShare("photos", "safe", 1)
		a.WantCondition("pool.gone", false)
		a.WantCondition("vault.harmed", false)
	})
}

//test:full
func TestVault_RepairsDeletedAndAlteredFiles(t *testing.T) {
	remove := func(pattern string) func(*testing.T, meshtest.Vault) {
		return func(t *testing.T, v meshtest.Vault) {
			t.Helper()
			for _, path := range files(t, v, pattern) {
				must(t, os.Remove(path))
			}
		}
	}
	for name, harm := range map[string]func(*testing.T, meshtest.Vault){
		"packs": remove("data/*/*"), "snapshots": remove("snapshots/*"), "config": remove("config"),
		"altered packs": func(t *testing.T, v meshtest.Vault) {
			t.Helper()
			for _, path := range files(t, v, "data/*/*") {
				content, err := os.ReadFile(path)
				must(t, err)
				content[20] ^= 1
				must(t, os.WriteFile(path, content, 0o600))
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithVault(t, func(a, spare *meshtest.Member, v meshtest.Vault) {
				harm(a.T, v)
				skipDays(a, 1)
				a.WantCondition("vault.harmed", true)
				a.WantShare("photos", "safe", 1)
				if end := checkVault(a, "usb", true); end.Error != nil {
					a.T.Errorf("the check after the repair fails: %s", end.Error.Text())
				}
				a.WantCondition("vault.harmed", false)
				a.Halt()
				recoverFrom(spare, v)
				spare.WantExactly("photos", map[string]string{"one": "good", "dir/deep": "good"})
				spare.WantFile("photos/raw", "two", "good")
			})
		})
	}
}

//test:full
func TestVault_NoticesThatItWasRolledBack(t *testing.T) {
	meshtest.WithVault(t, func(a, spare *meshtest.Member, v meshtest.Vault) {
		must(a.T, os.CopyFS(v.Dir+".old", os.DirFS(v.Dir)))
		a.Write("photos", map[string]string{"one": "newer"})
		a.WantSynced()
		must(a.T, os.RemoveAll(v.Dir))
		must(a.T, os.Rename(v.Dir+".old", v.Dir))
		skipDays(a, 1)
		a.WantCondition("vault.harmed", true)
		a.WantShare("photos", "safe", 1)
		a.Halt()
		recoverFrom(spare, v)
		spare.WantFile("photos", "one", "newer")
	})
}

//test:race
func TestVault_VerificationComparesWithTheSource(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, _ meshtest.Vault) {
		end := a.RehearseRestore("photos@nas-a")
		if end.Error != nil || end.Verified.Compared == "" {
			a.T.Errorf("the verification ends with %+v, want a comparison", end)
		}
	})
}

//test:full
func TestVault_KeepsWhatIsLeftOfAPinnedSnapshotThatDisappeared(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, v meshtest.Vault) {
		before := files(a.T, v, "data/*/*")
		a.Write("photos", map[string]string{"one": randomText(50_000)})
		a.WantSynced()
		packs := slices.DeleteFunc(files(a.T, v, "data/*/*"), func(path string) bool { return slices.Contains(before, path) })
		pinned := forgetLocally(a)
		dataPack := slices.MaxFunc(packs, func(x, y string) int { return int(sizeOf(a.T, x) - sizeOf(a.T, y)) })
		for _, path := range append(files(a.T, v, "snapshots/*"), dataPack) {
			must(a.T, os.Remove(path))
		}
		skipDays(a, 1)
		if got := a.Vault("usb").DamagedSnapshots; got != 1 {
			a.T.Errorf("the vault has %d damaged snapshots, want the one whose data is gone", got)
		}
		if got, err := a.RestoredFile(fileapi.RestoreFile{Path: "photos/dir/deep", At: pinned}); got != "good" {
			a.T.Errorf("an intact file of the damaged snapshot contains %q, %v", got, err)
		}
	})
}

func TestVault_KeepsItsKeyWhenItsSettingsAreUnreadable(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, v meshtest.Vault) {
		a.Halt()
		must(a.T, os.WriteFile(filepath.Join(a.StateDir, "vaults", "usb", "vault.json"), []byte("{"), 0o600))
		a.Start()
		a.WantCondition("pool.gone", true)
		_, err := a.AddVault(a.Ctx(), control.AddVault{Name: "usb", Location: filepath.Join(a.T.TempDir(), "typo")})
		meshtest.WantCode(a.T, err, problem.CodeVaultNotFound)
		_, err = a.AddVault(a.Ctx(), control.AddVault{Name: "usb", Location: v.Dir})
		a.Check(err)
		time.Sleep(time.Minute)
		a.WantShare("photos", "safe", 1)
	})
}

func TestVault_UnpluggedDiskIsNoGapForAPeer(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		unplug(b.T, b.MustAddVault("usb"))
		time.Sleep(time.Minute)
		plan, err := a.RecoveryPlan(a.Ctx(), control.Recover{})
		if err != nil || len(plan.Gaps) > 0 {
			a.T.Errorf("the plan has the gaps %+v, %v; want none", plan.Gaps, err)
		}
	})
}

func TestVault_UnpluggedDiskIsNamedAsTheCause(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, v meshtest.Vault) {
		unplug(a.T, v)
		time.Sleep(time.Minute)
		_, err := a.Snapshots(a.Ctx(), control.ListSnapshots{Share: "photos@nas-a:vault/usb"})
		if problem.AsError(err).Code != problem.CodePoolAbsent {
			a.T.Errorf("listing the snapshots in the vault: %v; want %s", err, problem.CodePoolAbsent)
		}
		checks, err := a.Doctor(a.Ctx(), control.DoctorRequest{Only: "vaults"})
		if err != nil || len(checks) != 1 || checks[0].Result == control.CheckOK {
			a.T.Errorf("the doctor says %+v, %v; want one warning", checks, err)
		}
	})
}

//test:full
func TestVault_RecoversWithoutItsIndex(t *testing.T) {
	for name, harm := range map[string]func(string) error{
		"deleted": os.Remove,
		"zeroed":  func(path string) error { return os.WriteFile(path, make([]byte, 64), 0o600) },
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithVault(t, func(a, spare *meshtest.Member, v meshtest.Vault) {
				a.Halt()
				for _, path := range files(a.T, v, "index/*") {
					must(a.T, harm(path))
				}
				reader, err := repo.Open(a.T.Context(), backend.NewDir(v.Dir), v.Key, repo.Options{})
				must(a.T, err)
				must(a.T, reader.Read(a.T.Context(), func(context.Context, *repo.Reader) error { // its lock prevents a repair
					_, err := spare.AddVault(spare.Ctx(), control.AddVault{Location: v.Dir, Key: v.Key, MustExist: true, TakeOver: true})
					time.Sleep(time.Minute)
					return errors.Join(err, spare.RecoverAll())
				}))
				must(a.T, reader.Close())
				spare.WantExactly("photos", map[string]string{"one": "good", "dir/deep": "good"})
				spare.WantFile("photos/raw", "two", "good")
				time.Sleep(time.Hour)
				spare.WantShare("photos", "safe", 1)
				if end := checkVault(spare, "usb", true); end.Error != nil || end.Checked.HarmedFiles > 0 {
					a.T.Errorf("the index has not been repaired: %+v, %v", end.Checked, end.Error)
				}
			})
		})
	}
}

func TestVault_RepeatedRecoveryWaitsForItsOwnLock(t *testing.T) {
	meshtest.WithBucket(t, s3test.Options{}, func(a, spare *meshtest.Member, server *s3test.Fake, add control.AddVault) {
		a.Halt()
		add.MustExist = true
		add.TakeOver = true
		_, err := spare.AddVault(spare.Ctx(), add)
		spare.Check(err)
		time.Sleep(time.Minute)
		server.Inject(s3test.When(func(r *http.Request) bool {
			if strings.Contains(r.URL.Query().Get("prefix"), "data") {
				time.Sleep(20 * time.Second)
			}
			return false
		}, nil))
		pruned := make(chan error, 1)
		go func() {
			pruned <- spare.PruneVault(spare.Ctx(), control.PruneVault{Vault: "cloud"}, func(control.Operation) error { return nil })
		}()
		time.Sleep(time.Second) // the prune has the exclusive lock
		_, err = spare.AddVault(spare.Ctx(), add)
		spare.Check(errors.Join(err, spare.RecoverAll(), <-pruned))
		spare.WantFile("photos", "one", "good")
	})
}
