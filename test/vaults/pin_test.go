package vaults

import (
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestCreateSnapshot_HintsPinItInEachVault(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, _ meshtest.Vault) {
		create := func(content string) control.SnapshotChange {
			a.Write("photos", map[string]string{"one": content})
			created, err := a.CreateSnapshot(a.Ctx(), control.CreateSnapshot{Share: "photos", Pin: true})
			a.Check(err)
			a.WantSynced()
			return created
		}
		first := create("draft")
		a.MustAddVault("second")
		_, err := a.EditPolicy(a.Ctx(), control.SetPolicy{Name: "usb", To: []string{"usb", "second"}})
		a.Check(err)
		a.WantSynced()
		time.Sleep(time.Minute)
		wantHintsPin(a, first, "usb")
		wantHintsPin(a, create("signed"), "usb", "second")
	})
}

// wantHintsPin follows the hints of a new snapshot of photos, and expects a pinned copy in each of the vaults.
func wantHintsPin(m *meshtest.Member, created control.SnapshotChange, vaults ...string) {
	m.T.Helper()
	for _, hint := range created.Hints.Strings() {
		address, name, _ := strings.Cut(strings.TrimPrefix(hint, "sudo btrmesh snapshot pin "), " ")
		if _, err := m.PinSnapshot(m.Ctx(), control.PinSnapshot{Share: address, Snapshot: name}); err != nil {
			m.T.Errorf("%s: %v", hint, err)
		}
	}
	for _, vault := range vaults {
		all, err := m.Snapshots(m.Ctx(), control.ListSnapshots{Share: "photos@nas-a:vault/" + vault})
		m.Check(err)
		isPinned := func(s control.Snapshot) bool { return s.Name == created.Snapshots[0] && len(s.Copies[0].Pins) > 0 }
		if !slices.ContainsFunc(all, isPinned) {
			m.T.Errorf("after the hints %q, vault %s has %+v", created.Hints, vault, all)
		}
	}
}
