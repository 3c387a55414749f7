package btrfs

import (
	"strings"
	"testing"

	"github.com/moby/sys/mountinfo"
)

func TestTriggersOf(t *testing.T) {
	const table = "40 1 0:35 / /mnt/usb rw - autofs systemd-1 rw,direct\n41 40 8:17 / /mnt/usb rw - ext4 /dev/sdb1 rw\n"
	for path, want := range map[string]int{"/mnt/usb": 1, "/mnt/usb/vault": 1, "/mnt/usb2": 0} {
		if got, err := mountinfo.GetMountsFromReader(strings.NewReader(table), triggersOf(path)); err != nil || len(got) != want {
			t.Errorf("%s has %d automount points (%v), want %d", path, len(got), err, want)
		}
	}
}
