package btrfs

import (
	"slices"
	"strings"
	"testing"

	"github.com/moby/sys/mountinfo"
)

func TestFileSystemsIn(t *testing.T) {
	table, err := mountinfo.GetMountsFromReader(strings.NewReader(`1 0 0:30 /@ / rw - btrfs /dev/sda2 rw
2 1 0:30 /@/home /mnt2/home rw - btrfs /dev/sda2 rw
3 1 0:35 / /mnt/idle rw - autofs systemd-1 rw
4 1 0:36 / /mnt/usb rw - autofs systemd-1 rw
5 4 8:17 / /mnt/usb ro,relatime - ext4 /dev/sdb1 ro
`), nil)
	if err != nil {
		t.Fatal(err)
	}
	want := []FileSystem{
		{Path: "/", Type: "btrfs", Device: "/dev/sda2", IsSystem: true},
		{Path: "/mnt2/home", Type: "btrfs", Device: "/dev/sda2", IsSystem: true},
		{Path: "/mnt/usb", Type: "ext4", Device: "/dev/sdb1", ReadOnly: true},
	}
	if got := fileSystemsIn(table); !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
