package vaults

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestVault_RecoversEverythingOnANewAppliance(t *testing.T) {
	meshtest.WithVault(t, func(a, spare *meshtest.Member, v meshtest.Vault) {
		pinned := a.Pin("photos@nas-a", 0)
		a.Write("photos/raw", map[string]string{"two": "newer"})
		a.WantSynced()
		time.Sleep(time.Minute)
		a.Halt()

		recoverFrom(spare, v)
		spare.WantExactly("photos", map[string]string{"one": "good", "dir/deep": "good"})
		spare.WantExactly("photos/raw", map[string]string{"two": "newer"})
		time.Sleep(5 * time.Second)
		spare.WantShare("photos", "safe", 1)
		spare.Write("photos", map[string]string{"one": "changed"})
		spare.NewShare("docs", map[string]string{"three": "new"})
		time.Sleep(2 * time.Hour)
		spare.WantTasks("docs-usb photos-raw-usb photos-usb")
		spare.WantShare("photos", "safe", 1)
		if history := strings.Join(spare.RunLog("photos-usb"), " "); strings.Contains(history, "full") {
			a.T.Errorf("the runs after the recovery are %s, want only increments", history)
		}
		if kept := spare.KeptBy("photos"); !strings.Contains(kept, "pinned") {
			a.T.Errorf("snapshot %s has lost its pin: %s", pinned, kept)
		}
		spare.WantCondition("share.orphaned", false)
	})
}

//test:full
func TestVault_HasOnlyOneWriter(t *testing.T) {
	meshtest.WithVault(t, func(a, spare *meshtest.Member, v meshtest.Vault) {
		_, err := spare.AddVault(spare.Ctx(), control.AddVault{Name: "usb", Location: v.Dir, Key: v.Key})
		meshtest.WantCode(a.T, err, problem.CodeVaultExists)
		recoverFrom(spare, v)
		a.Write("photos", map[string]string{"one": "from the old appliance"})
		time.Sleep(3 * time.Hour)
		if got := a.Vault("usb").State; got != control.VaultTakenOver {
			a.T.Errorf("the vault is %s on the old appliance, want it taken over", got)
		}
		spare.WantShare("photos", "safe", 1)
		spare.Halt()

		_, err = a.AddVault(a.Ctx(), control.AddVault{Name: "usb", Location: v.Dir, TakeOver: true})
		a.Check(err)
		time.Sleep(time.Hour)
		a.WantShare("photos", "safe", 1)
		a.Check(a.RestoreAs(control.RestoreShare{Share: "photos-usb", As: "restored"}))
		a.WantFile("restored", "one", "from the old appliance")
	})
}

func TestVault_RecoveryReportsAnUnreadableSnapshot(t *testing.T) {
	meshtest.WithVault(t, func(a, spare *meshtest.Member, v meshtest.Vault) {
		// The manifest is to stay readable. It is replaced once more, when the countdown of deleted files has begun.
		a.Cluster.Advance(10 * time.Minute)
		a.Write("photos", map[string]string{"other": "good"})
		a.WantSynced()
		a.Cluster.Advance(10 * time.Minute)
		before := files(a.T, v, "snapshots/*")
		a.Write("photos", map[string]string{"one": "newer"})
		a.WantSynced()
		a.Halt()
		for _, path := range files(a.T, v, "snapshots/*") {
			if !slices.Contains(before, path) {
				must(a.T, os.WriteFile(path, []byte(strings.Repeat("rot", 100)), 0o600))
			}
		}
		_, err := spare.AddVault(spare.Ctx(), control.AddVault{Location: v.Dir, Key: v.Key, MustExist: true, TakeOver: true})
		spare.Check(err)
		a.Cluster.Advance(5 * time.Minute) // the first check deletes the files
		meshtest.WantError(a.T, spare.RecoverAll(), problem.CodeRestoreIncomplete,
			"usb was searched, but 2 snapshots in it cannot be read because of damage")
		spare.WantFile("photos", "one", "good")
	})
}

