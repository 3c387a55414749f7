package view

import (
	"slices"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/mesh/control"
	"btrmesh/mesh/pools"
)

func TestDestinations(t *testing.T) {
	open := func(name, path string) pools.View {
		return pools.View{Place: pools.Place{Name: name, Path: path}, State: control.PoolOpen}
	}
	places := []pools.View{
		open("system", "/"), open("tank", "/tank"), open("spare", "/mnt/spare"), open("vault/red", "/mnt/red/vault"),
		{Place: pools.Place{Name: "vault/away", Path: "/mnt/usb/vault"}, State: control.PoolAbsent},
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
	var got []string
	for _, d := range destinations(places, disks, func(pool string) bool { return pool == "tank" }) {
		got = append(got, d.To)
	}
	if want := []string{"red", "/mnt/spare", "/mnt/usb"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
