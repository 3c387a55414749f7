package vaults

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"btrmesh/files/fileapi"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// withDrill runs test after a spare machine has recovered from the vault of nas-a, which then sent new work to nas-b.
// drill is the snapshot that the spare machine left in the vault. Its time is the latest of all.
func withDrill(t *testing.T, test func(a, b, fresh *meshtest.Member, v meshtest.Vault, drill string)) {
	t.Helper()
	meshtest.WithUncheckedCluster(t, 4, func(f *meshtest.Cluster) {
		a, b, spare := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		a.NewShare("photos", map[string]string{"one": "old"})
		v := a.MustAddVault("usb")
		a.MustProtect(meshtest.HourlyTo("usb"))
		task := a.Add("photos", b, meshtest.Daily)
		time.Sleep(time.Minute)
		a.Write("photos", map[string]string{"one": "work"})
		a.Trigger(task, false)
		time.Sleep(time.Minute)
		recoverFrom(spare, v)
		time.Sleep(time.Minute)
		drill := spare.Shown("photos-usb").Base
		spare.Halt()
		test(a, b, f.Nodes[3], v, drill)
	})
}

func keepLast(last *control.Operation) func(control.Operation) error {
	return func(o control.Operation) error {
		*last = o
		return nil
	}
}

func wantOtherTip(m *meshtest.Member, command string, warnings any, snapshot, place string) {
	m.T.Helper()
	if want := "has branched, and snapshot " + snapshot + " on " + place; !strings.Contains(fmt.Sprint(warnings), want) {
		m.T.Errorf("%s warns %q, want %q", command, warnings, want)
	}
}

//test:full
//test:race
func TestDrill_RestoresReturnTheWorkAndNameTheOtherTip(t *testing.T) {
	withDrill(t, func(a, b, _ *meshtest.Member, v meshtest.Vault, drill string) {
		const vault = "usb"
		work := a.Shown("photos-nas-b").Base
		a.ReplaceDisk()
		_, err := a.AddVault(a.Ctx(), control.AddVault{Name: "usb", Location: v.Dir, TakeOver: true})
		a.Check(err)
		time.Sleep(time.Minute)

		if got, err := a.RestoredFile(fileapi.RestoreFile{Path: "photos/one"}); err != nil || got != "work" {
			a.T.Errorf("the restored file has %q, %v", got, err)
		}
		var last control.Operation
		a.Check(a.RestoreShare(a.Ctx(), control.RestoreShare{Share: "photos-usb", As: "copy"}, keepLast(&last)))
		wantOtherTip(a, "restore", last.Warning, drill, vault)
		a.WantFile("copy", "one", "work")

		promoted, err := b.TakeOver(control.TakeOver{Shares: []string{"photos@nas-a"}, DryRun: true})
		b.Check(err)
		wantOtherTip(b, "failover", promoted.Shares[0].Warnings, drill, vault)
		restored, err := a.TryRestore(control.RestoreShare{Share: "photos@nas-a", As: "drill"})
		a.Check(err)
		wantOtherTip(a, "restore", restored.Warning, work, "nas-b:tank")

		for _, dry := range []bool{true, false} {
			done := a.Succeeds(a.TryRollback(control.Rollback{Shares: []string{"photos"}, To: "latest", DryRun: dry}))
			wantOtherTip(a, "rollback", done.Shares[0].Warnings, drill, vault)
		}
		a.WantFile("photos", "one", "work")

		a.WantSynced()
		_, err = a.Acknowledge(a.Ctx(), control.Acknowledge{Shares: []string{"photos"}, Snapshot: drill})
		a.Check(err)
		if warnings := a.RollBack("photos", "latest").Warnings; len(warnings) > 0 {
			a.T.Errorf("after the acknowledgement, rollback warns %q", warnings)
		}
	})
}

//test:full
func TestDrill_FailoverNamesTheOtherTip(t *testing.T) {
	withDrill(t, func(a, b, _ *meshtest.Member, v meshtest.Vault, drill string) {
		a.ReplaceDisk()
		_, err := a.AddVault(a.Ctx(), control.AddVault{Name: "usb", Location: v.Dir, TakeOver: true})
		a.Check(err)
		time.Sleep(time.Minute)
		a.Halt()
		time.Sleep(time.Minute)
		for _, dry := range []bool{true, false} {
			var last control.ShareOperation
			b.Check(b.Failover(b.Ctx(), control.TakeOver{All: true, From: a.Name, DryRun: dry}, meshtest.LastOf(&last)))
			wantOtherTip(b, "failover", b.Succeeds(last).Shares[0].Warnings, drill, "usb")
		}
		b.WantFile("photos", "one", "work")
	})
}

//test:full
func TestDrill_RecoveryReturnsTheWorkAndNamesTheOtherTip(t *testing.T) {
	withDrill(t, func(a, b, fresh *meshtest.Member, v meshtest.Vault, drill string) {
		a.Halt()
		meshtest.PairNodes(b, fresh)
		time.Sleep(time.Minute)
		b.Replace("nas-a", fresh)
		_, err := fresh.AddVault(fresh.Ctx(), control.AddVault{Location: v.Dir, Key: v.Key, MustExist: true, TakeOver: true})
		fresh.Check(err)
		plan, err := fresh.RecoveryPlan(fresh.Ctx(), control.Recover{})
		fresh.Check(err)
		wantOtherTip(fresh, "the plan", plan.Warnings, drill, "usb")
		var last control.Operation
		fresh.Check(fresh.Recover(fresh.Ctx(), control.Recover{}, keepLast(&last)))
		wantOtherTip(fresh, "recover", last.Warning, drill, "usb")
		fresh.WantFile("photos", "one", "work")
	})
}

//test:full
func TestDrill_RetentionKeepsTheOtherBranch(t *testing.T) {
	withDrill(t, func(a, _, _ *meshtest.Member, v meshtest.Vault, drill string) {
		_, err := a.AddVault(a.Ctx(), control.AddVault{Name: "usb", Location: v.Dir, TakeOver: true})
		a.Check(err)
		a.Set("photos-usb", `{"keep_target": "last=1"}`)
		for _, content := range []string{"later", "latest"} {
			a.Write("photos", map[string]string{"one": content})
			a.WantSynced()
			time.Sleep(time.Minute)
		}
		a.Check(a.RestoreAs(control.RestoreShare{Share: "photos-usb", At: drill, As: "drill"}))
		a.WantFile("drill", "one", "old")
	})
}

//test:full
func TestDrill_EverySyncSaysHowToTakeTheVaultBack(t *testing.T) {
	withDrill(t, func(a, _, _ *meshtest.Member, _ meshtest.Vault, _ string) {
		for range 3 {
			a.WantSyncFailure("--take-over")
			time.Sleep(time.Minute)
		}
	})
}
