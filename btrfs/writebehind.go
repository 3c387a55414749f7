package btrfs

import (
	"os"

	"golang.org/x/sys/unix"
)

// WriteBehind starts writing a file to the disk up to an offset, and drops the part that has arrived from the page cache.
// The writer of a large file then reuses its pages, instead of displacing those of the clients. It is only a hint.
func WriteBehind(file *os.File, end int64) {
	_ = unix.Fadvise(int(file.Fd()), 0, end, unix.FADV_DONTNEED)
}
