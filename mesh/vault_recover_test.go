package mesh

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

func TestVault_RecoversEverythingOnANewAppliance(t *testing.T) {
	withVault(t, func(a, spare *member, v testVault) {
		pinned := a.pin("photos@nas-a", 0)
		a.write("photos/raw", map[string]string{"two": "newer"})
		a.wantSynced()
		time.Sleep(time.Minute)
		a.halt()

		spare.recoverFrom(v)
		spare.wantExactly("photos", map[string]string{"one": "good", "dir/deep": "good"})
		spare.wantExactly("photos/raw", map[string]string{"two": "newer"})
		time.Sleep(5 * time.Second)
		spare.wantShare("photos", "safe", 1)
		spare.write("photos", map[string]string{"one": "changed"})
		spare.newShare("docs", map[string]string{"three": "new"})
		time.Sleep(2 * time.Hour)
		spare.wantTasks("docs-usb photos-raw-usb photos-usb")
		spare.wantShare("photos", "safe", 1)
		if history := strings.Join(spare.history("photos-usb"), " "); strings.Contains(history, "full") {
			a.t.Errorf("the runs after the recovery are %s, want only increments", history)
		}
		if kept := spare.keptBy("photos"); !strings.Contains(kept, "pinned") {
			a.t.Errorf("snapshot %s has lost its pin: %s", pinned, kept)
		}
		spare.wantCondition("share.orphaned", false)
	})
}

func TestVault_HasOnlyOneWriter(t *testing.T) {
	withVault(t, func(a, spare *member, v testVault) {
		_, err := spare.AddVault(spare.ctx(), control.AddVault{Name: "usb", Location: v.dir, Key: v.key})
		wantCode(a.t, err, control.CodeVaultExists)
		spare.recoverFrom(v)
		a.write("photos", map[string]string{"one": "from the old appliance"})
		time.Sleep(3 * time.Hour)
		if got := a.vault("usb").State; got != control.VaultTakenOver {
			a.t.Errorf("the vault is %s on the old appliance, want it taken over", got)
		}
		spare.wantShare("photos", "safe", 1)
		spare.halt()

		_, err = a.AddVault(a.ctx(), control.AddVault{Name: "usb", Location: v.dir, TakeOver: true})
		a.check(err)
		time.Sleep(time.Hour)
		a.wantShare("photos", "safe", 1)
		a.check(a.restoreFromTask(control.RestoreTask{Task: "photos-usb", As: "restored"}))
		a.wantFile("restored", "one", "from the old appliance")
	})
}

func TestVault_RecoveryReportsAnUnreadableSnapshot(t *testing.T) {
	withVault(t, func(a, spare *member, v testVault) {
		before := v.files(a.t, "snapshots/*")
		a.write("photos", map[string]string{"one": "newer"})
		a.wantSynced()
		a.halt()
		for _, path := range v.files(a.t, "snapshots/*") {
			if !slices.Contains(before, path) {
				must(a.t, os.WriteFile(path, []byte(strings.Repeat("rot", 100)), 0o600))
			}
		}
		_, err := spare.AddVault(spare.ctx(), control.AddVault{Location: v.dir, Key: v.key, MustExist: true, TakeOver: true})
		spare.check(err)
		time.Sleep(5 * time.Minute) // the first check deletes the files
		wantCode(a.t, spare.recoverAll(), control.CodeRestoreIncomplete)
		spare.wantFile("photos", "one", "good")
	})
}

func TestVault_FormerOwnerDeletesNothing(t *testing.T) {
	withVault(t, func(a, spare *member, v testVault) {
		first := a.shown("photos-usb").Base
		a.write("photos", map[string]string{"one": "newer"})
		a.wantSynced()
		spare.recoverFrom(v)
		if _, err := a.DeleteSnapshots(a.ctx(), control.DeleteSnapshots{Share: "photos@nas-a", Snapshot: first}); err == nil {
			a.t.Error("the former owner has deleted a snapshot")
		}
		_, err := spare.PinSnapshot(spare.ctx(), control.PinSnapshot{Share: "photos@nas-b", Snapshot: first})
		spare.check(err)
		time.Sleep(time.Minute)
		spare.halt()
		_, err = a.AddVault(a.ctx(), control.AddVault{Name: "usb", Location: v.dir, TakeOver: true})
		a.check(err)
		if kept := a.keptBy("photos@nas-a"); !strings.Contains(kept, "pinned") {
			a.t.Errorf("taking the vault back has lost the other owner's pin: %s", kept)
		}
	})
}

