//go:build root

package btrfs_test

import (
	"bytes"
	"errors"
	"io"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/pooltest"
)

func TestSend_NamesUnreadableFile(t *testing.T) {
	p := btrfstest.NewPool(t, btrfstest.PoolOptions{})
	share := pooltest.NewShare(t, p, "share")
	write := func(version string) {
		for _, name := range []string{"before", "damaged", "after"} {
			pooltest.Must(t, os.WriteFile(share.Path+"/"+name, bytes.Repeat([]byte(version+name), 5000), 0o600))
		}
	}
	write("old")
	parent := pooltest.Snapshot(t, p, share, "task")
	write("new")
	snap := pooltest.Snapshot(t, p, share, "task")
	btrfstest.Corrupt(t, p, []byte("newdamaged"))

	for name, base := range map[string]btrfs.UUID{"full": {}, "incremental": parent.UUID} {
		_, err := btrfstest.Send(t.Context(), p, io.Discard, btrfs.SendRequest{Snapshot: snap.UUID, Parent: base})
		pooltest.WantError(t, err, unix.EIO)
		want := btrfs.UnreadableError{Snapshot: snap.UUID, Path: "damaged"}
		if got, ok := errors.AsType[*btrfs.UnreadableError](err); !ok || *got != want {
			t.Errorf("%s: error is %v, want %v", name, err, &want)
		}
	}
}
