//go:build root

package filetree

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/image"
)

const (
	batchFiles    = 20
	batchFileSize = 20_000 // too large for an inline extent
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func whileMounted(t *testing.T, file string, use func(dir string)) {
	t.Helper()
	mounted, err := image.Mount(file, t.TempDir(), "commit=300")
	check(t, err)
	defer func() { check(t, mounted.Close()) }()
	use(mounted.Path())
}

// fillBatch adds the missing files to dir. It calls step after each staged file, before the files get their names, and between
// that and the last flush.
func fillBatch(t *testing.T, dir string, step func()) {
	t.Helper()
	root, err := OpenDir(dir, ".")
	check(t, err)
	defer release(root)
	base, err := OpenDestination(root, ".")
	check(t, err)
	defer base.Close()
	b := NewBatch(base, func(string) bool { return false })
	defer func() { check(t, b.Close()) }()
	b.Record = func([]Created) { step() }
	w, err := b.NewWriter(".", func(string) bool { return false })
	check(t, err)
	check(t, w.Entry(entry(unix.S_IFDIR, ".")))
	var last Entry
	for i := range batchFiles {
		last = entry(unix.S_IFREG, fmt.Sprint("file", i), func(e *Entry) { e.Size = batchFileSize })
		check(t, w.Entry(last))
		check(t, w.Data(Chunk{Bytes: bytes.Repeat([]byte{byte(i + 1)}, batchFileSize)}))
		if i == batchFiles/2 {
			step()
		}
	}
	check(t, w.Finish())
	b.Link("link", last.Path, last.Metadata)
	var flagger Flagger
	_, err = b.Commit(&flagger)
	check(t, err)
}

// countWholeFiles fails if a file has its name, but not its data.
func countWholeFiles(t *testing.T, dir string) (count int) {
	t.Helper()
	for i := range batchFiles {
		content, err := os.ReadFile(filepath.Join(dir, fmt.Sprint("file", i)))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil || !bytes.Equal(content, bytes.Repeat([]byte{byte(i + 1)}, batchFileSize)) {
			t.Errorf("file%d has %d bytes and differs: %v", i, len(content), err)
		}
		count++
	}
	return count
}

// The kernel can commit metadata at any time while the data is still in memory. That is the worst case for a power failure.
//
//test:full
func TestBatch_PowerFailureLeavesNoPartialFile(t *testing.T) {
	live := filepath.Join(t.TempDir(), "live")
	check(t, image.Create(live, 256<<20, "live"))
	var cuts []string
	cutPower := func() {
		cuts = append(cuts, fmt.Sprint(live, len(cuts)))
		check(t, exec.CommandContext(t.Context(), "cp", "--sparse=always", live, cuts[len(cuts)-1]).Run())
	}
	whileMounted(t, live, func(dir string) {
		pool, err := btrfs.OpenPool(dir)
		check(t, err)
		defer func() { check(t, pool.Close()) }()
		fillBatch(t, dir, func() {
			check(t, pool.Sync())
			cutPower()
		})
		cutPower()
	})
	want := []int{0, 0, batchFiles, batchFiles}
	if len(cuts) != len(want) {
		t.Fatalf("the power failed %d times", len(cuts))
	}
	for i, cut := range cuts {
		whileMounted(t, cut, func(dir string) {
			if got := countWholeFiles(t, dir); got != want[i] {
				t.Errorf("failure %d has left %d files, want %d", i, got, want[i])
			}
			if i < len(cuts)-1 {
				fillBatch(t, dir, func() {})
			}
			names, err := os.ReadDir(dir)
			check(t, err)
			if got := countWholeFiles(t, dir); got != batchFiles || len(names) != batchFiles+1 {
				t.Errorf("after failure %d, there are %d files among %v", i, got, names)
			}
		})
	}
}
