//go:build root

package btrfs_test

import (
	"bytes"
	"compress/zlib"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/test/support/pooltest"
)

func TestCreateSnapshot_RecordsParent(t *testing.T) {
	p := pooltest.NewPool(t, "")
	share := pooltest.NewShare(t, p, "a")
	top, src := pooltest.OpenDir(t, p.Path()), pooltest.OpenDir(t, filepath.Join(p.Path(), "a"))
	pooltest.Must(t, btrfs.CreateSnapshot(top, "ro", src, true))
	pooltest.Must(t, btrfs.CreateSnapshot(top, "rw", src, false))
	ro, rw := info(t, p, "ro"), info(t, p, "rw")
	if ro.ParentUUID != share.UUID || !ro.ReadOnly || ro.ParentID != 5 || ro.OTransID == 0 || ro.OTime.IsZero() {
		t.Errorf("read-only snapshot is %+v", ro)
	}
	if rw.ParentUUID != share.UUID || rw.ReadOnly || rw.UUID == ro.UUID {
		t.Errorf("writable snapshot is %+v", rw)
	}
}

func TestInfo_NotSubvolume(t *testing.T) {
	p := pooltest.NewPool(t, "")
	pooltest.Must(t, os.Mkdir(filepath.Join(p.Path(), "plain"), 0o755))
	_, err := btrfs.Info(pooltest.OpenDir(t, filepath.Join(p.Path(), "plain")))
	pooltest.WantError(t, err, btrfs.ErrNotSubvolume)
	_, err = btrfs.Info(pooltest.OpenDir(t, "/proc"))
	pooltest.WantError(t, err, btrfs.ErrNotBtrfs)
}

func TestOpenByID_OutsideMount(t *testing.T) {
	p := pooltest.NewPool(t, "")
	pooltest.NewShare(t, p, "seen")
	hidden := pooltest.NewShare(t, p, "hidden/deep/one")
	sub := pooltest.OpenPool(t, pooltest.Bind(t, filepath.Join(p.Path(), "seen")))
	dir, err := btrfs.OpenByID(pooltest.OpenDir(t, sub.Path()), hidden.ID)
	pooltest.Must(t, err)
	defer dir.Close() //nolint:errcheck // opened for reading
	got, err := btrfs.Info(dir)
	pooltest.Must(t, err)
	if got.UUID != hidden.UUID {
		t.Errorf("opened %s, want %s", got.UUID, hidden.UUID)
	}
}

func TestOpenByID_Missing(t *testing.T) {
	_, err := btrfs.OpenByID(pooltest.OpenDir(t, pooltest.NewPool(t, "").Path()), 4711)
	pooltest.WantError(t, err, unix.ENOENT)
}

func TestSetReceived_RoundTrip(t *testing.T) {
	p := pooltest.NewPool(t, "")
	want := btrfs.UUID{1, 2, 3}
	taken := time.Date(2026, 11, 23, 10, 0, 0, 5, time.UTC)
	pooltest.NewShare(t, p, "a")
	dir := pooltest.OpenDir(t, filepath.Join(p.Path(), "a"))
	rtransid, err := btrfs.SetReceived(dir, want, 77, taken)
	pooltest.Must(t, err)
	pooltest.Must(t, btrfs.SetReadOnly(dir, true))
	got := info(t, p, "a")
	if got.ReceivedUUID != want || got.STransID != 77 || got.RTransID != rtransid ||
		!got.STime.Equal(taken) || !got.ReadOnly {
		t.Errorf("subvolume is %+v", got)
	}
}

func TestSetReceived_ReadOnlySubvolume(t *testing.T) {
	p := pooltest.NewPool(t, "")
	pooltest.NewShare(t, p, "a")
	dir := pooltest.OpenDir(t, filepath.Join(p.Path(), "a"))
	pooltest.Must(t, btrfs.SetReadOnly(dir, true))
	_, err := btrfs.SetReceived(dir, btrfs.UUID{1}, 1, time.Time{})
	pooltest.WantError(t, err, unix.EROFS)
	pooltest.Must(t, btrfs.SetReadOnly(dir, false))
	_, err = btrfs.SetReceived(dir, btrfs.UUID{1}, 1, time.Time{})
	pooltest.Must(t, err)
}

