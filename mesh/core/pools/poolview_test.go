package pools

import (
	"io/fs"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"btrmesh/btrfs"
)

// disk returns a file system UUID with the given first byte, such as "aa".
func disk(name string) btrfs.UUID {
	id, err := btrfs.ParseUUID(name + "000000-0000-0000-0000-000000000000")
	if err != nil {
		panic(err)
	}
	return id
}

// mounted parses a line such as "aa tank /mnt2/tank top ours": disk, label ("-" for none), mount
// point and flags.
func mounted(line string) btrfs.Mount {
	f := strings.Fields(line)
	m := btrfs.Mount{UUID: disk(f[0]), Label: strings.Trim(f[1], "-"), Path: f[2], ID: 1}
	for _, is := range f[3:] {
		switch is {
		case "top":
			m.Top = true
		case "ours":
			m.Used, m.Owner = true, "peer:us"
		case "theirs":
			m.Used, m.Owner = true, "peer:them"
		case "read-only":
			m.ReadOnly = true
		case "duplicate":
			m.Duplicate = true
		case "gone":
			m.Gone = true
		}
	}
	return m
}

func empty(path string, why error) btrfs.Mount { return btrfs.Mount{Path: path, Err: why} }

// decided formats each result of Decide as "tank open /mnt2/tank", followed by any problem and
// hints.
func decided(f Facts) string {
	f.Me, f.stateDir = "peer:us", "/var/lib/btrmesh"
	var lines []string
	for _, v := range Decide(f) {
		lines = append(lines, strings.Join(strings.Fields(v.Name+" "+string(v.State)+" "+v.Path), " "))
		for _, more := range append([]string{v.Problem}, v.Hints.Strings()...) {
			if more != "" {
				lines = append(lines, "  "+more)
			}
		}
	}
	return strings.ReplaceAll(strings.Join(lines, "\n"), "000000-0000-0000-0000-000000000000", "…")
}

func meaning(pairs ...string) (meant []Meant) {
	for _, p := range pairs {
		name, id, _ := strings.Cut(p, "=")
		meant = append(meant, Meant{name, disk(id)})
	}
	return meant
}

