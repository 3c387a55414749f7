package foldersize

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/internal/ignore"
)

// maxMatchedFolders limits Match.Folders.
const maxMatchedFolders = 10

// Ignored has the files that a filter decides about.
type Ignored struct {
	Size      // of all that it leaves out
	KeptFiles int64
	// ByPattern has the files that each pattern leaves out or takes back, by its index. Caches are at ignore.None.
	// A pattern that decides about no entry is absent.
	ByPattern map[int]Match
}

// Match has the entries that one pattern decides about.
type Match struct {
	Size
	// Folders has the first few, by name, of the folders that it matches or in which it matches a file.
	Folders     []string
	MoreFolders int64
}

// Add includes the entries of another pattern or subvolume. dir is the path of that subvolume.
func (m *Match) Add(other Match, dir string) {
	m.add(other.Size)
	m.MoreFolders += other.MoreFolders
	for _, folder := range other.Folders {
		m.addFolder(path.Join(dir, folder))
	}
}

func (m *Match) addFolder(folder string) {
	at, isListed := slices.BinarySearch(m.Folders, folder)
	if isListed {
		return
	}
	m.Folders = slices.Insert(m.Folders, at, folder)
	if len(m.Folders) > maxMatchedFolders {
		m.Folders = m.Folders[:maxMatchedFolders]
		m.MoreFolders++
	}
}

// CountIgnored walks one subvolume, without those nested in it. With an error, it returns the sums so far.
func CountIgnored(ctx context.Context, subvolume *os.File, filter ignore.Filter) (Ignored, error) {
	c := ignoredCounter{ByPattern: map[int]Match{}, filter: filter}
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
	var namedBy []int // the patterns that list this folder
	return eachEntry(ctx, dir, folder, func(e entry) error {
		at := cursor.StepInCache(e.name, isCache)
		if at.IsIgnored() {
			c.add(e.Size)
		} else {
			c.KeptFiles += e.Files
		}
		if pattern := at.Pattern(); at.IsIgnored() || pattern != ignore.None {
			match := c.ByPattern[pattern]
			match.add(e.Size)
			switch isInherited := pattern == cursor.Pattern() && at.IsIgnored() == cursor.IsIgnored(); {
			case isInherited:
			case e.isDir && pattern != ignore.None:
				match.addFolder(path.Join(folder, e.name))
			case !slices.Contains(namedBy, pattern):
				namedBy = append(namedBy, pattern)
				match.addFolder(folder)
			}
			c.ByPattern[pattern] = match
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
