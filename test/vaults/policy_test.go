package vaults

import (
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func TestVault_StandsInForNoPeer(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.MustAddVault("usb")
		a.MustAddVault("second")
		a.MustProtect(meshtest.HourlyTo("usb", "second"))
		a.NewShare("docs", map[string]string{"three": "new"})
		a.Cluster.Advance(10 * time.Minute)
		a.WantTasks("docs-nas-b docs-second docs-usb photos-nas-b photos-raw-nas-b photos-raw-second photos-raw-usb photos-second photos-usb")
		a.WantShare("docs", "safe", 3)
		b.WantShare("docs", "safe", 3)
	})
}

func TestProtect_AddsAPeerBesideAVault(t *testing.T) {
	meshtest.WithVault(t, func(a, b *meshtest.Member, _ meshtest.Vault) {
		meshtest.PairNodes(a, b)
		a.Grant(b)
		a.MustProtect(control.SetPolicy{})
		a.WantTasks("photos-nas-b photos-raw-nas-b photos-raw-usb photos-usb")
	})
}

//test:full
func TestVault_SecondDiskJoinsThePolicy(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, first meshtest.Vault) {
		a.MustAddVault("usb2")
		edit := control.SetPolicy{Name: "usb", To: []string{"usb", "usb2"}}
		edit.Set.AwaySeconds = new(int64(14 * 24 * 3600))
		_, err := a.EditPolicy(a.Ctx(), edit)
		a.Check(err)
		unplug(a.T, first)
		a.Write("photos", map[string]string{"one": "newer"})
		time.Sleep(3 * time.Hour)
		if status, err := a.Status(a.Ctx(), control.StatusRequest{}); err != nil || len(status.Warnings) > 0 {
			a.T.Errorf("with one disk away, the warnings are %+v, %v; want none", status.Warnings, err)
		}
	})
}

func TestSync_WaitsForAVaultThatWasJustPluggedIn(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, first meshtest.Vault) {
		second := a.MustAddVault("usb2")
		edit := control.SetPolicy{Name: "usb", To: []string{"usb", "usb2"}}
		edit.Set.AwaySeconds = new(int64(14 * 24 * 3600))
		_, err := a.EditPolicy(a.Ctx(), edit)
		a.Check(err)
		plugIn := unplug(a.T, first)
		a.Cluster.Advance(10*time.Minute + 7*time.Second) // between two periodic probes
		a.Write("photos", map[string]string{"one": "newer"})
		unplug(a.T, second)
		plugIn()
		isCopied := func(c control.SyncCopy) bool { return c.Task == "photos-usb" && c.Result == control.ResultOK }
		if copies := a.WantSynced().Copies; !slices.ContainsFunc(copies, isCopied) {
			a.T.Errorf("sync reports %+v, want a copy of photos in vault usb", copies)
		}
	})
}

//test:full
func TestVault_HidesNoMissingCopyOnAPeer(t *testing.T) {
	for _, vaults := range [][]string{{"usb"}, {"usb", "usb2"}} {
		t.Run(strings.Join(vaults, ","), func(t *testing.T) {
			meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
				a := f.Nodes[0]
				a.NewShare("photos", map[string]string{"one": "good"})
				for _, name := range vaults {
					a.MustAddVault(name)
				}
				a.MustProtect(meshtest.HourlyTo(vaults...))
				onAPeer := meshtest.HourlyTo()
				onAPeer.Name = "peer"
				onAPeer.Copies = 1
				onAPeer.All = true
				a.MustProtect(onAPeer)
				time.Sleep(time.Minute)
				meshtest.WantProtection("too_few_copies", a)
				a.WantMention("no further appliance is available")
			})
		})
	}
}

//test:full
func TestVault_HidesNoOfflinePeerInEitherOrderOfPolicies(t *testing.T) {
	for _, targets := range [][]string{{"usb", "nas-b"}, {"nas-b", "usb"}} {
		t.Run(strings.Join(targets, ","), func(t *testing.T) {
			meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
				a, b := f.Nodes[0], f.Nodes[1]
				meshtest.PairNodes(a, b)
				a.NewShare("photos", map[string]string{"one": "good"})
				a.MustAddVault("usb")
				for i, name := range []string{"first", "second"} {
					policy := meshtest.HourlyTo(targets[i])
					policy.Name = name
					a.MustProtect(policy)
				}
				time.Sleep(time.Minute)
				meshtest.WantProtection("safe", a)
				b.Crash()
				f.Advance(10 * time.Minute)
				meshtest.WantProtection("too_few_copies", a)
			})
		})
	}
}
