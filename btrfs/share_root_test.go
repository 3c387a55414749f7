//go:build root

package btrfs_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"btrmesh/btrfs"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/pooltest"
)

func TestShares_ListsWritableSubvolumes(t *testing.T) {
	p := pooltest.NewPool(t, "")
	photos := pooltest.NewShare(t, p, "photos")
	pooltest.NewShare(t, p, "photos/2025")
	pooltest.NewShare(t, p, "photos/deep/in/2024")
	pooltest.NewShare(t, p, "photos/2025/raw")
	pooltest.NewShare(t, p, "home/ann")
	pooltest.NewShare(t, p, "photos-old")
	pooltest.Must(t, btrfs.CreateSnapshot(pooltest.OpenDir(t, p.Path()), "frozen", pooltest.OpenDir(t, filepath.Join(p.Path(), "photos")), true))
	pooltest.Snapshot(t, p, photos, "task")
	shares, err := p.Shares(t.Context())
	pooltest.Must(t, err)
	nested := make(map[string][]string)
	var names []string
	for _, s := range shares {
		names = append(names, s.Name)
		nested[s.Name] = s.Nested
		if s.Referenced != -1 || s.ReadOnly || s.UUID.IsZero() || s.Generation == 0 {
			t.Errorf("share is %+v", s)
		}
	}
	want := []string{"home/ann", "photos", "photos-old", "photos/2025", "photos/2025/raw", "photos/deep/in/2024"}
	if diff := cmp.Diff(want, names); diff != "" {
		t.Errorf("shares (-want +got):\n%s", diff)
	}
	want = []string{"2025", "2025/raw", "deep/in/2024"}
	if diff := cmp.Diff(want, nested["photos"]); diff != "" {
		t.Errorf("nested in photos (-want +got):\n%s", diff)
	}
}

func TestShare_MatchesListing(t *testing.T) {
	p := pooltest.NewPool(t, "")
	pooltest.NewShare(t, p, "a")
	pooltest.NewShare(t, p, "a/dir/b")
	pooltest.NewShare(t, p, "a/dir/b/c")
	pooltest.Run(t, "btrfs", "quota", "enable", p.Path())
	pooltest.Run(t, "btrfs", "quota", "rescan", "-w", p.Path())
	list, err := p.Shares(t.Context())
	pooltest.Must(t, err)
	for _, want := range list {
		got, err := p.Share(t.Context(), want.Name)
		pooltest.Must(t, err)
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("share (-in list +alone):\n%s", diff)
		}
	}
	if len(list) != 3 {
		t.Errorf("shares are %+v", list)
	}
}

func TestShare_ReferencedBytes(t *testing.T) {
	p := pooltest.NewPool(t, "")
	pooltest.NewShare(t, p, "a")
	pooltest.Run(t, "btrfs", "quota", "enable", p.Path())
	pooltest.Must(t, os.WriteFile(filepath.Join(p.Path(), "a/file"), make([]byte, 5<<20), 0o600))
	pooltest.Must(t, p.SyncFS())
	pooltest.Run(t, "btrfs", "quota", "rescan", "-w", p.Path())
	s, err := p.Share(t.Context(), "a")
	pooltest.Must(t, err)
	if s.Referenced < 5<<20 || s.Referenced > 6<<20 {
		t.Errorf("5 MiB count as %d bytes", s.Referenced)
	}
}

