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
)

// btrfs-convert stores symlink targets with a trailing NUL.
func TestSend_ConvertedSymlink(t *testing.T) {
	image, tree := newImage(t), t.TempDir()
	must(t, os.Symlink("some/target", filepath.Join(tree, "link")))
	run(t, "mkfs.ext4", "-q", "-F", "-b", "4096", "-d", tree, image)
	run(t, "btrfs-convert", image)
	p := openPool(t, mount(t, image, ""))
	must(t, btrfs.CreateSnapshot(openDir(t, p.Path()), "a", openDir(t, p.Path()), false))
	share, err := p.Share(t.Context(), "a")
	must(t, err)
	stream, _ := send(t, p, btrfs.SendRequest{Snapshot: snapshot(t, p, share, "task").UUID})
	if !bytes.Contains(stream, []byte("some/target\x00")) {
		t.Error("the symlink target has no trailing NUL")
	}
	r := sendstream.NewReader(bytes.NewReader(stream), sendstream.Limits{})
	var c sendstream.Command
	for c.Type != sendstream.CmdSymlink {
		must(t, r.Next(&c))
	}
	if string(c.Target) != "some/target" {
		t.Errorf("the symlink leads to %q", c.Target)
	}
}

func TestSend_ReportsPathTooLong(t *testing.T) {
	p := newPool(t, "")
	share := newShare(t, p, "a")
	first := snapshot(t, p, share, "task")
	at, err := os.OpenRoot(filepath.Join(p.Path(), "a"))
	must(t, err)
	for range 17 {
		must(t, at.Mkdir("deep"+strings.Repeat("x", 250), 0o755))
		next, err := at.OpenRoot("deep" + strings.Repeat("x", 250))
		must(t, errors.Join(err, at.Close()))
		at = next
	}
	must(t, at.Close())
	second := snapshot(t, p, share, "task")
	for _, parent := range []btrfs.UUID{{}, first.UUID} {
		_, err := btrfstest.Send(t.Context(), p, io.Discard, btrfs.SendRequest{Snapshot: second.UUID, Parent: parent})
		wantError(t, err, unix.ENAMETOOLONG)
		if err == nil || !strings.Contains(err.Error(), `after "deepxxx`) {
			t.Errorf("%v does not name the path", err)
		}
	}
}
