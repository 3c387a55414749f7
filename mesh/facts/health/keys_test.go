package health

import (
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
)

func TestTrackKeys_ForgetsACopyOnlyOnEvidence(t *testing.T) {
	holder, keys, other := certs.ID{2}, btrfs.UUID{1}, btrfs.UUID{2}
	left := time.Unix(1e9, 0)
	before, after := left.Add(-time.Hour), left.Add(time.Hour)
	usb := []inventory.Pool{{Name: "usb", Complete: true}}
	for _, c := range []struct {
		name      string
		pools     []inventory.Pool
		copy      inventory.Copy
		isExposed bool
	}{
		{"an earlier snapshot", usb, inventory.Copy{Share: keys, OldestAt: before}, true},
		{"only later snapshots", usb, inventory.Copy{Share: keys, OldestAt: after}, false},
		{"a holder that reports no times", usb, inventory.Copy{Share: keys}, true},
		{"a damaged snapshot", usb, inventory.Copy{Share: keys, OldestAt: after, DamagedShares: []btrfs.UUID{keys}}, true},
		{"a replaced subvolume", usb, inventory.Copy{Share: other, OldestAt: before, EarlierShares: []btrfs.UUID{keys}}, true},
		{"another share", usb, inventory.Copy{Share: other, OldestAt: before}, false},
		{"an unreadable pool", []inventory.Pool{{Name: "usb"}}, inventory.Copy{}, true},
		{"an unplugged disk", nil, inventory.Copy{}, true},
	} {
		c.copy.ID.Holder = holder
		c.copy.PoolName = "usb"
		inv := inventory.Of(inventory.Member{ID: holder, At: after, Pools: c.pools, Copies: []inventory.Copy{c.copy}})
		stored := state.KeyPlace{Subvolume: keys, LeftAt: left, CopiedTo: []state.PolicyTarget{{Appliance: holder, Pool: "usb"}}}
		if got := TrackKeys([]state.KeyPlace{stored}, inv, nil, after)[0].CopiedTo; (len(got) == 1) != c.isExposed {
			t.Errorf("%s: the keys are in %v", c.name, got)
		}
	}
}
