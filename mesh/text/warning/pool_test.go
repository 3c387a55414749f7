package warning

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"btrmesh/btrfs"
	"btrmesh/internal/hint"
)

func TestHealthConditions(t *testing.T) {
	const tib = 1 << 40
	roomy := btrfs.Space{Total: 4 * tib, Free: tib, Data: tib}
	replaced := btrfs.Space{
		Total: 4 * tib, Free: tib, Profile: "raid1", MetadataProfile: "raid1c3",
		Weak: []btrfs.Weak{{Kind: btrfs.SystemKind, Profile: "single", Rest: "raid1c3"}},
	}
	for name, c := range map[string]struct {
		health btrfs.Health
		unused bool
		want   string // level, text and hints; "": no warning
	}{
		"all is well": {btrfs.Health{
			Space: roomy, Devices: []btrfs.Device{{ID: 1, Path: "/dev/sda"}},
			Options: []string{"rw", "noatime"},
		}, false, ""},
		"read-only, and not in use": {btrfs.Health{ReadOnly: true}, true, ""},
		"read-only": {
			btrfs.Health{ReadOnly: true, Options: []string{"ro"}},
			false,
			"degraded: pool tank is mounted read-only: nothing can be received into it or sent from it. | sudo mount -o remount,rw /mnt/tank",
		},
		"read-only after an error": {
			btrfs.Health{ReadOnly: true, Aborted: true},
			true,
			"critical: the kernel made pool tank read-only after an error; nothing can be written to it until it is mounted again. | sudo dmesg | grep BTRFS | sudo umount /mnt/tank && sudo mount /mnt/tank",
		},
		"rescue": {
			btrfs.Health{ReadOnly: true, Options: []string{"ro", "rescue=nologreplay:ignorebadroots"}},
			false,
			"degraded: pool tank is mounted with rescue options: it is read-only, and corruption is not detected. | sudo umount /mnt/tank && sudo mount /mnt/tank",
		},
		"missing disk": {
			btrfs.Health{
				Total: 4 * tib, Free: tib, Profile: "raid1", MetadataProfile: "raid1",
				Weak: []btrfs.Weak{{Kind: "data", Profile: "single", Rest: "raid1"}}, Devices: []btrfs.Device{{ID: 1}, {ID: 2, Missing: true}},
			},
			false,
			"critical: disk 2 of pool tank is missing: if another one fails, data is lost. | when it is connected again: sudo umount /mnt/tank && sudo mount /mnt/tank && sudo btrfs scrub start /mnt/tank | if it has failed: sudo btrfs replace start -B 2 /dev/NEW-DISK /mnt/tank && sudo btrfs balance start -dconvert=raid1,soft -mconvert=raid1,soft /mnt/tank",
		},
		"errors": {
			btrfs.Health{Space: roomy, Devices: []btrfs.Device{{ID: 1, Path: "/dev/sda"}, {ID: 2, Path: "/dev/sdb", Write: 2, Corruption: 1}}},
			false,
			"degraded: disk 2 of pool tank (/dev/sdb) counted errors: write 2, corruption 1. | sudo btrfs scrub start /mnt/tank | once it is repaired: sudo btrfs device stats -z /mnt/tank",
		},
		"written while a disk was missing": {
			btrfs.Health{
				Total: 4 * tib, Free: tib, Profile: "raid1", MetadataProfile: "raid1",
				Weak: []btrfs.Weak{{Kind: "metadata", Profile: "single", Rest: "raid1"}},
			},
			false,
			"degraded: part of the metadata of pool tank is stored as single, which has less redundancy than the rest, raid1. | sudo btrfs balance start -dconvert=raid1,soft -mconvert=raid1,soft /mnt/tank",
		},
		"system chunk after a replacement": {
			btrfs.Health{Space: replaced},
			false,
			"degraded: the system chunk of pool tank, without which it cannot be mounted, is stored as single instead of raid1c3. | sudo btrfs balance start -dconvert=raid1,soft -mconvert=raid1c3,soft /mnt/tank",
		},
		"system chunk during a conversion": {btrfs.Health{Space: replaced, BalanceRunning: true}, false, ""},
		"empty chunks after a replacement": {
			btrfs.Health{
				Total: 4 * tib, Free: tib, Profile: "raid1", MetadataProfile: "raid1",
				Leftovers: []btrfs.Weak{{Kind: "data", Profile: "single", Rest: "raid1"}},
			},
			false,
			"note: pool tank has empty single chunks beside its raid1 ones; nothing is at risk. | sudo btrfs balance start -dconvert=raid1,soft -mconvert=raid1,soft /mnt/tank",
		},
		"paused balance": {
			btrfs.Health{Space: roomy, BalancePaused: true},
			false,
			"degraded: a balance of pool tank is paused. | sudo btrfs balance resume /mnt/tank",
		},
		"nobarrier": {
			btrfs.Health{Space: roomy, Options: []string{"rw", "nobarrier"}},
			false,
			"degraded: pool tank is mounted with nobarrier: a power cut can destroy it. | sudo mount -o remount,barrier /mnt/tank",
		},
		"no room for metadata": {
			btrfs.Health{Total: 4 * tib, Data: tib},
			false,
			"critical: pool tank is out of metadata space, although 1.0 TiB are free for data. | delete some files or snapshots, wait for a minute, then: sudo btrfs balance start -dusage=60 /mnt/tank | if that finds no space, add any disk until it is done, and remove it again: sudo btrfs device add DEVICE /mnt/tank",
		},
		"nearly full": {
			btrfs.Health{Total: 4 * tib, Free: tib / 128},
			false,
			"degraded: pool tank has 8.0 GiB free; nothing is received into its last 10.0 GiB. | sudo btrfs filesystem usage /mnt/tank",
		},
	} {
		t.Run(name, func(t *testing.T) {
			var got []string
			for _, w := range healthConditions("tank", "/mnt/tank", hint.Text("sudo mount /mnt/tank"), !c.unused, c.health) {
				got = append(got, w.Level+": "+strings.Join(append([]string{w.Text.String()}, w.Hints.Strings()...), " | "))
			}
			if diff := cmp.Diff(c.want, strings.Join(got, "\n")); diff != "" {
				t.Error(diff)
			}
		})
	}
}
