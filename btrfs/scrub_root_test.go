//go:build root

package btrfs_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/pooltest"
)

func TestScrub_ReadsSharedDataOnceAndBlamesOnlyItsHolders(t *testing.T) {
	const size = 4 << 20
	p := btrfstest.NewPool(t, btrfstest.PoolOptions{})
	share := pooltest.NewShare(t, p, "photos")
	write := func(name, text string, bytesLong int, offset int64) {
		file, err := os.OpenFile(filepath.Join(share.Path, name), os.O_WRONLY|os.O_CREATE, 0o600)
		pooltest.Must(t, err)
		_, err = file.WriteAt(bytes.Repeat([]byte(text), bytesLong/len(text)), offset)
		pooltest.Must(t, errors.Join(err, file.Close()))
	}
	var snapshots []btrfs.UUID // newest first
	snapshot := func() {
		write("counter", fmt.Sprint(len(snapshots)), 1, 0) // inline
		snapshots = slices.Insert(snapshots, 0, pooltest.Snapshot(t, p, share, "task").UUID)
	}
	write("image", "the first block.", 4096, 0)
	write("image", "the rest of it. ", size-4096, 4096)
	snapshot()
	snapshot()
	write("image", "overwritten now.", 4096, 0)
	snapshot()
	btrfstest.Corrupt(t, p, []byte("the first block."))

	var read int64
	damaged, err := p.Scrub(t.Context(), btrfs.ScrubRequest{
		Subvolumes: append(slices.Clone(snapshots), btrfs.UUID{1}), Progress: func(bytes int64) { read += bytes },
	})
	pooltest.Must(t, err)
	if read != size {
		t.Errorf("read %d bytes, want %d", read, size)
	}
	for i, want := range [][]string{nil, {"image"}, {"image"}} {
		if got := damaged[snapshots[i]]; !slices.Equal(got.Paths, want) || got.More {
			t.Errorf("snapshot %d has the damage %+v, want %q", i, got, want)
		}
	}
}
