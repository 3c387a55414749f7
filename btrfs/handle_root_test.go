//go:build root

package btrfs_test

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/pooltest"
)

func TestOpenInode_WaitsForAFileThatIsBeingCreated(t *testing.T) {
	const firstInode, files = 257, 5000
	p := btrfstest.NewPool(t, btrfstest.PoolOptions{})
	share := pooltest.NewShare(t, p, "share")
	dir, err := os.Open(share.Path)
	pooltest.Must(t, err)
	defer func() { pooltest.Must(t, dir.Close()) }()
	var created atomic.Uint64
	var client sync.WaitGroup
	defer client.Wait()
	client.Go(func() {
		for ; created.Load() < files; created.Add(1) {
			if err := os.WriteFile(fmt.Sprint(share.Path, "/", created.Load()), nil, 0o600); err != nil {
				t.Error(err)
			}
		}
	})
	for created.Load() < files {
		fd, err := btrfs.OpenInode(dir, share.ID, firstInode+created.Load(), 0, unix.O_RDONLY)
		if !errors.Is(err, unix.ENOENT) {
			pooltest.Must(t, err)
			pooltest.Must(t, unix.Close(fd))
		}
	}
}
