package restore

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"sync"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func TestRecoveryTest_OnASpareMachineLeavesTheVaultToItsWriter(t *testing.T) {
	meshtest.WithVault(t, func(a, spare *meshtest.Member, v meshtest.Vault) {
		visit := control.RecoveryScope{Vault: &control.AddVault{Location: v.Dir, Key: v.Key}}
		plan := previewOf(spare, visit)
		test := spare.TryRecoveryTest(visit)
		if test.Error != nil || len(plan.Restore.Parts) != 2 || !reflect.DeepEqual(test.Places[0].Restore.Parts, plan.Restore.Parts) {
			a.T.Fatalf("planned %+v, and tested %+v", plan.Restore, test)
		}
		spare.WantNoShare("photos")
		spare.WantNoReplica()
		if st := spare.Overview(); len(st.Vaults)+len(st.Send)+len(st.RecoveryTests) > 0 {
			a.T.Errorf("the spare machine has %+v", st)
		}
		a.Write("photos", map[string]string{"later": "new"})
		a.WantSynced()
	})
}

//test:full
func TestRecoveryTest_JudgesEachPlaceAlone(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		v := a.MustAddVault("usb")
		a.MustProtect(meshtest.HourlyTo("usb"))
		if test := a.TryRecoveryTest(only("docs")); test.Error != nil || len(a.Overview().RecoveryTests) > 0 {
			a.T.Fatalf("a test of one share ended with %+v, or was recorded", test)
		}
		if test := a.TryRecoveryTest(everything); test.Error != nil || len(test.Places) != 2 {
			a.T.Fatalf("the test ended with %+v", test)
		}
		a.WantQuiet()
		packs, err := filepath.Glob(v.Dir + "/data/*/*")
		a.Check(err)
		for _, pack := range packs {
			a.Check(os.Remove(pack))
		}
		meshtest.WantError(a.T, a.TryRecoveryTest(everything).Error, problem.CodeRunFailed, "usb did not pass")
		last := a.Overview().RecoveryTests
		if len(last) != 2 || last[0].FailedAt.IsZero() || last[0].PassedAt.IsZero() || !last[1].FailedAt.IsZero() {
			a.T.Errorf("status has %+v", last)
		}
		a.WantCondition("recovery.test_failed", true)
		time.Sleep(2 * time.Hour) // the vault is repaired
		a.TryRecoveryTest(control.RecoveryScope{Place: "usb"})
		a.WantCondition("recovery.test_failed", false)
	})
}

func TestRecoveryTest_OutlastsTheRetentionOfAPart(t *testing.T) {
	meshtest.WithHandMadeTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.Write("photos", map[string]string{"large": meshtest.Blob(1, 1<<20)})
		a.WantSynced()
		a.Set("photos-raw-nas-b", `{"every_seconds":60,"keep_target":"1"}`)
		b.Volume.Slow(4 << 10)
		var client sync.WaitGroup
		client.Go(func() {
			for i := range 3 {
				a.Write("photos/raw", map[string]string{"one": fmt.Sprint("edit ", i)})
				time.Sleep(time.Minute)
			}
		})
		test := a.TryRecoveryTest(everything)
		client.Wait()
		if test.Error != nil {
			a.T.Errorf("the test ended with %+v", test.Places)
		}
	})
}