// The pool is a mounted subvolume, and a sibling subvolume is mounted elsewhere.
func TestShares_MountedElsewhere(t *testing.T) {
	top := pooltest.NewPool(t, "")
	pooltest.NewShare(t, top, "@")
	pooltest.NewShare(t, top, "@/var/machines")
	home := pooltest.NewShare(t, top, "@home")
	pooltest.NewShare(t, top, "@home/ann")
	pooltest.NewShare(t, top, "hidden")
	at := pooltest.Bind(t, filepath.Join(top.Path(), "@home"))

	p := pooltest.OpenPool(t, pooltest.Bind(t, filepath.Join(top.Path(), "@")))
	shares, err := p.Shares(t.Context())
	pooltest.Must(t, err)
	var names []string
	for _, s := range shares {
		names = append(names, s.Name)
	}
	if diff := cmp.Diff([]string{"@home", "var/machines"}, names); diff != "" {
		t.Fatalf("shares (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff([]string{"ann"}, shares[0].Nested); diff != "" {
		t.Errorf("nested in @home (-want +got):\n%s", diff)
	}
	for _, name := range []string{"@home", at, filepath.Join(top.Path(), "@home")} {
		got, err := p.Share(t.Context(), name)
		pooltest.Must(t, err)
		got.Mounted = true // only Shares sets it
		if diff := cmp.Diff(shares[0], got); diff != "" {
			t.Errorf("%s (-in list +alone):\n%s", name, diff)
		}
	}
	if got, err := top.Share(t.Context(), at); err != nil || got.Name != "@home" || got.UUID != home.UUID {
		t.Errorf("share in the top-level pool is %+v (%v)", got, err)
	}
	if _, err := p.Share(t.Context(), "hidden"); err != nil {
		t.Errorf("unmounted share: %v", err)
	}
	pooltest.Snapshot(t, p, shares[0], "task")
	for name, want := range map[string]error{
		p.Path(): fs.ErrInvalid, t.TempDir(): fs.ErrNotExist, "none": fs.ErrNotExist, "@": fs.ErrInvalid,
	} {
		_, err := p.Share(t.Context(), name)
		pooltest.WantError(t, err, want)
	}
}

func TestShare_NameConflict(t *testing.T) {
	top := pooltest.NewPool(t, "")
	pooltest.NewShare(t, top, "data")
	inside, outside := pooltest.NewShare(t, top, "data/photos"), pooltest.NewShare(t, top, "photos")
	at := pooltest.Bind(t, filepath.Join(top.Path(), "photos"))
	p := pooltest.OpenPool(t, pooltest.Bind(t, filepath.Join(top.Path(), "data")))
	if got, err := p.Share(t.Context(), "photos"); err != nil || got.UUID != inside.UUID || got.Elsewhere {
		t.Errorf("%+v (%v)", got, err)
	}
	_, err := p.Share(t.Context(), at)
	pooltest.WantError(t, err, fs.ErrInvalid)
	if all, err := p.Shares(t.Context()); err != nil || len(all) != 1 {
		t.Errorf("shares are %+v (%v)", all, err)
	}
	pooltest.Must(t, os.Remove(filepath.Join(p.Path(), "photos")))
	if got, err := p.Share(t.Context(), at); err != nil || got.UUID != outside.UUID || !got.Elsewhere {
		t.Errorf("without the conflict, share is %+v (%v)", got, err)
	}
}

func TestShares_FollowsRename(t *testing.T) {
	p := pooltest.NewPool(t, "")
	pooltest.NewShare(t, p, "old/a")
	pooltest.Must(t, os.Rename(filepath.Join(p.Path(), "old"), filepath.Join(p.Path(), "new")))
	shares, err := p.Shares(t.Context())
	pooltest.Must(t, err)
	if len(shares) != 1 || shares[0].Name != "new/a" {
		t.Errorf("shares are %+v", shares)
	}
}

func TestShares_OmitsDeleted(t *testing.T) {
	p := pooltest.NewPool(t, "")
	s := pooltest.NewShare(t, p, "a")
	pooltest.Must(t, btrfs.DeleteByID(pooltest.OpenDir(t, p.Path()), s.ID))
	shares, err := p.Shares(t.Context())
	if err != nil || len(shares) != 0 {
		t.Errorf("shares are %+v (%v)", shares, err)
	}
}

func TestShare_RejectsNonShares(t *testing.T) {
	p := pooltest.NewPool(t, "")
	pooltest.NewShare(t, p, "real")
	pooltest.Snapshot(t, p, pooltest.NewShare(t, p, "other"), "task")
	pooltest.Must(t, os.Mkdir(filepath.Join(p.Path(), "plain"), 0o755))
	outside := btrfstest.Canary(t)
	pooltest.Must(t, os.Symlink("real", filepath.Join(p.Path(), "link")))
	for name, want := range map[string]error{
		"plain":     btrfs.ErrNotSubvolume,
		"none":      fs.ErrNotExist,
		"link":      nil,
		"":          fs.ErrInvalid,
		".":         fs.ErrInvalid,
		outside:     fs.ErrNotExist,
		"..":        fs.ErrInvalid,
		"../real":   fs.ErrInvalid,
		"a/../real": fs.ErrInvalid,
		"real/":     fs.ErrInvalid,
		".btrmesh":  fs.ErrInvalid,
		".btrmesh/send/task/" + pooltest.Taken.Format("20060102T150405Z"): fs.ErrInvalid,
	} {
		_, err := p.Share(t.Context(), name)
		if err == nil {
			t.Errorf("%q was accepted as a share", name)
		} else if want != nil {
			pooltest.WantError(t, err, want)
		}
	}
}

func TestShare_ReadOnly(t *testing.T) {
	p := pooltest.NewPool(t, "")
	pooltest.NewShare(t, p, "a")
	pooltest.Must(t, btrfs.SetReadOnly(pooltest.OpenDir(t, filepath.Join(p.Path(), "a")), true))
	s, err := p.Share(t.Context(), "a")
	if err != nil || !s.ReadOnly {
		t.Errorf("share is %+v (%v)", s, err)
	}
}

func TestWarnings_NestedSubvolumeAndSwapFile(t *testing.T) {
	p := pooltest.NewPool(t, "")
	s := pooltest.NewShare(t, p, "a")
	warnings, err := p.Warnings(t.Context(), s)
	if err != nil || len(warnings) != 0 {
		t.Errorf("an empty share gives %q (%v)", warnings, err)
	}
	pooltest.NewShare(t, p, "a/inner")
	swap := newSwap(t, filepath.Join(p.Path(), "a/swap"))
	warnings, err = p.Warnings(t.Context(), s)
	pooltest.Must(t, err)
	for _, want := range []string{"nested subvolumes are not replicated", ": inner", swap} {
		if !slices.ContainsFunc(warnings, func(w string) bool { return strings.Contains(w, want) }) {
			t.Errorf("no warning has %q: %q", want, warnings)
		}
	}
}

// newSwap makes a swap file and uses it until the test ends.
func newSwap(t *testing.T, path string) string {
	t.Helper()
	pooltest.Must(t, os.WriteFile(path, nil, 0o600))
	pooltest.Run(t, "chattr", "+C", path)
	pooltest.Must(t, os.WriteFile(path, make([]byte, 1<<20), 0o600))
	pooltest.Run(t, "mkswap", path)
	pooltest.Run(t, "swapon", path)
	t.Cleanup(func() { pooltest.Run(t, "swapoff", path) })
	return path
}
