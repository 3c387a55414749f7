package digest_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/digest"
	"btrmesh/test/support/btrfstest"
)

func open(tb testing.TB, at string, stubs uint64) *digest.Tree {
	tb.Helper()
	dir, err := os.Open(at)
	must(tb, err)
	tb.Cleanup(func() { must(tb, dir.Close()) })
	return digest.New(dir, stubs)
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

// all collects the results of tree.Directories.
func all(tb testing.TB, tree *digest.Tree, from string) []digest.Directory {
	tb.Helper()
	var all []digest.Directory
	for d, err := range tree.Directories(tb.Context(), from) {
		must(tb, err)
		all = append(all, d)
	}
	return all
}

// makeWideTree creates count small subtrees, spread over 100 directories.
func makeWideTree(t *testing.T, dir string, count int) {
	t.Helper()
	for i := range count {
		must(t, os.MkdirAll(fmt.Sprintf("%s/d%d/-%d/x", dir, i%100, i), 0o755))
	}
}

//test:full
func TestDirectories_OrderAndResume(t *testing.T) {
	dir := t.TempDir()
	makeWideTree(t, dir, 1000)
	tree := open(t, dir, 0)
	whole := all(t, tree, ".")
	if len(whole) != 1+100+2000 || !slices.IsSortedFunc(whole, func(a, b digest.Directory) int {
		return digest.Order(a.Path, b.Path)
	}) {
		t.Fatalf("%d directories, or not in order", len(whole))
	}
	for _, from := range []string{".", "d0", "d42/-142", "d42/-142/x", "d42/-9999/gone", "d42/zzz", "d42.", "zzz"} {
		want := slices.DeleteFunc(slices.Clone(whole), func(d digest.Directory) bool {
			return digest.Order(d.Path, from) < 0
		})
		if got := all(t, tree, from); !slices.Equal(got, want) {
			t.Errorf("from %s: %d directories, want %d", from, len(got), len(want))
		}
	}
	if _, err := tree.Entries(t.Context(), "d42/gone", "", 10); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("missing directory: got %v, want fs.ErrNotExist", err)
	}
}

func TestEntries_StaysBeneathRoot(t *testing.T) {
	dir := t.TempDir()
	must(t, os.Symlink(btrfstest.Canary(t), dir+"/link"))
	if _, err := open(t, dir, 0).Entries(t.Context(), "link", "", 10); !errors.Is(err, unix.ELOOP) {
		t.Errorf("got %v, want ELOOP", err)
	}
	if _, err := open(t, dir, 0).Entries(t.Context(), "..", "", 10); !errors.Is(err, unix.EXDEV) {
		t.Errorf("got %v, want EXDEV", err)
	}
}

func TestTree_LimitAndCancellation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		must(t, btrfstest.Fill(dir, 10, 4<<20, 4<<20, 1))
		tree := open(t, dir, 0)
		const limit = 4 << 20 // reading the whole tree would take 10 s
		tree.SetLimit(limit)
		ctx, stop := context.WithTimeout(t.Context(), time.Hour)
		defer stop()
		began := time.Now()
		time.AfterFunc(2*time.Second, stop)
		for _, err := range tree.Directories(ctx, ".") {
			if err != nil && !errors.Is(err, context.Canceled) {
				t.Error(err)
			}
		}
		took := time.Since(began)
		if took != 2*time.Second {
			t.Errorf("walk stopped after %v, want 2s", took)
		}
		if read := tree.Read(); float64(read) > limit*(took.Seconds()+2) {
			t.Errorf("%d bytes were read in %v at 4 MiB/s", read, took)
		}
		tree.SetLimit(0)
		began = time.Now()
		all(t, tree, ".")
		if took := time.Since(began); took != 0 {
			t.Errorf("without a limit it took %v", took)
		}
	})
}
