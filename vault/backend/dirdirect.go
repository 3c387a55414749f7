package backend

import (
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	directAlignment = 4096    // of the offset, length and address of a direct read
	minDirectRead   = 1 << 20 // bytes
)

// readDirect fills the start of a large buffer without the page cache, which would take a quarter of a restore's CPU time.
// It returns the number of bytes filled. The caller reads the rest, which is everything if the file system refuses or fails.
func readDirect(file *os.File, offset int64, buf []byte) (filled int) {
	if len(buf) < minDirectRead {
		return 0
	}
	fd := file.Fd()
	flags, err := unix.FcntlInt(fd, unix.F_GETFL, 0)
	if err != nil {
		return 0
	}
	if _, err := unix.FcntlInt(fd, unix.F_SETFL, flags|unix.O_DIRECT); err != nil {
		return 0
	}
	defer unix.FcntlInt(fd, unix.F_SETFL, flags) //nolint:errcheck // the next read would fail

	aligned := buf[-uintptr(unsafe.Pointer(&buf[0]))%directAlignment:]
	aligned = aligned[:len(aligned)-len(aligned)%directAlignment]
	unwanted := int(offset % directAlignment)
	rest := unwanted + len(buf) - len(aligned)
	// The disk then gets both requests in one sweep.
	_ = unix.Fadvise(int(fd), offset+int64(len(buf)-rest), int64(rest)+1, unix.FADV_WILLNEED)
	n, err := unix.Pread(int(fd), aligned, offset-int64(unwanted))
	if err != nil || n < unwanted {
		return 0
	}
	return copy(buf, aligned[unwanted:n])
}
