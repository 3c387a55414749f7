package rockstor

import (
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"

	"btrmesh/internal/machine/mounts"
)

func onDisk(disk int, dir string) mounts.Location { return mounts.Location{Minor: disk, Path: dir} }

// namespaceOn returns the rules for a disk of a Rockstor whose pool main, on disk 3, has the given shares.
func namespaceOn(disk int, inMain ...string) Namespace {
	table := mounts.Table{
		{Path: "/", Type: "btrfs", Shows: onDisk(1, "/@/.snapshots/1/snapshot")},
		{Path: "/mnt2/backup", Type: "btrfs", Shows: onDisk(2, "/")},
		{Path: "/mnt2/own", Type: "btrfs", Shows: onDisk(2, "/own")},
		{Path: "/mnt2/main", Type: "btrfs", Shows: onDisk(3, "/")},
		{Path: "/mnt2/unlisted", Type: "btrfs", Shows: onDisk(3, "/unlisted")},
		{Path: "/mnt2/deleted", Type: "btrfs", Shows: onDisk(3, "/deleted"), Deleted: true},
		{Path: "/mnt2/renamed", Type: "btrfs", Shows: onDisk(3, "/renamed-old")},
		{Path: "/media/usb", Type: "btrfs", Shows: onDisk(4, "/")},
	}
	shares := map[string][]string{"/": {"rockons"}, "/mnt2/backup": {"own"}, "/mnt2/main": inMain, "/media/usb": {"films"}}
	return NamespaceOf(table, onDisk(disk, "/"), func(dir string) []string { return shares[dir] })
}

func TestNamespace_Pick(t *testing.T) {
	for wanted, want := range map[string]string{
		"own": "own", "films": "films", "deleted": "deleted", "renamed": "renamed", "Fotos_März": "Fotos_März",
		"photos": "photos-3", "unlisted": "unlisted-2", "rockons": "rockons-2", "home": "home-2",
		"main": "main-2", "backup": "backup-2", "ROOT": "ROOT-2",
		"Family Photos": "Family-Photos", "photos 2": "photos-2-2", "@": "@root", "@/home": "@home", " ..": "share",
	} {
		isFree := func(string) bool { return true }
		if got := namespaceOn(2, "photos", "photos-2").Pick(wanted, isFree); got != want {
			t.Errorf("%q became %q, want %q", wanted, got, want)
		}
		if got := namespaceOn(4, "photos").Pick(wanted, isFree); got != wanted {
			t.Errorf("%q became %q on a disk that Rockstor does not manage", wanted, got)
		}
	}
}

func TestNamespace_PickGeneratedNames(t *testing.T) {
	pieces := []string{"a", "home", "main", "-2", "@", "@/a", " ", "\t", "\n", "\x1c", "\u0085", "\u00a0", "\u3000", "\xff", "é", ".a"}
	random := rand.New(rand.NewPCG(1, 2))
	generate := func() string {
		var name strings.Builder
		for range 1 + random.IntN(4) {
			name.WriteString(pieces[random.IntN(len(pieces))])
		}
		return name.String()
	}
	for range 200 {
		inMain := []string{generate(), generate(), generate()}
		names := namespaceOn(2, inMain...)
		elsewhere := map[string]bool{"home": true, "main": true, inMain[0]: true, inMain[1]: true, inMain[2]: true}
		created := map[string]bool{}
		for range 50 {
			wanted := generate()
			got := names.Pick(wanted, func(name string) bool { return !created[name] })
			snapshot := ".snapshots/" + got + "/daily"
			fields := strings.Fields(strings.ReplaceAll(snapshot, "\x1c", " "))
			switch read := strings.Replace(fields[len(fields)-1], "@/", "", 1); {
			case read != snapshot || !utf8.ValidString(got):
				t.Fatalf("%q became %q, which Rockstor misreads", wanted, got)
			case elsewhere[got] || created[got]:
				t.Fatalf("%q became %q, which is taken", wanted, got)
			case !filepath.IsLocal(got) || strings.Contains(got, "/"):
				t.Fatalf("%q became %q, which is not at the top of the pool", wanted, got)
			case got != wanted && names.Accepts(wanted) && !created[wanted]:
				t.Fatalf("%q became %q without need", wanted, got)
			}
			created[got] = true
		}
	}
}
