package coverage

import (
	"strings"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/internal/ignore"
	"btrmesh/internal/machine/mounts"
)

func TestCompare(t *testing.T) {
	tank := mounts.Location{Minor: 30, Path: "/"}
	disk := mounts.Location{Major: 8, Path: "/"}
	usb := mounts.Location{Major: 9, Path: "/"}
	uuid := func(name string) (id btrfs.UUID) {
		copy(id[:], name)
		return id
	}
	share := func(name string, s Share) Share {
		s.Share = btrfs.Share{Name: name, UUID: uuid(name)}
		s.At = tank.Join(name)
		return s
	}
	on := func(dir string, shows mounts.Location, fileSystem string) mounts.Mount {
		return mounts.Mount{Path: "/tank/" + dir, On: tank.Join(dir), Shows: shows, Type: fileSystem}
	}
	export := func(name, subvolume string) mounts.Mount {
		return mounts.Mount{Path: "/mnt2/" + name, Shows: tank.Join(subvolume), Folder: "."}
	}
	const replica = ".btrmesh/replicas/nas-b/docs/1/data"
	const renamed = ".btrmesh/replicas/nas-b/docs/1/btrmesh-v1-data-1.."
	for name, c := range map[string]struct {
		mount   mounts.Mount
		deleted bool
		changed bool
		want    string
	}{
		"disk in a share":            {mount: on("photos/old", disk, "ext4"), want: "mount_inside photos"},
		"memory in a share":          {mount: on("photos/tmp", disk, "tmpfs"), want: "mount_inside photos"},
		"disk over a share":          {mount: on("photos", disk, "ext4"), want: "mount_inside photos"},
		"disk in a part":             {mount: on("photos/raw/old", disk, "nfs4"), want: "mount_inside photos/raw"},
		"disk in an excluded part":   {mount: on("photos/cache/old", disk, "ext4")},
		"disk beside a share":        {mount: on("photos2", disk, "ext4")},
		"disk in the root":           {mount: on("@/boot", disk, "ext4")},
		"backup disk":                {mount: on("photos/usb", usb, "ext4")},
		"container":                  {mount: on("photos/merged", disk, "overlay")},
		"copied folder":              {mount: on("photos/best", tank.Join("photos/raw/best"), "btrfs")},
		"excluded share":             {mount: on("photos/c", tank.Join("photos/cache"), "btrfs")},
		"share without a task":       {mount: on("photos/d", tank.Join("data"), "btrfs"), want: "mount_inside photos"},
		"folder of the pool":         {mount: on("photos/s", tank.Join("scans"), "btrfs"), want: "mount_inside photos"},
		"visible snapshot":           {mount: on("photos/.mon", tank.Join(".snapshots/photos/mon"), "btrfs")},
		"live share":                 {mount: export("photos", "photos")},
		"replaced share":             {mount: export("photos", "photos-old"), want: "replaced_mounted photos"},
		"replaced and moved away":    {mount: export("photos", "attic/photos"), want: "replaced_mounted photos"},
		"replaced and changed":       {mount: export("photos", "photos-old"), changed: true, want: "replaced_mounted photos"},
		"under its new name":         {mount: export("photos-old", "photos-old")},
		"changed under its new name": {mount: export("photos-old", "photos-old"), changed: true, want: "replaced_changed photos"},
		"replaced and deleted":       {mount: export("photos", "photos-old"), deleted: true, want: "deleted_mounted photos"},
		"deleted namesake":           {mount: export("pictures", "photos"), deleted: true, want: "deleted_mounted photos"},
		"deleted stranger":           {mount: export("music", "music"), deleted: true},
		"replica for a share":        {mount: export("data", replica), want: "replica_mounted data"},
		"renamed by an upgrade":      {mount: export("data", renamed), want: "replica_mounted data"},
		"renamed and on display":     {mount: export("photos", renamed)},
		"replica on display":         {mount: export("photos", replica)},
	} {
		m := NewMachine()
		m.Shares = []Share{
			share("@", Share{IsCopied: true}),
			share("data", Share{}),
			share("photos", Share{IsCopied: true, Former: []btrfs.UUID{uuid("photos-old"), uuid("attic/photos")}}),
			share("photos/cache", Share{IsLeftOut: true}),
			share("photos/raw", Share{IsCopied: true}),
			share("photos-old", Share{}),
		}
		m.Mounts = mounts.Table{{Path: "/", Shows: tank.Join("@")}, c.mount, c.mount}
		m.BackupDisks = []string{"/tank/photos/usb"}
		if c.changed {
			m.Changed[uuid("photos-old")] = 1
		}
		if subvolume, isOfPool := tank.Rel(c.mount.Shows); isOfPool {
			m.Subvolumes[c.mount.Path] = Subvolume{UUID: uuid(subvolume), Deleted: c.deleted}
		}
		var got []string
		for _, f := range Compare(m) {
			got = append(got, string(f.Kind), f.Share.Name)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: found %q, want %q", name, got, c.want)
		}
	}
}

