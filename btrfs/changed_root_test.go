//go:build root

package btrfs_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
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

// A snapshot flushes the share before it is committed. It has the times of the writes in between, but not their data.
func TestChanged_ListsFilesWrittenDuringTheSnapshot(t *testing.T) {
	p := pooltest.NewPool(t, "")
	for round := range 12 { // not every snapshot meets a write
		checkWritesDuringSnapshot(t, p, pooltest.NewShare(t, p, fmt.Sprint("share-", round)))
	}
}

func checkWritesDuringSnapshot(t *testing.T, p *btrfs.Pool, share btrfs.Share) {
	t.Helper()
	const count = 200
	dir := filepath.Join(p.Path(), share.Name)
	later := bytes.Repeat([]byte("b"), 5000)
	write := func(name string, data []byte) error { // without truncating, so that the size stays
		file, err := os.OpenFile(filepath.Join(dir, name), os.O_WRONLY|os.O_CREATE, 0o644)
		if err != nil {
			return err
		}
		_, err = file.Write(data)
		return errors.Join(err, file.Close())
	}
	for i := range count {
		pooltest.Must(t, write(fmt.Sprint("old-", i), bytes.Repeat([]byte("a"), len(later))))
	}
	_, err := p.Generation(t.Context(), share) // flushes it
	pooltest.Must(t, err)

	var written []string
	var client sync.WaitGroup
	var isTaken atomic.Bool
	client.Go(func() {
		for i := 0; i < count && !isTaken.Load(); i++ {
			for _, name := range []string{fmt.Sprint("old-", i), fmt.Sprint("new-", i)} {
				if err := write(name, later); err != nil {
					t.Error(err)
					return
				}
				written = append(written, name)
			}
			time.Sleep(100 * time.Microsecond)
		}
	})
	defer client.Wait()
	snap := pooltest.Snapshot(t, p, share, "task")
	isTaken.Store(true)
	client.Wait()

	files, _, err := p.Changed(t.Context(), share, snap, len(written))
	pooltest.Must(t, err)
	for _, name := range written {
		saved, _ := os.ReadFile(filepath.Join(p.Path(), snap.Path(), name)) // the snapshot may lack the file
		isListed := slices.ContainsFunc(files, func(f btrfs.ChangedFile) bool { return f.Path == name })
		if !isListed && !bytes.Equal(saved, later) {
			t.Errorf("%s is not listed, although the snapshot lacks its data", name)
		}
	}
}
