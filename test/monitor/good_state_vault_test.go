package monitor

import (
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// withHomesInVault runs test where a vault has the only copy. recoverElsewhere loses the appliance, and returns its successor.
func withHomesInVault(t *testing.T, test func(a *meshtest.Member, recoverElsewhere func() (*meshtest.Member, string))) {
	t.Helper()
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, spare := f.Nodes[0], f.Nodes[1]
		a.NewShare("homes", letters("pc", 0, 60, "first"))
		a.Write("homes", letters("laptop", 0, 540, "first"))
		v := a.MustAddVault("usb")
		a.MustProtect(meshtest.HourlyTo("usb"))
		a.WantSynced()
		save(a, "homes", map[string]string{"diary": "work"})
		test(a, func() (*meshtest.Member, string) {
			a.Crash()
			time.Sleep(time.Minute)
			_, err := spare.AddVault(spare.Ctx(), control.AddVault{Location: v.Dir, Key: v.Key, MustExist: true, TakeOver: true})
			spare.Check(err)
			return spare, spare.TryRecover(control.RecoveryScope{}).Warning
		})
	})
}

//test:full
func TestRecover_ChoosesTheLastReadableStateOfAVault(t *testing.T) {
	for name, attacked := range map[string]map[string]string{"one folder": encrypted("pc", 0, 60), "most files": encrypted("laptop", 0, 540)} {
		for _, lost := range []string{"disk", "appliance"} {
			t.Run(name+" and the "+lost, func(t *testing.T) {
				withHomesInVault(t, func(a *meshtest.Member, recoverElsewhere func() (*meshtest.Member, string)) {
					save(a, "homes", attacked)
					save(a, "homes", map[string]string{"late": "work"})
					newest := a.Shown("homes-usb").Base
					var said string
					if lost == "disk" {
						a.ReplaceDisk()
						said = a.TryRecover(control.RecoveryScope{}).Warning
					} else {
						a, said = recoverElsewhere()
					}
					wantFiles(a, "homes", letters("pc", 0, 60, "first"))
					wantFiles(a, "homes", letters("laptop", 0, 540, "first"))
					a.WantFile("homes", "diary", "work")
					wantWords(t, said, "last readable", newest, "is pinned")
					a.WantSynced()
					a.WantCondition("snapshot.abandoned", false)
					a.RollBack("homes", newest)
					a.WantFile("homes", "late", "work")
				})
			})
		}
	}
}

//test:full
func TestRecover_ChoosesTheNewestStateOfAVaultOnceTheAttackIsOver(t *testing.T) {
	for name, end := range map[string]func(a *meshtest.Member){
		"acknowledged":       func(a *meshtest.Member) { acknowledge(a, "homes") },
		"rolled back":        func(a *meshtest.Member) { a.RollBack("homes", massChangeOn(a).Alarms[0].Snapshot) },
		"folder rolled back": func(a *meshtest.Member) { a.RollBack("homes/pc", massChangeOn(a).Alarms[0].Snapshot) },
	} {
		t.Run(name, func(t *testing.T) {
			withHomesInVault(t, func(a *meshtest.Member, recoverElsewhere func() (*meshtest.Member, string)) {
				save(a, "homes", encrypted("pc", 0, 60))
				time.Sleep(time.Minute)
				end(a)
				save(a, "homes", map[string]string{"late": "work"})
				time.Sleep(time.Minute)
				spare, _ := recoverElsewhere()
				spare.WantFile("homes", "late", "work")
			})
		})
	}
}
