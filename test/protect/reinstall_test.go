package protect

import (
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
	"btrmesh/vault/recoverykey"
)

// withVaultDisk runs test after a has copied a share to a disk. other is an empty appliance, and sees that disk too.
func withVaultDisk(t *testing.T, test func(a, other *meshtest.Member, disk string, v meshtest.Vault)) {
	t.Helper()
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, other := f.Nodes[0], f.Nodes[1]
		a.NewShare("photos", map[string]string{"note": "first"})
		disk := other.NewPlainDisk().Path
		a.Check(os.Remove(disk))
		a.NewPlainDiskAt(disk)
		key := protectToDisk(a, toDisk(disk)).Vaults[0].Sheet.Key
		a.WantSynced()
		test(a, other, disk, meshtest.Vault{Dir: disk + "/vault", Key: key})
	})
}

// removeLabel leaves a vault as 1.2.0 writes it.
func removeLabel(a *meshtest.Member, v meshtest.Vault) {
	a.Check(os.RemoveAll(v.Dir + "/btrmesh-label"))
}

func takeOverRequest(v meshtest.Vault) control.AddVault {
	return control.AddVault{Location: v.Dir, Key: v.Key, MustExist: true, TakeOver: true}
}

// recoverFromVault returns the name that the vault gets.
func recoverFromVault(a *meshtest.Member, v meshtest.Vault) string {
	a.T.Helper()
	added, err := a.AddVault(a.Ctx(), takeOverRequest(v))
	a.Check(err)
	a.MustRecover(control.RecoveryScope{Adopt: true})
	return added.Vault.Name
}

// startSecondVault follows the second hint of protect.
func startSecondVault(a *meshtest.Member, disk string) meshtest.Vault {
	a.T.Helper()
	v := meshtest.Vault{Dir: filepath.Join(disk, "vault-"+a.Name), Key: recoverykey.New().Text()}
	_, err := a.AddVault(a.Ctx(), control.AddVault{Name: "usb", Location: v.Dir, Key: v.Key})
	a.Check(err)
	protectToDisk(a, toDisk(disk))
	return v
}

func reinstallOnPool(a *meshtest.Member) {
	a.Reinstall()
	_, err := a.AdoptPool(a.Ctx(), control.AdoptPool{Pool: "tank"})
	a.Check(err)
}

//test:full
func TestProtect_StopsAtItsEarlierVault(t *testing.T) {
	for name, c := range map[string]struct {
		isReplaced, isUnlabelled bool
		reason                   string
	}{
		"reinstalled":           {reason: "has copies of this appliance's shares"},
		"replaced":              {isReplaced: true, reason: "an appliance called nas-a"},
		"reinstalled, no label": {isUnlabelled: true, reason: "an earlier installation"},
		"replaced, no label":    {isReplaced: true, isUnlabelled: true, reason: "that this one replaces"},
	} {
		t.Run(name, func(t *testing.T) {
			withVaultDisk(t, func(a, _ *meshtest.Member, disk string, v meshtest.Vault) {
				a.Reinstall()
				if c.isReplaced {
					a.CopyToNewDisk()
				}
				if c.isUnlabelled {
					removeLabel(a, v)
				}
				before := meshtest.FilesIn(a.T, disk)
				req := toDisk(disk)
				for _, req.DryRun = range []bool{true, false} {
					_, err := a.Protect(a.Ctx(), req)
					meshtest.WantError(a.T, err, problem.CodeVaultExists, c.reason, "recover --from "+v.Dir, "vault add usb "+v.Dir+"-nas-a")
				}
				if !maps.Equal(before, meshtest.FilesIn(a.T, disk)) {
					a.T.Fatal("protect has changed the disk")
				}
				for path, content := range before {
					if strings.Contains(content, "photos") || strings.Contains(content, "nas-a") {
						a.T.Errorf("%s has a name in clear text", path)
					}
				}
				recoverFromVault(a, v)
				a.WantFile("photos", "note", "first")
				if again := protectToDisk(a, toDisk(disk)); !again.Unchanged {
					a.T.Errorf("after the recovery, protect gives %+v", again)
				}
			})
		})
	}
}

