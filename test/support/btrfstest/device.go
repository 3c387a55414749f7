package btrfstest

import (
	"io/fs"

	"golang.org/x/sys/unix"
)

func (m *mutator) characterDevice() error {
	return m.mknod(unix.S_IFCHR, fs.ModeDevice|fs.ModeCharDevice, m.device())
}

func (m *mutator) blockDevice() error {
	return m.mknod(unix.S_IFBLK, fs.ModeDevice, m.device())
}

func (m *mutator) fifo() error { return m.mknod(unix.S_IFIFO, fs.ModeNamedPipe, 0) }

func (m *mutator) socket() error { return m.mknod(unix.S_IFSOCK, fs.ModeSocket, 0) }

// device returns a random device number that cannot belong to a real device. A major number
// has 12 bits, but Linux registers drivers only below 512.
func (m *mutator) device() uint64 {
	const firstUnusedMajor = 512
	major := firstUnusedMajor + m.rng.Uint32N(1<<12-firstUnusedMajor)
	return unix.Mkdev(major, m.rng.Uint32N(1<<20))
}

func (m *mutator) mknod(format uint32, kind fs.FileMode, device uint64) error {
	path := m.newPath()
	if err := unix.Mknod(m.full(path), format|m.rng.Uint32N(0o1000), int(device)); err != nil {
		return pathError("mknod", path, err)
	}
	m.add(path, kind)
	return nil
}
