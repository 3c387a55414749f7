//go:build root

package receive_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/test/support/btrfstest"
)

// fullForms returns all formats of a full stream.
func fullForms() []format { return []format{formatV1, formatPlain, formatV2} }

// compareFull receives snap in full in every format and compares each copy with the source.
func (s *site) compareFull(t *testing.T, snap btrfs.Snapshot) {
	t.Helper()
	for _, f := range fullForms() {
		wantSame(t, s.at(snap), s.byOurs(t, s.send(t, f, snap, btrfs.Snapshot{})))
	}
}

// byOurs applies a stream, syncs, and returns the path of the new subvolume.
func (s *site) byOurs(t *testing.T, stream []byte) string {
	t.Helper()
	s.run++
	dir := filepath.Join(s.pool.Path(), fmt.Sprint("received-", s.run))
	must(t, os.Mkdir(dir, 0o700))
	path, err := apply(t, dir, "applied", stream, 0, nil)
	must(t, err)
	must(t, s.pool.SyncFS())
	return path
}

//test:long
func TestApply_EdgeCaseTrees(t *testing.T) {
	for _, with := range []string{"", "zstd", "zlib", "lzo"} {
		t.Run("compression "+with, func(t *testing.T) {
			t.Parallel()
			source := btrfstest.PoolOptions{Size: 4 << 30}
			if with != "" {
				source.Mount = compressed(with).Mount
			}
			s := newSite(t, source, btrfstest.PoolOptions{Size: 8 << 30})
			buildHardTrees(t, s.dir())
			s.compareFull(t, s.snapshot(t))
		})
	}
}

// Entries created in the root inherit its attributes.
func TestApply_RootWithInheritableAttributes(t *testing.T) {
	s := newSite(t, btrfstest.PoolOptions{}, btrfstest.PoolOptions{})
	must(t, btrfstest.Mutate(s.dir(), 7, 100))
	must(t, btrfstest.MutateRoot(s.dir(), 7))
	must(t, btrfstest.Mutate(s.dir(), 8, 100))
	s.compareFull(t, s.snapshot(t))
}