//test:full
func TestProtect_OffersBothFormsAtItsEarlierVault(t *testing.T) {
	withVaultDisk(t, func(a, _ *meshtest.Member, disk string, v meshtest.Vault) {
		a.Reinstall()
		b := a.Browse()
		page := b.Post("/places", url.Values{"do": {"add-disk"}, "pool": {disk}, "away": {"14d"}}).Body.String()
		addNew := "/places?do=add-vault&name=usb&location=" + url.QueryEscape(v.Dir+"-nas-a")
		for _, link := range []string{"/?do=recover-vault&location=" + url.QueryEscape(v.Dir), addNew} {
			if !strings.Contains(page, strings.ReplaceAll(link, "&", "&amp;")) {
				a.T.Errorf("no link to %s in: %s", link, meshtest.Text(a.T, page))
			}
		}
		b.WantText(addNew, `value="usb"`)
		b.WantText(addNew, `value="`+v.Dir+`-nas-a"`)
	})
}

func TestProtect_AddsANeighbourToAnotherMachinesVault(t *testing.T) {
	withVaultDisk(t, func(a, other *meshtest.Member, disk string, v meshtest.Vault) {
		a.Halt()
		preview := toDisk(disk)
		preview.DryRun = true
		_, err := other.Protect(other.Ctx(), preview)
		other.Check(err)

		removeLabel(a, v)
		other.NewShare("photos", map[string]string{"note": "other"})
		protectToDisk(other, toDisk(disk))
		other.WantSynced()
		wantNoteInVault(other, "check", "other")
	})
}

//test:full
func TestRecover_BesideASecondVault(t *testing.T) {
	withVaultDisk(t, func(a, _ *meshtest.Member, disk string, v meshtest.Vault) {
		a.Reinstall()
		a.CopyToNewDisk()
		startSecondVault(a, disk)
		wantNotice(a, "vault.found", "recover --from "+v.Dir)
		name := recoverFromVault(a, v)
		a.WantFile("photos", "note", "first")
		if name != "usb-recovered" || a.Vault(name).Location != v.Dir {
			a.T.Errorf("the vault is %+v", a.Vault(name))
		}
		wantNotice(a, "vault.doubled", "policy edit usb --to usb-recovered")
	})
}

// The second vault's policy has other rules than the first one's, so the recovery restores only the tasks of that one.
//
//test:full
func TestRecover_BesideASecondVaultWithOtherRules(t *testing.T) {
	withVaultDisk(t, func(a, _ *meshtest.Member, disk string, v meshtest.Vault) {
		reinstallOnPool(a)
		_, err := a.AddVault(a.Ctx(), control.AddVault{Name: "usb", Location: disk + "/second", Key: recoverykey.New().Text()})
		a.Check(err)
		a.MustProtect(meshtest.HourlyTo("usb"))
		a.WantSynced()
		recoverFromVault(a, v)
		wantNotice(a, "vault.doubled", "policy edit usb --to usb-recovered")

		_, err = a.EditPolicy(a.Ctx(), control.SetPolicy{Name: "usb", To: []string{"usb-recovered"}})
		a.Check(err)
		a.WantSynced()
		for _, task := range a.Overview().Send {
			if task.Enabled != (task.TargetPool == "vault/usb-recovered") {
				a.T.Errorf("after the hint, the task to %s is enabled: %t", task.TargetPool, task.Enabled)
			}
		}
		a.WantCondition("vault.doubled", false)
	})
}

func TestProtect_NamesThePoolOfAnEarlierInstallation(t *testing.T) {
	withVaultDisk(t, func(a, _ *meshtest.Member, _ string, _ meshtest.Vault) {
		a.Reinstall()
		a.MustAddVault("other")
		done, err := a.Protect(a.Ctx(), control.Protect{SetPolicy: meshtest.HourlyTo("other")})
		a.Check(err)
		if got := strings.Join(phrase.Strings(done.Uncopied), "\n"); !strings.Contains(got, "last used by another appliance") {
			a.T.Errorf("protect explains its lack of shares with %q", got)
		}
		_, err = syncTo(a, "")
		meshtest.WantError(a.T, err, problem.CodeTaskNotFound, "pool adopt tank")
	})
}

