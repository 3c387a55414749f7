package backend

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// dropInterval limits how often ordinary reads drop a device's cache. Each drop also discards the file system's metadata.
const dropInterval = time.Second

// ErrCached means that a Load under RequireMedium has read nothing, because the data could have come from a cache.
var ErrCached = errors.New("cannot bypass the cache of the disk")

type requireMediumKey struct{}

// RequireMedium makes each Load of a Dir drop the cache of the device below a FUSE mount, or fail with ErrCached. Other loads
// drop it once a second, and go on if they cannot, so that copies and restores need no access to the device.
func RequireMedium(ctx context.Context) context.Context {
	return context.WithValue(ctx, requireMediumKey{}, true)
}

// deviceCache is the page cache of the block device below a fuseblk mount. Drivers such as ntfs-3g read through it, so dropping
// the pages of a file does not reach the medium. It is safe for concurrent use.
type deviceCache struct {
	droppedAt atomic.Pointer[time.Time] // nil if the next read must drop it
}

// noteWrite makes the next read drop the cache, which now holds the written data.
func (c *deviceCache) noteWrite() { c.droppedAt.Store(nil) }

// bypass prepares a read from file; see RequireMedium.
func (c *deviceCache) bypass(ctx context.Context, file *os.File) error {
	isRequired := ctx.Value(requireMediumKey{}) != nil
	last := c.droppedAt.Load()
	if !isRequired && last != nil && time.Since(*last) < dropInterval {
		return nil
	}
	c.droppedAt.Store(new(time.Now()))
	if err := dropDeviceCache(file); err != nil && isRequired {
		return fmt.Errorf("%w: %v", ErrCached, err) //nolint:errorlint // a missing device must not look like a missing file
	}
	return nil
}

// dropDeviceCache does nothing unless file is on a fuseblk mount. It drops the whole cache, because finding the blocks of a file
// would need CAP_SYS_RAWIO.
func dropDeviceCache(file *os.File) error {
	var stat unix.Stat_t
	var statfs unix.Statfs_t
	if err := unix.Fstat(int(file.Fd()), &stat); err != nil {
		return err
	}
	if hasDevice := unix.Major(stat.Dev) != 0; !hasDevice {
		return nil
	}
	if err := unix.Fstatfs(int(file.Fd()), &statfs); err != nil || statfs.Type != unix.FUSE_SUPER_MAGIC {
		return err
	}
	device, err := openDevice(stat.Dev)
	if err != nil {
		return err
	}
	defer device.Close() //nolint:errcheck // read-only descriptor
	return unix.Fadvise(int(device.Fd()), 0, 0, unix.FADV_DONTNEED)
}

// openDevice opens the block device with a number for reading.
func openDevice(number uint64) (*os.File, error) {
	link, err := os.Readlink(fmt.Sprintf("/sys/dev/block/%d:%d", unix.Major(number), unix.Minor(number)))
	if err != nil {
		return nil, err
	}
	name := "/dev/" + path.Base(link)
	var stat unix.Stat_t
	if err := unix.Stat(name, &stat); err != nil {
		return nil, fmt.Errorf("btrmesh needs read access to %s: %w", name, err)
	}
	if stat.Mode&unix.S_IFMT != unix.S_IFBLK || stat.Rdev != number {
		return nil, fmt.Errorf("btrmesh needs read access to %s, but that path leads to another device", name)
	}
	device, err := os.Open(name)
	if err != nil {
		return nil, fmt.Errorf("btrmesh needs read access to its device: %w", err)
	}
	return device, nil
}
