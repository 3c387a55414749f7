package delta

import (
	"errors"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// evictEvery limits the bytes of a base that stay in the page cache.
const evictEvery = 128 << 20

// OpenBase opens the regular file at path in a read-only snapshot. It returns nil and no error if there
// is none. Like a receiver, it follows no symbolic links and does not leave the subvolume.
func OpenBase(snapshot *os.File, path string) (Base, error) {
	defer runtime.KeepAlive(snapshot)
	dir := int(snapshot.Fd())
	fd, err := openBeneath(dir, path, unix.O_PATH) // opening a FIFO or a device would have effects
	for _, absent := range []error{unix.ENOENT, unix.ENOTDIR, unix.ELOOP, unix.EXDEV} {
		if errors.Is(err, absent) {
			return nil, nil
		}
	}
	if err != nil {
		return nil, err
	}
	var root, st unix.Stat_t
	if err := errors.Join(unix.Fstat(dir, &root), unix.Fstat(fd, &st), unix.Close(fd)); err != nil {
		return nil, err
	}
	if st.Mode&unix.S_IFMT != unix.S_IFREG || st.Dev != root.Dev {
		return nil, nil
	}
	if fd, err = openBeneath(dir, path, unix.O_RDONLY); err != nil {
		return nil, err
	}
	return &baseFile{file: os.NewFile(uintptr(fd), path), size: st.Size}, nil
}

func openBeneath(dir int, path string, flags uint64) (int, error) {
	const resolve = unix.RESOLVE_BENEATH | unix.RESOLVE_NO_SYMLINKS | unix.RESOLVE_NO_XDEV
	for {
		fd, err := unix.Openat2(dir, path, &unix.OpenHow{Flags: flags | unix.O_CLOEXEC, Resolve: resolve})
		if !errors.Is(err, unix.EINTR) {
			return fd, err
		}
	}
}

// baseFile is a Base that removes its data from the page cache, where no other reader would use it.
type baseFile struct {
	file   *os.File
	size   int64
	cached int // bytes read since the last eviction
}

func (f *baseFile) Size() int64 { return f.size }

func (f *baseFile) ReadAt(p []byte, offset int64) (int, error) {
	if f.cached >= evictEvery {
		f.evict()
	}
	f.cached += len(p)
	return f.file.ReadAt(p, offset)
}

func (f *baseFile) Close() error {
	if f.cached > 0 {
		f.evict()
	}
	return f.file.Close()
}

func (f *baseFile) evict() {
	_ = unix.Fadvise(int(f.file.Fd()), 0, 0, unix.FADV_DONTNEED) // only a hint
	f.cached = 0
}
