package mounts

import (
	"slices"
	"strings"
	"testing"

	"github.com/moby/sys/mountinfo"
)

func TestTable_ListsVisibleMounts(t *testing.T) {
	entries, err := mountinfo.GetMountsFromReader(strings.NewReader(`1 1 8:1 / / rw - ext4 /dev/sda1 rw
2 1 0:30 /my\040photos /srv rw - btrfs /dev/sdb rw,subvolid=256,subvol=/my\040photos
3 2 0:40 / /srv/old rw - autofs systemd-1 rw
4 3 8:33 / /srv/old ro,noatime master:7 - ext4 /dev/sdc1 ro
5 2 8:49 / /srv/a/hidden rw - ext4 /dev/sdd1 rw
6 5 8:65 / /srv/a/hidden/too rw - ext4 /dev/sde1 rw
7 2 0:30 /docs/2026 /srv/a rw - btrfs /dev/sdb rw,subvolid=257,subvol=/docs
8 1 0:30 /music//deleted /music rw - btrfs /dev/sdb rw,subvolid=258
9 1 0:30 /music/jazz /jazz rw - btrfs /dev/sdb rw,subvolid=258
`), nil)
	if err != nil {
		t.Fatal(err)
	}
	root := Location{8, 1, "/"}
	pool := Location{0, 30, "/"}
	want := Table{
		{Path: "/", Shows: root, Type: "ext4", Source: "/dev/sda1"},
		{Path: "/srv", On: root.Join("srv"), Shows: pool.Join("my photos"), Type: "btrfs", Source: "/dev/sdb", Subvolume: 256, Folder: "."},
		{
			Path: "/srv/old", On: pool.Join("my photos/old"), Shows: Location{8, 33, "/"}, Type: "ext4", Source: "/dev/sdc1",
			ReadOnly: true, Automatic: true, Receives: true,
		},
		{
			Path: "/srv/a", On: pool.Join("my photos/a"), Shows: pool.Join("docs/2026"), Type: "btrfs", Source: "/dev/sdb",
			Subvolume: 257, Folder: "2026",
		},
		{
			Path: "/music", On: root.Join("music"), Shows: pool.Join("music"), Deleted: true, Type: "btrfs", Source: "/dev/sdb",
			Subvolume: 258, Folder: ".",
		},
		{Path: "/jazz", On: root.Join("jazz"), Shows: pool.Join("music/jazz"), Type: "btrfs", Source: "/dev/sdb", Subvolume: 258},
	}
	table := TableOf(entries)
	if !slices.Equal(table, want) {
		t.Errorf("the table is\n%+v, want\n%+v", table, want)
	}
	for name, want := range map[string]Location{
		"/srv": pool.Join("my photos"), "/srv2": root.Join("srv2"), "/srv/a/hidden": pool.Join("docs/2026/hidden"),
	} {
		if got := table.Locate(name); got != want {
			t.Errorf("Locate(%q) = %v, want %v", name, got, want)
		}
	}
}
