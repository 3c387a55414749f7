package foldersize

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/internal/snapshot/ignore"
)

// Ignored has the files that a filter decides about.
type Ignored struct {
	Size      // of all that it leaves out
	KeptFiles int64
	// ByPattern has the files that each pattern leaves out or takes back, by its index. Caches are at ignore.None.
	// A pattern that decides about no entry is absent.
	ByPattern map[int]Size
}

// Add includes the files of another subvolume.
func (sum *Ignored) Add(other Ignored) {
	sum.add(other.Size)
	sum.KeptFiles += other.KeptFiles
	for pattern, size := range other.ByPattern {
		sum.addTo(pattern, size)
	}
}

func (sum *Ignored) addTo(pattern int, size Size) {
	if sum.ByPattern == nil {
		sum.ByPattern = map[int]Size{}
	}
	size.add(sum.ByPattern[pattern])
	sum.ByPattern[pattern] = size
}

// CountIgnored walks one subvolume, without those nested in it. With an error, it returns the sums so far.
func CountIgnored(ctx context.Context, subvolume *os.File, filter ignore.Filter) (Ignored, error) {
	c := ignoredCounter{filter: filter}
	err := c.walk(ctx, subvolume, ".", filter.Top())
	return c.Ignored, err
}

type ignoredCounter struct {
	Ignored
	filter ignore.Filter
}

func (c *ignoredCounter) walk(ctx context.Context, parent *os.File, folder string, cursor ignore.Cursor) error {
	dir, err := openFolder(parent, path.Base(folder))
	if errors.Is(err, ErrNoFolder) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read %q: %w", folder, err)
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	isCache := c.filter.HonoursTagIn(folder) && hasCacheTag(dir)
	return eachEntry(ctx, dir, folder, func(e entry) error {
		at := cursor.StepInCache(e.name, isCache)
		if at.IsIgnored() {
			c.add(e.Size)
		} else {
			c.KeptFiles += e.Files
		}
		if at.IsIgnored() || at.Pattern() != ignore.None {
			c.addTo(at.Pattern(), e.Size)
		}
		if !e.isDir || e.inode == rootInode {
			return nil
		}
		return c.walk(ctx, dir, path.Join(folder, e.name), at)
	})
}

func hasCacheTag(dir *os.File) bool {
	var stat unix.Stat_t
	err := unix.Fstatat(int(dir.Fd()), ignore.CacheTag, &stat, unix.AT_SYMLINK_NOFOLLOW)
	if err != nil || stat.Mode&unix.S_IFMT != unix.S_IFREG {
		return false
	}
	tag, err := btrfs.OpenBeneath(dir, ignore.CacheTag, unix.O_RDONLY|unix.O_NOATIME|unix.O_NONBLOCK)
	if err != nil {
		return false
	}
	defer tag.Close() //nolint:errcheck // opened for reading
	start := make([]byte, len(ignore.CacheSignature))
	_, err = io.ReadFull(tag, start)
	return err == nil && string(start) == ignore.CacheSignature
}
