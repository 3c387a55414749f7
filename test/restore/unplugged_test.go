package restore

import (
	"io/fs"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
)

// withFoundDisk runs test on a single appliance that has copied a tree to the btrfs disk usb, a pool that it has found by
// itself. The disk may be away in one run, and must always be there in the other.
func withFoundDisk(t *testing.T, test func(a *meshtest.Member, diskTask string)) {
	t.Helper()
	for diskTask, set := range map[string]task.Patch{"photos-usb": {AwaySeconds: new(int64(86400))}, "photos-nas-a": {}} {
		t.Run(diskTask, func(t *testing.T) {
			meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
				a := f.Nodes[0]
				a.AutoPools = true
				plugInto(a, f.NewDisk("usb"))
				a.NewTree()
				a.MustProtect(control.SetPolicy{To: []string{"nas-a:usb"}, Set: set})
				a.WantSynced()
				test(a, diskTask)
			})
		})
	}
}

func unplug(a *meshtest.Member) {
	a.USB.Unmount(fs.ErrNotExist)
	time.Sleep(time.Minute)
}

func plugBack(a *meshtest.Member) {
	a.USB.Unmount(nil)
	a.Cluster.Advance(10 * time.Minute)
}

const asksForDisk = "nas-a:usb was not searched: its disk is not mounted; plug it in and mount it"

func recoverOntoNewDisk(a *meshtest.Member) error {
	if last := a.TryRecover(control.RecoveryScope{Adopt: true}); last.Error != nil {
		return last.Error
	}
	return nil
}

//test:full
func TestUnpluggedDisk_RestoresAskForItAfterTheDataDiskDied(t *testing.T) {
	withFoundDisk(t, func(a *meshtest.Member, diskTask string) {
		unplug(a)
		a.SwapDisk()
		a.Cluster.Advance(10 * time.Minute)
		if gaps := previewOf(a, everything).Gaps; len(gaps) != 1 || gaps[0].Pool != "usb" {
			a.T.Errorf("the plan has the gaps %+v", gaps)
		}
		meshtest.WantError(a.T, recoverOntoNewDisk(a), problem.CodeRunFailed, asksForDisk, "to continue: sudo btrmesh recover")
		restore := control.RestoreShare{Share: diskTask, As: "photos"}
		meshtest.WantError(a.T, a.RestoreAs(restore), problem.CodePoolAbsent, "pool adopt tank") // the recovery has changed nothing
		_, err := a.AdoptPool(a.Ctx(), control.AdoptPool{Pool: "tank"})
		a.Check(err)
		meshtest.WantError(a.T, a.RestoreAs(restore), problem.CodePeerUnreachable, asksForDisk)
		rollback := control.Rollback{Shares: []string{"photos"}, To: "latest"}
		meshtest.WantError(a.T, a.TryRollback(rollback).Error, problem.CodePeerUnreachable, asksForDisk)
		a.WantNoShare("photos")
		ctx, silences := problem.WithSilences(a.Ctx())
		_, err = a.Snapshots(ctx, control.ListSnapshots{Share: "photos"})
		a.Check(err)
		if silent := silences(); len(silent) != 1 || silent[0].Pool != "usb" {
			a.T.Errorf("the list of snapshots has the gaps %+v", silent)
		}

		plugBack(a)
		a.MustRecover(everything)
		a.WantTree("photos", "1")
		a.Cluster.Advance(10 * time.Minute)
		a.WantShare("photos", "safe", 1)
		a.WantQuiet()
	})
}

//test:full
func TestUnpluggedDisk_FailsNothingThatItCannotChange(t *testing.T) {
	withFoundDisk(t, func(a *meshtest.Member, diskTask string) {
		a.MustAddVault("cloud")
		a.MustProtect(meshtest.HourlyTo("cloud"))
		a.WantSynced()
		unplug(a)
		a.Check(a.RestoreAs(control.RestoreShare{Share: diskTask, As: "beside"}))
		a.WantTree("beside", "1")
		a.DeleteShares("beside/raw/2026", "beside/raw", "beside")
		a.MustRecover(everything)

		a.SwapDisk()
		plan := previewOf(a, everything)
		if len(plan.Gaps) > 0 || !strings.Contains(strings.Join(plan.Warnings.Strings(), "\n"), "nas-a:usb is unplugged") {
			a.T.Errorf("the plan has the gaps %+v and the warnings %q", plan.Gaps, plan.Warnings)
		}
		a.Check(recoverOntoNewDisk(a))
		a.WantTree("photos", "1")
	})
}

//test:full
func TestUnpluggedDisk_RecoveryFailsIfItHasNewerWork(t *testing.T) {
	withFoundDisk(t, func(a *meshtest.Member, diskTask string) {
		a.MustAddVault("cloud")
		a.MustProtect(meshtest.HourlyTo("cloud"))
		a.Write("photos", map[string]string{"newest": "only on the disk"})
		a.Trigger(diskTask, false)
		a.USB.Unmount(fs.ErrNotExist)
		a.SwapDisk()
		meshtest.WantError(a.T, recoverOntoNewDisk(a), problem.CodeRestoreIncomplete, asksForDisk)
		a.WantTree("photos", "1")

		plugBack(a)
		a.MustRecover(everything)
		a.WantCondition("snapshot.abandoned", true)
	})
}

//test:full
func TestReplacementDisk_IsRecoveredAlthoughItHasSharesAlready(t *testing.T) {
	withFoundDisk(t, func(a *meshtest.Member, _ string) {
		a.SwapDisk()
		a.NewShare("photos", nil)
		a.NewShare("docs", map[string]string{"letter": "new"})
		a.Cluster.Advance(20 * time.Minute)
		want := "for now called " + interimName(a) + ") replaces it: sudo btrmesh recover"
		if gone := a.ConditionsOf("pool.gone"); len(gone) != 1 || !strings.Contains(strings.Join(gone[0].Hints.Strings(), "\n"), want) {
			a.T.Errorf("the warnings about the pool are %+v", gone)
		}

		a.Check(recoverOntoNewDisk(a))
		a.WantTree("photos", "1")
		a.Cluster.Advance(20 * time.Minute)
		a.WantShare("photos", "safe", 1)
		a.WantShare("docs", "safe", 1)
		a.WantQuiet()
	})
}

func TestReplacementDisk_StaysAPoolOfItsOwnIfTheOwnerProtectsAShare(t *testing.T) {
	withFoundDisk(t, func(a *meshtest.Member, _ string) {
		a.SwapDisk()
		a.NewShare("docs", map[string]string{"letter": "new"})
		a.MustProtect(control.SetPolicy{To: []string{"nas-a:usb"}}, "docs")
		a.Cluster.Advance(10 * time.Minute)
		a.WantShare("docs", "safe", 1)
	})
}

// interimName returns the pool name of a new data disk while tasks expect the old one.
func interimName(a *meshtest.Member) string { return "tank-" + a.Fake.UUID().String()[:8] }
