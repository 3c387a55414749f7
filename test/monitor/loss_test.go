package monitor

import (
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// remove deletes files without copying the result.
func remove(m *meshtest.Member, share string, files map[string]string) {
	m.T.Helper()
	for name := range files {
		m.Check(m.Fake.RemoveFile(share, name))
	}
}

//test:full
func TestLoss_EmptyingARecycleBinIsNone(t *testing.T) {
	withVaultToo(t, func(a, b *meshtest.Member) {
		old := letters(".recycle/inbox", 100, 140, "old")
		save(a, "scans", old)
		remove(a, "scans", old)
		save(a, "scans", nil)
		time.Sleep(time.Minute)
		wantNoAlarm(a, b)
	})
}

//test:full
func TestLoss_OmitsFilesThatEveryPlaceIgnores(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		modules := letters("node_modules", 0, 40, "first")
		a.NewShare("code", letters("src", 0, 20, "first"))
		a.MustAddVault("usb")
		a.MustProtect(ignoring("node_modules", meshtest.HourlyTo("usb")))
		save(a, "code", modules)
		remove(a, "code", modules)
		save(a, "code", nil)
		wantNoAlarm(a)

		meshtest.PairNodes(a, b)
		a.Grant(b)
		a.MustProtect(meshtest.HourlyTo(b.Name))
		save(a, "code", modules)
		b.Crash()
		remove(a, "code", modules)
		time.Sleep(time.Minute)
		trySync(a)
		wantAlarms(a, 1)
	})
}

func ignoring(pattern string, policy control.SetPolicy) control.SetPolicy {
	policy.Set.Ignore = &pattern
	return policy
}

// The simulated pools match files by path, so only the vault could take this for a rename.
func TestLoss_InARecycleBinAlarmsAVault(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		a := f.Nodes[0]
		a.NewShare("scans", letters("inbox", 0, 30, "first"))
		a.MustAddVault("usb")
		a.MustProtect(meshtest.HourlyTo("usb"))
		a.WantSynced()
		remove(a, "scans", letters("inbox", 0, 30, "first"))
		save(a, "scans", letters(".recycle/inbox", 0, 30, "first"))
		if alarms := massChangeOn(a).Alarms; alarms[0].Replica == "" {
			t.Errorf("the alarms are %+v, want that of the vault", alarms)
		}
	})
}
