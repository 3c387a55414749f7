//go:build root

package vault_test

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/inodes"
	"btrmesh/test/support/btrfstest"
)

const block = 4 * kib

// createNoCOW creates an empty file with the attribute +C.
func (f *fixture) createNoCOW(name string) {
	f.Helper()
	const noCOW = 0x00800000 // FS_NOCOW_FL
	f.with(f.path(name), os.O_WRONLY|os.O_CREATE, func(file *os.File) error {
		return unix.IoctlSetPointerInt(int(file.Fd()), unix.FS_IOC_SETFLAGS, noCOW)
	})
}

// writtenRanges returns the parts of each regular file that are neither holes nor preallocated. SEEK_HOLE would not do,
// because it misses preallocated space that a file got through a clone.
func (f *fixture) writtenRanges(dir string) map[string][]inodes.Range {
	f.Helper()
	written := map[string][]inodes.Range{}
	f.check(filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		extents, err := btrfstest.Extents(path)
		var ranges []inodes.Range
		for _, e := range extents {
			if e.Flags&btrfstest.ExtentPrealloced == 0 {
				end := int64(e.Logical + max(e.Length, block))
				ranges = inodes.Append(ranges, inodes.Range{Start: int64(e.Logical), End: min(end, info.Size())})
			}
		}
		written[path[len(dir):]] = ranges
		return err
	}))
	return written
}

// keepingTimes calls do with an open file of the share, and then restores its modification time.
func (f *fixture) keepingTimes(name string, do func(*os.File) error) {
	f.Helper()
	var before unix.Stat_t
	f.check(unix.Lstat(f.path(name), &before))
	f.with(f.path(name), os.O_RDWR, do)
	f.check(unix.UtimesNano(f.path(name), []unix.Timespec{before.Atim, before.Mtim}))
}

func punchHole(file *os.File, offset, length int64) error {
	return unix.Fallocate(int(file.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, offset, length)
}

// deduplicate gives a range of a file the extents of a temporary copy. That changes neither its bytes nor its times.
func deduplicate(file *os.File, offset, length int64) error {
	data := make([]byte, length)
	if _, err := file.ReadAt(data, offset); err != nil {
		return err
	}
	twin, err := os.CreateTemp(filepath.Dir(file.Name()), "")
	if err != nil {
		return err
	}
	_, err = twin.Write(data)
	if err == nil {
		request := unix.FileDedupeRange{
			Src_length: uint64(length), Info: []unix.FileDedupeRangeInfo{{Dest_fd: int64(file.Fd()), Dest_offset: uint64(offset)}},
		}
		err = unix.IoctlFileDedupeRange(int(twin.Fd()), &request) // a refusal only sets the status in Info
	}
	return errors.Join(err, twin.Close(), os.Remove(twin.Name()))
}

// changeLargeFile changes the extents of a file of several blobs, but not its modification time.
func (h *history) changeLargeFile() {
	name, size := h.pickLargeFile()
	blocks := size / block
	length := (1 + h.rng.Int64N(min(blocks/2, 100))) * block
	offset := h.rng.Int64N(blocks/2) * block
	h.keepingTimes(name, func(file *os.File) (err error) {
		switch h.rng.IntN(10) {
		case 0, 1:
			_, err = file.WriteAt(h.randomBytes(1+h.rng.IntN(2*block)), h.rng.Int64N(size))
		case 2:
			_, err = file.WriteAt(bytes.Repeat(h.randomBytes(16), int(length/16)), offset) // compressible
		case 3:
			_, err = file.WriteAt(h.randomBytes(h.rng.IntN(100*kib)), size)
		case 4:
			err = punchHole(file, offset, length)
		case 5:
			err = btrfs.CloneRange(file, offset, file, blocks*block-length, length)
			if errors.Is(err, unix.EINVAL) { // the ranges overlap
				err = nil
			}
		case 6:
			err = errors.Join(file.Truncate(size-h.rng.Int64N(length)), file.Truncate(size))
		case 7:
			err = errors.Join(punchHole(file, offset, length), unix.Fallocate(int(file.Fd()), 0, offset, length))
		case 8:
			err = deduplicate(file, offset, length)
		default:
			h.run("btrfs", "filesystem", "defragment", "-f", "-czstd", file.Name())
		}
		return err
	})
}

// pickLargeFile returns the name and size of a random large file. It creates one if there is none.
func (h *history) pickLargeFile() (name string, size int64) {
	const smallest, largest = 256 * kib, 8 * mib
	seen := 0
	h.check(filepath.WalkDir(h.share, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		info, err := entry.Info()
		if err != nil || info.Size() < smallest || info.Size() > largest {
			return err
		}
		seen++
		if h.oneIn(seen) {
			name = path[len(h.share):]
			size = info.Size()
		}
		return nil
	}))
	if seen == 0 {
		name = h.uniqueName("large")
		size = 2 * mib
		h.write(name, 0, int(size))
	}
	return name, size
}
