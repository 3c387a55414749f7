package vaults

import (
	"slices"
	"testing"
	"time"

	"btrmesh/files/fileapi"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func TestPin_InAVaultOutlastsItsSource(t *testing.T) {
	meshtest.WithVault(t, func(a, spare *meshtest.Member, v meshtest.Vault) {
		a.Write("photos", map[string]string{"one": "signed"})
		created, err := a.CreateSnapshot(a.Ctx(), control.CreateSnapshot{Share: "photos", Pin: true})
		a.Check(err)
		a.WantSynced()
		time.Sleep(time.Minute)
		a.Write("photos", map[string]string{"one": "later"})
		a.WantSynced()
		time.Sleep(time.Minute)
		a.Halt()

		recoverFrom(spare, v)
		spare.Write("photos", map[string]string{"one": "recovered"})
		spare.WantSynced()
		all, err := spare.Snapshots(spare.Ctx(), control.ListSnapshots{Share: "photos"})
		spare.Check(err)
		isLasting := func(p control.Pin) bool { return p.Kind == control.PinSource && p.Until.IsZero() }
		isPinned := func(s control.Snapshot) bool {
			return s.Name == created.Snapshots[0] && slices.ContainsFunc(s.Copies[0].Pins, isLasting)
		}
		if !slices.ContainsFunc(all, isPinned) {
			t.Errorf("after the recovery, the snapshots are %+v", all)
		}
		if got, err := spare.RestoredFile(fileapi.RestoreFile{Path: "photos/one", At: created.Snapshots[0]}); got != "signed" {
			t.Errorf("the pinned file has %q: %v", got, err)
		}
	})
}
