//go:build root

package replicate

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"unsafe"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

// The share is deduplicated, rolled back and renamed. Each following run must be incremental and send
// little more than the changes.
//
//test:full
func TestRun_IncrementalAfterDedupeRollbackRename(t *testing.T) {
	a, b, share := lab.TwoPaired(t)
	const size = 4 << 20
	lab.Fill(t, share, "old", size)
	for _, name := range []string{"one", "two"} {
		if err := os.WriteFile(filepath.Join(share, name), make([]byte, 128<<10), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	a.Must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "86400", "--keep-source", "5")
	a.Must("task", "run", "photos-nas-b", "--wait")
	first := a.Sent("photos-nas-b")
	wantSmallIncrement := func(after string) {
		t.Helper()
		a.Must("task", "run", "photos-nas-b", "--wait")
		last := lab.Items[control.Run](a, "task", "history", "photos-nas-b", "-n", "1")[0]
		if last.Kind != "incremental" || last.Result != control.ResultOK || last.StreamBytes > size/2 {
			t.Errorf("after %s the run is %s %s of %d bytes: %s",
				after, last.Kind, last.Result, last.StreamBytes, last.Reason)
		}
		lab.WantEqual(a, b, "photos-nas-b", "photos")
	}

	dedupe(t, filepath.Join(first, "one"), filepath.Join(first, "two"))
	replica := b.Newest("nas-a", "photos")
	dedupe(t, filepath.Join(replica, "two"), filepath.Join(replica, "one"))
	lab.Fill(t, share, "small", 1000)
	wantSmallIncrement("the base was deduplicated on both sides")

	lab.Fill(t, share, "undone", size)
	a.Must("task", "run", "photos-nas-b", "--wait")
	pool, err := os.Open(a.Pool.Path())
	if err != nil {
		t.Fatal(err)
	}
	defer pool.Close() //nolint:errcheck // opened for reading
	older, err := os.Open(first)
	if err != nil {
		t.Fatal(err)
	}
	defer older.Close() //nolint:errcheck // opened for reading
	if err := os.Rename(share, share+".undone"); err != nil {
		t.Fatal(err)
	}
	if err := btrfs.CreateSnapshot(pool, "photos", older, false); err != nil {
		t.Fatal(err)
	}
	wantSmallIncrement("it was rolled back")

	if err := os.Rename(share, filepath.Join(a.Pool.Path(), "pictures")); err != nil {
		t.Fatal(err)
	}
	if err := btrfs.CreateSubvolume(pool, "photos"); err != nil { // an unrelated share takes the old name
		t.Fatal(err)
	}
	lab.Fill(t, filepath.Join(a.Pool.Path(), "pictures"), "more", 1000)
	wantSmallIncrement("it was renamed")
	if got := lab.Items[control.Task](a, "task", "list")[0].Share; got != "pictures" {
		t.Errorf("the task's share = %q, want pictures", got)
	}
}

// dedupe makes two identical files share their extents, as bees and duperemove do. The ioctl argument is
// struct file_dedupe_range from linux/fs.h.
func dedupe(t *testing.T, from, to string) {
	t.Helper()
	src, err := os.Open(from)
	if err != nil {
		t.Fatal(err)
	}
	defer src.Close() //nolint:errcheck // opened for reading
	dst, err := os.Open(to)
	if err != nil {
		t.Fatal(err)
	}
	defer dst.Close()                      //nolint:errcheck // opened for reading
	const request, header = 0xc0189436, 24 // FIDEDUPERANGE
	arg := make([]byte, header+32)
	binary.LittleEndian.PutUint64(arg[8:], 128<<10)
	binary.LittleEndian.PutUint16(arg[16:], 1)
	binary.LittleEndian.PutUint64(arg[header:], uint64(dst.Fd()))
	_, _, errno := syscall.Syscall(syscall.SYS_IOCTL, src.Fd(), request, uintptr(unsafe.Pointer(&arg[0])))
	if status := int32(binary.LittleEndian.Uint32(arg[header+24:])); errno != 0 || status != 0 {
		t.Fatalf("dedupe: %v, status %d", errno, status)
	}
	if shared := binary.LittleEndian.Uint64(arg[header+16:]); shared != 128<<10 {
		t.Fatalf("%d bytes are shared", shared)
	}
}
