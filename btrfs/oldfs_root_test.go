//go:build root

package btrfs_test

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/sendstream"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/pooltest"
)

// btrfs-convert stores symlink targets with a trailing NUL.
func TestSend_ConvertedSymlink(t *testing.T) {
	image, tree := pooltest.NewImage(t), t.TempDir()
	pooltest.Must(t, os.Symlink("some/target", filepath.Join(tree, "link")))
	pooltest.Run(t, "mkfs.ext4", "-q", "-F", "-b", "4096", "-d", tree, image)
	pooltest.Run(t, "btrfs-convert", image)
	p := pooltest.OpenPool(t, pooltest.Mount(t, image, ""))
	pooltest.Must(t, btrfs.CreateSnapshot(pooltest.OpenDir(t, p.Path()), "a", pooltest.OpenDir(t, p.Path()), false))
	share, err := p.Share(t.Context(), "a")
	pooltest.Must(t, err)
	stream, _ := pooltest.Send(t, p, btrfs.SendRequest{Snapshot: pooltest.Snapshot(t, p, share, "task").UUID})
	if !bytes.Contains(stream, []byte("some/target\x00")) {
		t.Error("the symlink target has no trailing NUL")
	}
	r := sendstream.NewReader(bytes.NewReader(stream), sendstream.Limits{})
	var c sendstream.Command
	for c.Type != sendstream.CmdSymlink {
		pooltest.Must(t, r.Next(&c))
	}
	if string(c.Target) != "some/target" {
		t.Errorf("the symlink leads to %q", c.Target)
	}
}

func TestSend_ReportsPathTooLong(t *testing.T) {
	p := pooltest.NewPool(t, "")
	share := pooltest.NewShare(t, p, "a")
	first := pooltest.Snapshot(t, p, share, "task")
	at, err := os.OpenRoot(filepath.Join(p.Path(), "a"))
	pooltest.Must(t, err)
	for range 17 {
		pooltest.Must(t, at.Mkdir("deep"+strings.Repeat("x", 250), 0o755))
		next, err := at.OpenRoot("deep" + strings.Repeat("x", 250))
		pooltest.Must(t, errors.Join(err, at.Close()))
		at = next
	}
	pooltest.Must(t, at.Close())
	second := pooltest.Snapshot(t, p, share, "task")
	for _, parent := range []btrfs.UUID{{}, first.UUID} {
		_, err := btrfstest.Send(t.Context(), p, io.Discard, btrfs.SendRequest{Snapshot: second.UUID, Parent: parent})
		pooltest.WantError(t, err, unix.ENAMETOOLONG)
		if err == nil || !strings.Contains(err.Error(), `after "deepxxx`) {
			t.Errorf("%v does not name the path", err)
		}
	}
}