func TestVault_RestoresSharesWhoseTasksWereArchived(t *testing.T) {
	withVault(t, func(a, spare *member, v testVault) {
		_, err := a.Purge(a.ctx(), control.Purge{})
		a.check(err)
		a.skipDays(2)
		spare.recoverFrom(v)
		restore := control.RestoreReplica{Replica: "photos", As: "photos", Pool: "missing"}
		if _, err := spare.RestoreReplica(spare.ctx(), restore); control.AsError(err).Code != control.CodePoolNotFound {
			a.t.Errorf("restoring into an unknown pool: %v", err)
		}
		restore.Pool = ""
		done, err := spare.RestoreReplica(spare.ctx(), restore)
		if err != nil || done.Path != "/fake/tank/photos" || done.Warning != "" {
			a.t.Fatalf("restored %+v, %v", done, err)
		}
		spare.wantExactly("photos", map[string]string{"one": "good", "dir/deep": "good"})
		spare.wantExactly("photos/raw", map[string]string{"two": "good"})
	})
}

func TestVault_StatusLeadsToAnUnfinishedRecovery(t *testing.T) {
	withVault(t, func(a, spare *member, v testVault) {
		a.halt()
		_, err := spare.AddVault(spare.ctx(), control.AddVault{Location: v.dir, Key: v.key, MustExist: true, TakeOver: true})
		spare.check(err)
		time.Sleep(time.Minute)
		status, err := spare.Status(spare.ctx(), control.StatusRequest{})
		spare.check(err)
		if len(status.Causes) == 0 || !slices.Equal(status.Causes[0].Hints, []string{"sudo btrmesh recover"}) {
			a.t.Errorf("the causes are %+v, want the first to have only the hint to recover", status.Causes)
		}
	})
}

func TestSync_SuggestsThePendingRecovery(t *testing.T) {
	withVault(t, func(a, spare *member, v testVault) {
		a.halt()
		_, err := spare.AddVault(spare.ctx(), control.AddVault{Location: v.dir, Key: v.key, MustExist: true, TakeOver: true})
		spare.check(err)
		err = spare.Sync(spare.ctx(), control.SyncShares{}, func(control.Sync) error { return nil })
		wantError(a.t, err, control.CodeTaskNotFound, "sudo btrmesh recover")
	})
}

func TestVault_RollbackFindsTheAlarmBeforeTheFirstRunAfterARecovery(t *testing.T) {
	withVault(t, func(a, spare *member, v testVault) {
		for _, content := range []string{"good", "encrypted"} {
			a.write("photos", numberedFiles(0, 50, content))
			a.wantSynced()
			time.Sleep(time.Minute)
		}
		a.halt()
		spare.switchService(false)
		spare.recoverFrom(v)
		spare.succeeds(spare.tryRollback(control.Rollback{BeforeAlarm: true}))
		spare.wantFile("photos", "7", "good")
	})
}

func TestVault_SyncLeadsToAVaultThatWasNotRecovered(t *testing.T) {
	withVault(t, func(a, spare *member, v testVault) {
		other := a.addVault("other")
		a.protect(hourlyTo("other"))
		a.write("photos", map[string]string{"one": "newer"})
		a.wantSynced()
		a.halt()

		spare.recoverFrom(v)
		time.Sleep(time.Minute)
		spare.wantSyncFailure("recover --from LOCATION  # see the sheet of vault other")
		spare.recoverFrom(other)
		time.Sleep(time.Minute)
		spare.wantSynced()
	})
}
