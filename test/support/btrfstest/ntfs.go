package btrfstest

import (
	"bytes"
	"os"
	"path/filepath"
	"sync"
	"testing"
)

// NTFS is a disk that is mounted with ntfs-3g.
type NTFS struct {
	Path string // the mount point

	tb            testing.TB
	image, device string
}

// MountNTFS mounts an empty disk of 32 MiB until the test ends.
func MountNTFS(tb testing.TB) *NTFS {
	tb.Helper()
	disk := &NTFS{Path: tb.TempDir(), tb: tb, image: filepath.Join(tb.TempDir(), "image")}
	runProgram(tb, "truncate", "--size=32M", disk.image)
	disk.device = Attach(tb, disk.image)
	runProgram(tb, "mkntfs", "--quick", disk.device)
	runProgram(tb, "ntfs-3g", disk.device, disk.Path)
	tb.Cleanup(func() { runProgram(tb, "umount", disk.Path) })
	return disk
}

// Alter changes the first byte of some stored data on the medium, below all caches.
func (n *NTFS) Alter(data []byte) {
	n.tb.Helper()
	content, err := os.ReadFile(n.image)
	if err != nil {
		n.tb.Fatal(err)
	}
	offset := bytes.Index(content, data)
	if offset < 0 {
		n.tb.Fatal("the data is not on the medium")
	}
	file, err := os.OpenFile(n.image, os.O_WRONLY, 0)
	if err != nil {
		n.tb.Fatal(err)
	}
	defer file.Close() //nolint:errcheck // WriteAt reports failures
	if _, err := file.WriteAt([]byte{^data[0]}, int64(offset)); err != nil {
		n.tb.Fatal(err)
	}
}

// HideDevice puts the device out of reach, as it is in a container, until reveal is called or the test ends.
func (n *NTFS) HideDevice() (reveal func()) {
	n.tb.Helper()
	runProgram(n.tb, "mount", "--bind", os.DevNull, n.device)
	reveal = sync.OnceFunc(func() { runProgram(n.tb, "umount", n.device) })
	n.tb.Cleanup(reveal)
	return reveal
}