//test:full
func TestRecover_NamesANewerVaultOnTheDisk(t *testing.T) {
	withVaultDisk(t, func(a, spare *meshtest.Member, disk string, first meshtest.Vault) {
		reinstallOnPool(a)
		files, err := filepath.Glob(first.Dir + "/snapshots/*")
		a.Check(err)
		for _, file := range files { // the file system has the real time
			a.Check(os.Chtimes(file, time.Now(), time.Now()))
		}
		time.Sleep(time.Minute)
		a.Write("photos", map[string]string{"note": "second"})
		second := startSecondVault(a, disk)
		a.WantSynced()
		a.Halt()

		warningsFor := func(v meshtest.Vault) string {
			plan, err := spare.RecoveryPlan(spare.Ctx(), control.Recover{Scope: &control.RecoveryScope{Vault: new(takeOverRequest(v))}})
			spare.Check(err)
			return strings.Join(plan.Warnings.Strings(), "\n")
		}
		if got := warningsFor(first); !strings.Contains(got, "recover --from "+second.Dir) {
			a.T.Errorf("the plan for the older vault warns %q", got)
		}
		if got := warningsFor(second); got != "" {
			a.T.Errorf("the plan for the newer vault warns %q", got)
		}
		_, err = spare.AddVault(spare.Ctx(), takeOverRequest(first)) // the owner declines its plan
		spare.Check(err)
		recoverFromVault(spare, second)
		spare.WantFile("photos", "note", "second")
	})
}

//test:full
func TestRecover_RenamesAVaultInTheSetupOfTheOthers(t *testing.T) {
	meshtest.WithVault(t, func(a, spare *meshtest.Member, usb meshtest.Vault) {
		attic := a.MustAddVault("attic")
		a.MustProtect(meshtest.HourlyTo("attic"))
		a.WantSynced()
		a.Halt()
		spare.MustAddVault("usb")
		_, err := spare.AddVault(spare.Ctx(), takeOverRequest(usb))
		spare.Check(err)
		recoverFromVault(spare, attic)
		spare.WantFile("photos", "one", "good")
		spare.NewShare("music", map[string]string{"song": "new"})
		spare.WantSynced()
		for name, want := range map[string]bool{"usb": false, "usb-recovered": true, "attic": true} {
			if got := spare.Vault(name).Shares; slices.Contains(got, "music") != want {
				a.T.Errorf("vault %s has %q", name, got)
			}
		}
	})
}

func TestRecover_VaultWithTheNameOfTheAppliance(t *testing.T) {
	meshtest.WithVault(t, func(a, spare *meshtest.Member, _ meshtest.Vault) {
		v := a.MustAddVault(spare.Name)
		a.MustProtect(meshtest.HourlyTo(spare.Name))
		a.WantSynced()
		recoverFromVault(spare, v)
		spare.WantFile("photos", "one", "good")
	})
}

//test:full
func TestRecover_VaultWithTheNameOfARemovedOne(t *testing.T) {
	withVaultDisk(t, func(a, _ *meshtest.Member, disk string, v meshtest.Vault) {
		reinstallOnPool(a)
		startSecondVault(a, disk)
		a.WantSynced()
		_, err := a.RemovePolicy(a.Ctx(), control.RemovePolicy{Policy: "usb"})
		a.Check(err)
		_, err = a.RemoveVault(a.Ctx(), control.RemoveVault{Vault: "usb"})
		a.Check(err)
		recoverFromVault(a, v)
		time.Sleep(time.Second) // in virtual time, the recovery's own run could otherwise have the timestamp of the write
		a.Write("photos", map[string]string{"note": "second"})
		a.WantSynced()
		a.Check(a.RestoreAs(control.RestoreShare{Share: "photos-" + a.Name, As: "check"}))
		a.WantFile("check", "note", "second")
	})
}