func TestCompare_MountOfIgnoredFolder(t *testing.T) {
	tank := mounts.Location{Minor: 30, Path: "/"}
	for name, c := range map[string]struct {
		tasks []ignore.Patterns
		want  string
	}{
		"folder around it":    {[]ignore.Patterns{"/downloads"}, "/downloads"},
		"all of its entries":  {[]ignore.Patterns{"/downloads/scans/*"}, "/downloads/scans/*"},
		"by every task":       {[]ignore.Patterns{"downloads", "/downloads"}, "/downloads"},
		"by one task of two":  {[]ignore.Patterns{"", "/downloads"}, ""},
		"some of its files":   {[]ignore.Patterns{"*.iso"}, ""},
		"the mount point too": {[]ignore.Patterns{"scans"}, ""},
	} {
		var filters []Filter
		for _, patterns := range c.tasks {
			filters = append(filters, Filter{Patterns: patterns})
		}
		found := Compare(Machine{
			Shares: []Share{{At: tank.Join("p"), IsCopied: true, Filters: filters}, {At: tank.Join("q"), IsCopied: true, Filters: filters}},
			Mounts: mounts.Table{{Path: "/tank/p/scans", On: tank.Join("p/scans"), Shows: tank.Join("q/downloads/scans")}},
		})
		if warns := len(found) > 0; warns != (c.want != "") || (warns && found[0].Ignored.Pattern != c.want) {
			t.Errorf("%s: found %+v, want the pattern %q", name, found, c.want)
		}
	}
}

func TestCompare_OnRockstor(t *testing.T) {
	root := mounts.Location{Minor: 29, Path: "/@/.snapshots/1/snapshot"}
	tank := mounts.Location{Minor: 30, Path: "/"}
	other := mounts.Location{Minor: 31, Path: "/"}
	const at = "/mnt2/photos"
	for name, c := range map[string]struct {
		mount mounts.Mount
		want  string
	}{
		"live share":              {mounts.Mount{Path: at, Shows: tank.Join("photos")}, ""},
		"path with the same end":  {mounts.Mount{Path: at, Shows: tank.Join("docs/photos")}, "other_mounted"},
		"renamed in another pool": {mounts.Mount{Path: at, Shows: other.Join("pictures")}, "other_mounted"},
		"deleted in another pool": {mounts.Mount{Path: at, Shows: other.Join("photos"), Deleted: true}, "deleted_mounted"},
		"pool of that name":       {mounts.Mount{Path: at, Shows: other}, ""},
		"folder of the system": {
			mounts.Mount{Path: "/mnt2/tank/photos/scans", On: tank.Join("photos/scans"), Shows: root.Join("scans")}, "mount_inside not_mounted",
		},
	} {
		c.mount.Type = "btrfs"
		m := Machine{
			Rockstor: true, Shares: []Share{{Name: "photos", At: tank.Join("photos"), IsCopied: true}},
			Mounts: mounts.Table{{Path: "/", Shows: root, Type: "btrfs"}, {Path: "/mnt2/tank", Shows: tank, Type: "btrfs"}, c.mount},
		}
		var got []string
		for _, f := range append(Compare(m), m.Unmounted()...) {
			got = append(got, string(f.Kind))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: found %q, want %q", name, got, c.want)
		}
	}
}
