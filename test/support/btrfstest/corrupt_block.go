package btrfstest

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
)

// CorruptAt is like [Corrupt], but inverts a byte in the block or compressed extent that holds the given
// offset of a file. The data must not be inline. It needs btrfs-map-logical.
func CorruptAt(tb testing.TB, pool *btrfs.Pool, path string, offset uint64) {
	tb.Helper()
	check := func(err error) {
		if err != nil {
			tb.Fatalf("corrupt %s: %v", path, err)
		}
	}
	check(pool.SyncFS())
	address, err := logicalAddress(path, offset)
	check(err)
	image := filepath.Join(filepath.Dir(pool.Path()), "image")
	logical := strconv.FormatUint(address, 10)
	out, err := exec.CommandContext(tb.Context(), "btrfs-map-logical", "-l", logical, "-b", "4096", image).CombinedOutput()
	match := regexp.MustCompile(`logical ` + logical + ` physical (\d+)`).FindSubmatch(out)
	if match == nil {
		tb.Fatalf("btrfs-map-logical: %v\n%s", err, out)
	}
	physical, err := strconv.ParseInt(string(match[1]), 10, 64)
	check(err)
	disk, err := os.OpenFile(image, os.O_RDWR, 0)
	check(err)
	var b [1]byte
	_, err = disk.ReadAt(b[:], physical)
	check(err)
	_, err = disk.WriteAt([]byte{^b[0]}, physical)
	check(err)
	check(disk.Close())
}

// logicalAddress returns the address of a block of a file within its file system.
func logicalAddress(path string, offset uint64) (uint64, error) {
	const iocFiemap, encoded, block = 0xc020660b, 0x8, 4096
	file, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	// struct fiemap with one struct fiemap_extent.
	m := struct {
		start, length            uint64
		_, _, count, _           uint32
		offset, address, _, _, _ uint64
		flags, _, _, _           uint32
	}{start: offset / block * block, length: block, count: 1}
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, file.Fd(), iocFiemap, uintptr(unsafe.Pointer(&m))); errno != 0 {
		return 0, errno
	}
	if m.flags&encoded != 0 {
		return m.address, nil
	}
	return m.address + m.start - m.offset, nil
}