func TestVault_FormerOwnerDeletesNothing(t *testing.T) {
	meshtest.WithVault(t, func(a, spare *meshtest.Member, v meshtest.Vault) {
		first := a.Shown("photos-usb").Base
		a.Write("photos", map[string]string{"one": "newer"})
		a.WantSynced()
		recoverFrom(spare, v)
		if _, err := a.DeleteSnapshots(a.Ctx(), control.DeleteSnapshots{Share: "photos@nas-a", Snapshot: first}); err == nil {
			a.T.Error("the former owner has deleted a snapshot")
		}
		_, err := spare.PinSnapshot(spare.Ctx(), control.PinSnapshot{Share: "photos@nas-b", Snapshot: first})
		spare.Check(err)
		time.Sleep(time.Minute)
		spare.Halt()
		_, err = a.AddVault(a.Ctx(), control.AddVault{Name: "usb", Location: v.Dir, TakeOver: true})
		a.Check(err)
		if kept := a.KeptBy("photos@nas-a"); !strings.Contains(kept, "pinned") {
			a.T.Errorf("taking the vault back has lost the other owner's pin: %s", kept)
		}
	})
}

//test:full
//test:race
func TestVault_RestoresSharesWhoseTasksWereArchived(t *testing.T) {
	meshtest.WithVault(t, func(a, spare *meshtest.Member, v meshtest.Vault) {
		_, err := a.Purge(a.Ctx(), control.Purge{})
		a.Check(err)
		skipDays(a, 2)
		recoverFrom(spare, v)
		restore := control.RestoreShare{Share: "photos", As: "photos", Pool: "missing"}
		if _, err := spare.TryRestore(restore); problem.AsError(err).Code != problem.CodePoolNotFound {
			a.T.Errorf("restoring into an unknown pool: %v", err)
		}
		restore.Pool = ""
		done, err := spare.TryRestore(restore)
		if err != nil || done.Path != "/fake/tank/photos" || done.Warning != "" {
			a.T.Fatalf("restored %+v, %v", done, err)
		}
		spare.WantExactly("photos", map[string]string{"one": "good", "dir/deep": "good"})
		spare.WantExactly("photos/raw", map[string]string{"two": "good"})
	})
}

func TestVault_StatusLeadsToAnUnfinishedRecovery(t *testing.T) {
	meshtest.WithVault(t, func(a, spare *meshtest.Member, v meshtest.Vault) {
		a.Halt()
		_, err := spare.AddVault(spare.Ctx(), control.AddVault{Location: v.Dir, Key: v.Key, MustExist: true, TakeOver: true})
		spare.Check(err)
		time.Sleep(time.Minute)
		status, err := spare.Status(spare.Ctx(), control.StatusRequest{})
		spare.Check(err)
		if len(status.Causes) == 0 || !slices.Equal(status.Causes[0].Hints.Strings(), []string{"sudo btrmesh recover"}) {
			a.T.Errorf("the causes are %+v, want the first to have only the hint to recover", status.Causes)
		}
	})
}

func TestSync_SuggestsThePendingRecovery(t *testing.T) {
	meshtest.WithVault(t, func(a, spare *meshtest.Member, v meshtest.Vault) {
		a.Halt()
		_, err := spare.AddVault(spare.Ctx(), control.AddVault{Location: v.Dir, Key: v.Key, MustExist: true, TakeOver: true})
		spare.Check(err)
		err = spare.Sync(spare.Ctx(), control.SyncShares{}, func(control.Sync) error { return nil })
		meshtest.WantError(a.T, err, problem.CodeTaskNotFound, "sudo btrmesh recover")
	})
}

//test:race
func TestVault_RollbackFindsTheAlarmBeforeTheFirstRunAfterARecovery(t *testing.T) {
	meshtest.WithVault(t, func(a, spare *meshtest.Member, v meshtest.Vault) {
		for _, content := range []string{"good", "encrypted"} {
			a.Write("photos", meshtest.NumberedFiles(0, 50, content))
			a.WantSynced()
			time.Sleep(time.Minute)
		}
		a.Halt()
		spare.SwitchService(false)
		recoverFrom(spare, v)
		spare.Succeeds(spare.TryRollback(control.Rollback{BeforeAlarm: true}))
		spare.WantFile("photos", "7", "good")
	})
}

//test:full
func TestVault_SyncLeadsToAVaultThatWasNotRecovered(t *testing.T) {
	meshtest.WithVault(t, func(a, spare *meshtest.Member, v meshtest.Vault) {
		other := a.MustAddVault("other")
		a.MustProtect(meshtest.HourlyTo("other"))
		a.Write("photos", map[string]string{"one": "newer"})
		a.WantSynced()
		a.Halt()

		recoverFrom(spare, v)
		time.Sleep(time.Minute)
		spare.WantSyncFailure("recover --from LOCATION  # see the sheet of vault other")
		recoverFrom(spare, other)
		time.Sleep(time.Minute)
		spare.WantSynced()
	})
}
