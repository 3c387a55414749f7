//go:build root

package receive_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/sendstream"
	"btrmesh/test/support/btrfstest"
)

// remount changes the options of the target's pool.
func (s *site) remount(t *testing.T, options string) {
	t.Helper()
	must(t, unix.Mount("", s.pool.Path(), "", unix.MS_REMOUNT, options))
}

// reflink makes a file at the share that shares the extents of another one.
func (s *site) reflink(t *testing.T, from, to string) {
	t.Helper()
	source, err := os.Open(filepath.Join(s.dir(), from))
	must(t, err)
	defer func() { must(t, source.Close()) }()
	copied, err := os.Create(filepath.Join(s.dir(), to))
	must(t, err)
	defer func() { must(t, copied.Close()) }()
	must(t, unix.IoctlFileClone(int(copied.Fd()), int(source.Fd())))
}

func TestClone_FallsBackToCopy(t *testing.T) {
	s := newSite(t, btrfstest.PoolOptions{}, btrfstest.PoolOptions{Mount: "nodatasum"})
	content := bytes.Repeat([]byte("0123456789"), 50_001)
	must(t, os.WriteFile(filepath.Join(s.dir(), "film"), content, 0o644))
	first := s.snapshot(t)
	s.receive(t, formatV1, first, btrfs.Snapshot{})

	s.remount(t, "datasum") // files with and without checksums share no extents
	s.reflink(t, "film", "copy")
	second := s.snapshot(t)
	wantSame(t, s.at(second), s.data(t, s.receive(t, formatV1, second, first)))
}

func TestReceive_UnsupportedACLHint(t *testing.T) {
	s := newSite(t, btrfstest.PoolOptions{}, btrfstest.PoolOptions{Mount: "noacl"})
	must(t, os.Mkdir(filepath.Join(s.dir(), "dir"), 0o755))
	must(t, unix.Setxattr(filepath.Join(s.dir(), "dir"), "system.posix_acl_default", someACL, 0))
	snap := s.snapshot(t)
	stream := s.send(t, formatV1, snap, btrfs.Snapshot{})
	_, err := s.target.Receive(t.Context(), s.spec(snap, btrfs.Snapshot{}), bytes.NewReader(stream))
	hint := "mount -o remount,acl " + s.pool.Path()
	if err == nil || !strings.Contains(err.Error(), `"dir"`) || !strings.Contains(err.Error(), hint) {
		t.Fatalf("error %v, want one with the path and %q", err, hint)
	}
	s.remount(t, "acl")
	wantSame(t, s.at(snap), s.data(t, s.receiveStream(t, s.spec(snap, btrfs.Snapshot{}), stream)))
}

// Otherwise a short command could fill the pool regardless of the space limit.
func TestClone_CopyCountsTowardLimit(t *testing.T) {
	pool := btrfstest.NewPool(t, btrfstest.PoolOptions{})
	e := sendstream.NewEncoder(1)
	for _, c := range []command{
		{Type: sendstream.CmdSubvol, Path: []byte("x"), UUID: claimed, CTransID: 5},
		mkfile("hole"),
		{Type: sendstream.CmdTruncate, Path: []byte("hole"), Length: 1 << 40},
		mkfile("file"),
		{
			Type: sendstream.CmdClone, Path: []byte("file"), CloneUUID: claimed, CloneCTransID: 5,
			ClonePath: []byte("hole"), CloneLen: 1<<40 - 1,
		},
		{Type: sendstream.CmdEnd},
	} {
		must(t, e.Append(&c))
	}
	dir, err := os.Open(pool.Path())
	must(t, err)
	defer func() { must(t, dir.Close()) }()
	for name, c := range map[string]struct {
		limits sendstream.Limits
		want   error
	}{
		"limited":   {sendstream.Limits{MaxSpace: 1 << 20}, sendstream.ErrTooMuch},
		"unlimited": {sendstream.Limits{}, sendstream.ErrInvalid}, // rejected before it fills the disk
	} {
		_, err = receive.Apply(t.Context(), dir, sendstream.NewReader(bytes.NewReader(e.Bytes()), c.limits),
			receive.Options{Name: name})
		if !errors.Is(err, c.want) {
			t.Errorf("%s: error %v, want %v", name, err, c.want)
		}
	}
}
