//go:build root

package btrfs_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"btrmesh/test/support/pooltest"
)

func TestChanged_ListsNewAndModifiedFiles(t *testing.T) {
	p := pooltest.NewPool(t, "")
	share := pooltest.NewShare(t, p, "photos")
	dir := filepath.Join(p.Path(), "photos")
	pooltest.Must(t, os.MkdirAll(dir+"/2025/summer", 0o755))
	for i := range 3000 {
		pooltest.Must(t, os.WriteFile(fmt.Sprintf("%s/2025/summer/%d", dir, i), []byte("picture"), 0o644))
	}
	snap := pooltest.Snapshot(t, p, share, "task")
	if files, count, err := p.Changed(t.Context(), share, snap, 10); len(files)+count != 0 || err != nil {
		t.Errorf("right after a snapshot: %d files, %+v, %v", count, files, err)
	}
	at := func(name string) string { return filepath.Join(dir, "2025/summer", name) }
	_, readErr := os.ReadFile(at("7"))
	pooltest.Must(t, errors.Join(
		readErr, // changes only the access time
		os.WriteFile(at("10"), []byte("written"), 0o644),
		os.Chmod(at("20"), 0o600),
		os.Rename(at("30"), at("renamed")),
		os.Link(at("40"), at("linked")),
		unix.Setxattr(at("50"), "user.x", []byte("y"), 0),
		os.Remove(at("60")),
		os.Mkdir(dir+"/2026", 0o755),
		os.WriteFile(dir+"/2026/new", []byte("new one"), 0o644),
		os.Symlink("new", dir+"/2026/link"),
		os.Rename(dir+"/2025", dir+"/old"),
	))
	files, count, err := p.Changed(t.Context(), share, snap, 100)
	pooltest.Must(t, err)
	var got []string
	for _, f := range files {
		name := f.Path
		if f.New {
			name = "+" + name
		}
		got = append(got, name)
		if f.Path == "2026/new" && (f.Size != 7 || f.Modified.IsZero()) {
			t.Errorf("the new file is %+v", f)
		}
	}
	slices.Sort(got)
	want := []string{
		"+2026/link", "+2026/new", "old/summer/10", "old/summer/20", "old/summer/40", "old/summer/50", "old/summer/renamed",
	}
	if !slices.Equal(got, want) || count != len(want) {
		t.Errorf("%d files changed: %q, want %q", count, got, want)
	}
	if files, count, err = p.Changed(t.Context(), share, snap, 2); len(files) != 2 || count != len(want) || err != nil {
		t.Errorf("with limit 2: count %d, files %+v, %v", count, files, err)
	}
}