func TestFindUUID_ExistingAndMissing(t *testing.T) {
	p := pooltest.NewPool(t, "")
	share := pooltest.NewShare(t, p, "a")
	found, err := p.FindUUID(share.UUID)
	if err != nil || !slices.Equal(found, []uint64{share.ID}) {
		t.Errorf("found %v (%v), want %d", found, err, share.ID)
	}
	pooltest.Must(t, btrfs.DeleteByID(pooltest.OpenDir(t, p.Path()), share.ID))
	if _, err := os.Stat(filepath.Join(p.Path(), "a")); err == nil {
		t.Error("the subvolume is still there")
	}
	for _, u := range []btrfs.UUID{{}, {9}} {
		if found, err := p.FindUUID(u); err != nil || found != nil {
			t.Errorf("found %v (%v) for %s", found, err, u)
		}
	}
	pooltest.WantError(t, btrfs.DeleteByID(pooltest.OpenDir(t, p.Path()), share.ID), unix.ENOENT)
}

func TestDeleteByID_RefusesNestedSubvolumes(t *testing.T) {
	p := pooltest.NewPool(t, "")
	outer := pooltest.NewShare(t, p, "a")
	pooltest.NewShare(t, p, "a/b")
	pooltest.WantError(t, btrfs.DeleteByID(pooltest.OpenDir(t, p.Path()), outer.ID), unix.ENOTEMPTY)
}

func TestCreate_InvalidName(t *testing.T) {
	p := pooltest.NewPool(t, "")
	top := pooltest.OpenDir(t, p.Path())
	for _, name := range []string{"", ".", "..", "a/b", "a\x00b"} {
		if err := btrfs.CreateSubvolume(top, name); err == nil {
			t.Errorf("subvolume %q was made", name)
		}
		if err := btrfs.CreateSnapshot(top, name, top, true); err == nil {
			t.Errorf("snapshot %q was made", name)
		}
	}
}

func TestCloneRange_SharesContent(t *testing.T) {
	p := pooltest.NewPool(t, "")
	want := bytes.Repeat([]byte("0123456789abcdef"), 1024)
	pooltest.Must(t, os.WriteFile(filepath.Join(p.Path(), "src"), want, 0o600))
	src := pooltest.OpenDir(t, filepath.Join(p.Path(), "src"))
	dst, err := os.Create(filepath.Join(p.Path(), "dst"))
	pooltest.Must(t, err)
	defer dst.Close() //nolint:errcheck // read back below
	pooltest.Must(t, btrfs.CloneRange(dst, 4096, src, 0, int64(len(want))))
	got, err := os.ReadFile(dst.Name())
	pooltest.Must(t, err)
	if !bytes.Equal(got[4096:], want) || len(got) != 4096+len(want) {
		t.Error("the clone differs")
	}
}

func TestEncodedWrite_RoundTrip(t *testing.T) {
	p := pooltest.NewPool(t, "")
	want := bytes.Repeat([]byte("btrmesh "), 8192)
	f, err := os.Create(filepath.Join(p.Path(), "f"))
	pooltest.Must(t, err)
	defer f.Close() //nolint:errcheck // read back below
	size := uint64(len(want))
	pooltest.Must(t, btrfs.EncodedWrite(int(f.Fd()), deflate(t, want),
		btrfs.Encoded{Len: size, UnencodedLen: size, Compression: 1}))
	got, err := os.ReadFile(f.Name())
	pooltest.Must(t, err)
	if !bytes.Equal(got, want) {
		t.Error("the content differs")
	}
	pooltest.WantError(t, btrfs.EncodedWrite(int(f.Fd()), nil, btrfs.Encoded{}), unix.EINVAL)
	pooltest.WantError(t, btrfs.EncodedWrite(int(f.Fd()), []byte("x"),
		btrfs.Encoded{Offset: 1, Len: 1, UnencodedLen: 1, Compression: 1}), unix.EINVAL)
}

func deflate(t *testing.T, data []byte) []byte {
	t.Helper()
	var b bytes.Buffer
	w := zlib.NewWriter(&b)
	_, err := w.Write(data)
	pooltest.Must(t, errors.Join(err, w.Close()))
	return b.Bytes()
}

func info(t *testing.T, p *btrfs.Pool, name string) btrfs.Subvolume {
	t.Helper()
	s, err := btrfs.Info(pooltest.OpenDir(t, filepath.Join(p.Path(), name)))
	pooltest.Must(t, err)
	return s
}
