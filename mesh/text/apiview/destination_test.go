package apiview

import (
	"slices"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/pools"
)

func TestDestinations(t *testing.T) {
	open := func(name, path string) pools.View {
		return pools.View{Name: name, Path: path, State: control.PoolOpen}
	}
	places := []pools.View{
		open("system", "/"), open("tank", "/tank"), open("spare", "/mnt/spare"), open("vault/red", "/mnt/red/vault"),
		{Name: "vault/away", Path: "/mnt/usb/vault", State: control.PoolAbsent},
	}
	disks := []btrfs.FileSystem{
		{Path: "/", Type: "btrfs", Device: "/dev/sda2", IsSystem: true},
		{Path: "/boot", Type: "ext4", Device: "/dev/sda1"},
		{Path: "/mnt/spare", Type: "btrfs", Device: "/dev/sdb"},
		{Path: "/mnt/red", Type: "ext4", Device: "/dev/sdc1"},
		{Path: "/mnt/usb", Type: "exfat", Device: "/dev/sdd1"},
		{Path: "/mnt/memory", Type: "tmpfs", Device: "tmpfs"},
		{Path: "/media/cdrom", Type: "iso9660", Device: "/dev/sr0", ReadOnly: true},
	}
	for hasShares, want := range map[bool][]string{true: {"red", "/mnt/spare", "/mnt/usb"}, false: {"red", "/mnt/usb"}} {
		var got []string
		for _, d := range destinations(places, disks, hasShares, func(pool string) bool { return hasShares && pool == "tank" }) {
			got = append(got, d.To)
		}
		if !slices.Equal(got, want) {
			t.Errorf("with shares %v: got %q, want %q", hasShares, got, want)
		}
	}
}
