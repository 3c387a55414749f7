package btrfstest

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
)

// Corrupt simulates bit rot in a pool created by [NewPool]. It inverts the first byte of the first
// occurrence of text in the image. The text must be the start of an uncompressed file. Cached pages
// of the file remain readable.
func Corrupt(tb testing.TB, pool *btrfs.Pool, text []byte) {
	tb.Helper()
	if err := pool.SyncFS(); err != nil {
		tb.Fatal(err)
	}
	CorruptImage(tb, filepath.Join(filepath.Dir(pool.Path()), "image"), text)
}

// CorruptImage is like [Corrupt] for the image of any file system that has been flushed.
func CorruptImage(tb testing.TB, image string, text []byte) {
	tb.Helper()
	disk, err := os.OpenFile(image, os.O_RDWR, 0)
	if err != nil {
		tb.Fatal(err)
	}
	defer disk.Close() //nolint:errcheck // the write is already visible to the loop device
	buf := make([]byte, 1<<20)
	for at := int64(0); ; at += int64(len(buf)) {
		if at, err = disk.Seek(at, unix.SEEK_DATA); err != nil {
			tb.Fatalf("%.40q not found in the image: %v", text, err)
		}
		at -= at % int64(len(buf))
		n, _ := disk.ReadAt(buf, at) // the last read may be short
		if i := bytes.Index(buf[:n], text); i >= 0 {
			if _, err := disk.WriteAt([]byte{^text[0]}, at+int64(i)); err != nil {
				tb.Fatal(err)
			}
			return
		}
	}
}