// One pool is configured: tank=/mnt2/tank.
func TestDecide_ConfiguredPool(t *testing.T) {
	tank := []Place{{"tank", "/mnt2/tank"}}
	for name, c := range map[string]struct {
		there btrfs.Mount
		meant []Meant
		fstab string
		want  string
	}{
		"never used":                    {there: mounted("aa x /mnt2/tank top"), want: "tank open /mnt2/tank"},
		"never used, and a share of it": {there: mounted("aa x /mnt2/tank"), want: "tank open /mnt2/tank"},
		"in use":                        {there: mounted("aa x /mnt2/tank top ours"), meant: meaning("tank=aa"), want: "tank open /mnt2/tank"},
		"in use by an earlier name":     {there: mounted("aa x /mnt2/tank top ours"), meant: meaning("old=aa"), want: "tank open /mnt2/tank"},
		"read-only": {there: mounted("aa x /mnt2/tank top ours read-only"), want: `tank read-only /mnt2/tank
  pool tank is read-only: it can neither receive nor take snapshots
  sudo mount -o remount,rw /mnt2/tank
  if that fails because of an earlier error: sudo umount /mnt2/tank && sudo mount UUID=aa… /mnt2/tank`},
		"nothing is mounted": {there: empty("/mnt2/tank", &btrfs.UnmountedError{On: "/", Type: "ext4"}), want: `tank absent /mnt2/tank
  pool tank is not mounted: /mnt2/tank is a directory of the file system at /
  sudo mount DEVICE /mnt2/tank`},
		"nothing is mounted, on btrfs": {there: empty("/mnt2/tank", &btrfs.UnmountedError{On: "/mnt2", Type: "btrfs"}), meant: meaning("tank=aa"), want: `tank absent /mnt2/tank
  pool tank is not mounted: /mnt2/tank is a directory of the file system at /mnt2
  sudo mount UUID=aa… /mnt2/tank
  if that fails because a disk is missing: sudo mount -o degraded UUID=aa… /mnt2/tank
  to use the file system at /mnt2, give that path for pool tank in the configuration`},
		"the system knows how to mount it": {there: empty("/mnt2/tank", fs.ErrNotExist), fstab: "/mnt2/tank", want: `tank absent /mnt2/tank
  pool tank is not mounted: there is no directory /mnt2/tank
  sudo mkdir -p /mnt2/tank && sudo mount /mnt2/tank`},
		"ext4 is there": {there: empty("/mnt2/tank", &btrfs.ForeignError{Type: "ext4"}), meant: meaning("tank=aa"), want: `tank absent /mnt2/tank
  pool tank is not mounted: ext4 is mounted at /mnt2/tank, not btrfs
  sudo umount /mnt2/tank && sudo mount UUID=aa… /mnt2/tank`},
		"another disk is there": {there: mounted("bb x /mnt2/tank top"), meant: meaning("tank=aa"), want: `tank absent /mnt2/tank
  pool tank is not mounted: another file system is at /mnt2/tank (expected aa…, found bb…)
  sudo umount /mnt2/tank && sudo mount UUID=aa… /mnt2/tank`},
		"a share of it is there": {there: mounted("aa x /mnt2/tank"), meant: meaning("tank=aa"), want: `tank absent /mnt2/tank
  pool tank is not mounted: a different subvolume is mounted at /mnt2/tank, or .btrmesh was deleted there
  mount the original subvolume, such as the top level: sudo umount /mnt2/tank && sudo mount -o subvolid=5 UUID=aa… /mnt2/tank
  to use the current mount as the pool: sudo btrmesh pool adopt tank`},
		"another appliance used it last": {there: mounted("aa x /mnt2/tank top theirs"), want: `tank failed /mnt2/tank
  pool tank cannot be used: it was last used by another appliance, so nothing is written to it
  if the disk that holds /var/lib/btrmesh is not mounted: sudo mount -a && sudo systemctl restart btrmesh
  if this is a new appliance, or the pool came from another one: sudo btrmesh pool adopt tank
  if it is the backup disk of a lost appliance: sudo btrmesh recover --from /mnt2/tank
  to only read it: sudo btrmesh replica list --from-disk /mnt2/tank`},
		"it cannot be read": {there: empty("/mnt2/tank", syscall.EIO), want: `tank failed /mnt2/tank
  pool tank cannot be used: input/output error
  sudo dmesg | grep BTRFS`},
		"others may read replicas": {there: btrfs.Mount{Path: "/mnt2/tank", UUID: disk("aa"), Used: true, Err: os.ErrPermission}, want: `tank failed /mnt2/tank
  pool tank cannot be used: permission denied
  sudo chown root /mnt2/tank/.btrmesh && sudo chmod 700 /mnt2/tank/.btrmesh`},
	} {
		got := decided(Facts{Want: tank, Mounts: []btrfs.Mount{c.there}, meant: c.meant, Fstab: []string{c.fstab}})
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
	twice := Facts{Want: []Place{{"tank", "/a"}, {"usb", "/b"}}, Mounts: []btrfs.Mount{mounted("aa x /a top"), mounted("aa x /b top")}}
	if got := decided(twice); !strings.HasPrefix(got, "tank open /a\nusb failed /b\n  pool usb cannot be used: it is the same file system as pool tank\n") {
		t.Errorf("one disk of two names:\n%s", got)
	}
}

// Without configured pools, every labelled mount is a pool.
func TestDecide_Discovery(t *testing.T) {
	const share = `left out /mnt2/photos
  /mnt2/photos is not a pool because only part of the btrfs tank is mounted there, such as a share
  mount the top level of the btrfs too: sudo mount -o subvolid=5 UUID=aa… DIRECTORY`
	for name, c := range map[string]struct {
		mounts []string
		meant  []Meant
		before []View
		want   string
	}{
		"one of each label": {mounts: []string{"aa data /a top", "cc usb /usb top"}, want: "data open /a\nusb open /usb"},
		"several mounts of one": {mounts: []string{
			"aa tank /mnt2/photos", "aa tank /mnt2/tank top",
			"aa tank /mnt2/tank/again top",
		}, want: "tank open /mnt2/tank"},
		"original before its clone": {mounts: []string{"aa tank /a top ours duplicate", "aa tank /b top ours"}, want: "tank open /b"},
		"unlabelled desktop":        {mounts: []string{"aa - /", "aa - /home"}, want: "system open /"},
		"that in use counts":        {mounts: []string{"aa tank /top top", "aa tank /volume1 ours"}, want: "tank open /volume1"},
		"unless its device is gone": {mounts: []string{"aa tank /old top ours gone", "aa tank /new top"}, want: "tank open /new"},
		"the machine's own":         {mounts: []string{"aa nas /", "aa nas /home"}, want: "nas open /"},
		"only a share, seen first":  {mounts: []string{"aa tank /mnt2/photos"}, want: share},
		"only a share, of one in use": {mounts: []string{"aa tank /mnt2/photos"}, meant: meaning("tank=aa"), want: `tank absent /mnt2/photos
  pool tank is not mounted: a different subvolume is mounted at /mnt2/photos, or .btrmesh was deleted there
  mount the original subvolume, such as the top level: sudo mount -o subvolid=5 UUID=aa… DIRECTORY
  to use the current mount as the pool: sudo btrmesh pool adopt tank`},
		"no label": {mounts: []string{"aa - /x top"}, want: `left out /x
  the btrfs at /x is not a pool because it has no label
  give the btrfs a label: sudo btrfs filesystem label /x NAME`},
		"two of one label": {
			mounts: []string{"aa data /a top", "bb data /b top"},
			want:   "data-aa000000 open /a\ndata-bb000000 open /b",
		},
		"one of them is in use": {
			mounts: []string{"aa data /a top", "bb data /b top ours"}, meant: meaning("data=bb"),
			want: "data open /b\ndata-aa000000 open /a",
		},
		"in use by its long name": {
			mounts: []string{"aa data /a top ours"}, meant: meaning("data-aa000000=aa"),
			want: "data-aa000000 open /a",
		},
		"two in use by one name": {
			mounts: []string{"aa data /a top ours", "bb data /b top ours"},
			meant:  meaning("data=aa", "data=bb"), want: "data-aa000000 open /a\ndata-bb000000 open /b",
		},
		"a new label changes no name": {mounts: []string{"aa films /a top ours"}, meant: meaning("data=aa"), want: "data open /a"},
		"the one in use is not mounted": {mounts: []string{"aa data /a top"}, meant: meaning("data=bb"), want: `data absent
  pool data is not mounted: its file system, bb…, was not found
  sudo mount UUID=bb… DIRECTORY
  if that fails because a disk is missing: sudo mount -o degraded UUID=bb… DIRECTORY
data-aa000000 open /a`},
		"it was unmounted": {meant: meaning("data=bb"), before: []View{{Place: Place{"data", "/b"}, UUID: disk("bb")}}, want: `data absent /b
  pool data is not mounted: its file system, bb…, was not found
  sudo mount UUID=bb… /b
  if that fails because a disk is missing: sudo mount -o degraded UUID=bb… /b`},
	} {
		f := Facts{meant: c.meant, before: c.before}
		for _, line := range c.mounts {
			f.Mounts = append(f.Mounts, mounted(line))
		}
		for range 2 {
			if diff := cmp.Diff(c.want, decided(f)); diff != "" {
				t.Errorf("%s: %s", name, diff)
			}
			slices.Reverse(f.Mounts) // another order of mounting
		}
	}
}

// A backup disk is mounted with subvol=.
func TestDecide_SubvolumeOfTarget(t *testing.T) {
	const refused = `usb absent /usb
  pool usb cannot be used: only a subvolume of its disk is mounted at /usb, not the top level
  sudo umount /usb && sudo mount -o subvolid=5 UUID=aa… /usb
  for later mounts, give it subvolid=5 instead of subvol= in /etc/fstab
  to start new copies in that subvolume instead: sudo btrmesh pool adopt usb`
	configured := []Place{{"usb", "/usb"}}
	for name, c := range map[string]struct {
		places []Place
		mount  string
		copies btrfs.UUID
		want   string
	}{
		"found":                     {mount: "aa usb /usb", copies: disk("aa"), want: refused},
		"found, and never written":  {mount: "aa usb /usb", want: refused},
		"found, and adopted":        {mount: "aa usb /usb ours", copies: disk("aa"), want: "usb open /usb"},
		"a new disk with its label": {mount: "bb usb /usb top", copies: disk("aa"), want: "usb-2 open /usb"},
		"configured":                {places: configured, mount: "aa usb /usb", copies: disk("aa"), want: refused},
		"configured, never written": {places: configured, mount: "aa usb /usb", want: "usb open /usb"},
	} {
		f := Facts{Want: c.places, Mounts: []btrfs.Mount{mounted(c.mount)}, targets: []Target{{"usb", c.copies}}, Fstab: []string{"/usb"}}
		if diff := cmp.Diff(c.want, decided(f)); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func TestDecide_BackupDiskKeepsItsNameBesideANamesake(t *testing.T) {
	views := Decide(Facts{
		Mounts: []btrfs.Mount{
			{Path: "/mnt/a", UUID: btrfs.UUID{1}, Label: "usb", Top: true},
			{Path: "/mnt/b", UUID: btrfs.UUID{2}, Label: "usb", Top: true},
		},
		targets: []Target{{"usb", btrfs.UUID{2}}},
	})
	if len(views) != 2 || views[0].Place != (Place{"usb", "/mnt/b"}) || views[1].Name != "usb-2" {
		t.Errorf("the pools are %+v", views)
	}
}
