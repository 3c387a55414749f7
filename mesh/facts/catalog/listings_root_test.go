//go:build root

package catalog

import (
	"os"
	"path/filepath"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/image"
	"btrmesh/btrfs/snapshot/model"
)

func TestPlanReplicaRetention_NoticesNewPartsAfterAChange(t *testing.T) {
	f := newFixture(t)
	file := filepath.Join(t.TempDir(), "image")
	f.check(image.Create(file, 256<<20, "pool"))
	dir := t.TempDir()
	mount, err := image.Mount(file, dir, "")
	f.check(err)
	t.Cleanup(func() { f.check(mount.Close()) })
	disk, err := btrfs.OpenPool(dir) // it supplies only the versions
	f.check(err)
	t.Cleanup(func() { f.check(disk.Close()) })
	f.countListings(disk.Version)
	root, err := os.Open(dir)
	f.check(err)
	t.Cleanup(func() { f.check(root.Close()) })

	raw := f.withNested("photos/raw")
	first := raw.send("1")
	raw.send("2")
	raw.wantReplicaRulings("x, -")

	f.send("1", model.Part{Path: "raw", Snapshot: first.Snapshot})
	f.check(btrfs.CreateSubvolume(root, "change"))
	f.check(btrfs.SyncFS(root))
	raw.wantReplicaRulings(string(IsPart) + ", -")
}
