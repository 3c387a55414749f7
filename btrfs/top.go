package btrfs

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
	"btrmesh/internal/machine/container"
)

// TopName is the name of the share that has the files and plain folders at the top of a data pool. It is no path: that
// share is the subvolume at the pool's own path, without its [PrivateEntries] and without the other subvolumes.
const TopName = "_top"

// VaultMarkers are the names of the files that mark a directory as a vault: backend.LabelName and host.MarkerName.
var VaultMarkers = []string{"btrmesh-label", "btrmesh-host.json"}

// top describes the top of the pool, even if it has no files. It returns false if that cannot be a share: the pool is on
// the system disk, or is a plain directory, or a subvolume has taken the name.
func (p *Pool) top() (Share, bool, error) {
	_, isSystemDisk := p.mountedAt("/")
	if p.path == "/" || (isSystemDisk && !container.IsOwnRoot("/")) {
		return Share{}, false, nil
	}
	info, err := Info(p.dir)
	if errors.Is(err, ErrNotSubvolume) {
		return Share{}, false, nil
	}
	if err != nil || info.UUID.IsZero() { // btrfs-progs before 4.16 gave the top level no UUID
		return Share{}, false, err
	}
	namesake, err := openSubvolume(p.dir, TopName)
	if err == nil {
		return Share{}, false, namesake.Close()
	}
	if !isNoSubvolume(err) {
		return Share{}, false, err
	}
	s := shareOf(info, TopName, nil)
	s.Path = p.path
	s.Top = true
	s.Mounted = true
	return s, true, nil
}

// topCalled is like top, but also returns false for any other name than [TopName].
func (p *Pool) topCalled(name string) (Share, bool, error) {
	if name != TopName {
		return Share{}, false, nil
	}
	return p.top()
}

// listedTop returns the top if it has files of its own. It stays listed for as long as it has snapshots.
func (p *Pool) listedTop(ctx context.Context) ([]Share, error) {
	top, exists, err := p.top()
	if err != nil || !exists || top.ReadOnly {
		return nil, err
	}
	snapshots, err := p.FindDir(snapshotsName, top.UUID.String())
	if err == nil {
		return []Share{top}, snapshots.Close()
	}
	hasFiles, err := TopHasFiles(ctx, p.dir)
	if err != nil || !hasFiles {
		return nil, err
	}
	return []Share{top}, nil
}

// SystemEntries are created at the top of a disk without the owner.
var SystemEntries = []string{"lost+found", "System Volume Information", "$RECYCLE.BIN", "aquota.user", "aquota.group", "swapfile"}

// TopHasFiles reports whether the owner has saved anything but directories and subvolumes at the top of a pool. It updates
// no access time.
func TopHasFiles(ctx context.Context, top *os.File) (bool, error) {
	return hasPlainFile(ctx, top, ".", func(name string) bool {
		return isPrivateEntry(top, name) || isToolFolder(name) || slices.Contains(SystemEntries, name) || inSnapshotStore(name)
	})
}

// hasPlainFile searches a directory, but no subvolume or mount in it. isSkipped selects among its direct entries.
func hasPlainFile(ctx context.Context, parent *os.File, name string, isSkipped func(name string) bool) (bool, error) {
	dir, err := OpenBeneath(parent, name, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOATIME)
	switch {
	case errors.Is(err, unix.ENOTDIR), errors.Is(err, unix.ELOOP):
		return true, nil
	case errors.Is(err, unix.EXDEV), errors.Is(err, fs.ErrNotExist):
		return false, nil
	case err != nil:
		return false, err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	if name != "." && CheckSubvolume(dir) == nil {
		return false, nil
	}
	for ctx.Err() == nil {
		names, err := dir.Readdirnames(1)
		if errors.Is(err, io.EOF) || errors.Is(err, fs.ErrNotExist) {
			return false, nil
		}
		if err != nil {
			return false, err
		}
		if isSkipped(names[0]) {
			continue
		}
		if found, err := hasPlainFile(ctx, dir, names[0], inSnapshotStore); err != nil || found {
			return found, err
		}
	}
	return false, context.Cause(ctx)
}

// PrivateEntries returns the names at the top of a pool, or of its snapshot, that belong to btrmesh: .btrmesh, the
// directories of conversions, and those with only vaults in them.
func PrivateEntries(top *os.File) ([]string, error) {
	names, err := namesIn(top, ".")
	return slices.DeleteFunc(names, func(name string) bool { return !isPrivateEntry(top, name) }), err
}

func isPrivateEntry(top *os.File, name string) bool {
	return name == DirName || strings.HasPrefix(name, ConversionPrefix) || holdsOnlyVaults(top, name)
}

// holdsOnlyVaults reports whether name is a vault, or a plain directory that leads to nothing else. It stops at the first
// other entry. What cannot be read counts as the owner's.
func holdsOnlyVaults(parent *os.File, name string) bool {
	dir, err := OpenBeneath(parent, name, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOATIME)
	if err != nil {
		return false
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	if CheckSubvolume(dir) == nil {
		return false
	}
	for _, marker := range VaultMarkers {
		if unix.Fstatat(int(dir.Fd()), marker, new(unix.Stat_t), unix.AT_SYMLINK_NOFOLLOW) == nil {
			return true
		}
	}
	for isEmpty := true; ; isEmpty = false {
		names, err := dir.Readdirnames(1)
		if err != nil {
			return errors.Is(err, io.EOF) && !isEmpty
		}
		if !holdsOnlyVaults(dir, names[0]) {
			return false
		}
	}
}

func namesIn(parent *os.File, name string) ([]string, error) {
	dir, err := sys.OpenBeneath(parent, name, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOATIME, 0)
	if err != nil {
		return nil, err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	return dir.Readdirnames(0)
}

// privateInodes tells which inodes in the tree of a share are not among its files. A nil pointer has none.
type privateInodes struct {
	top   fstree.Tree
	dirs  map[uint64]bool // the results for directories
	last  uint64          // the items of an inode are adjacent
	isOwn bool            // the result for last
}

// privateInodesOf returns nil unless share is the top.
func (p *Pool) privateInodesOf(share Share) *privateInodes {
	if !share.Top {
		return nil
	}
	return &privateInodes{top: fstree.Tree{Root: p.dir, ID: share.ID}, dirs: map[uint64]bool{fstree.RootInode: false}}
}

// has reports whether an inode is in one of the [PrivateEntries], or has no name.
func (pi *privateInodes) has(number uint64) (bool, error) {
	if pi == nil {
		return false, nil
	}
	if number != pi.last {
		isPrivate, err := pi.trace(number)
		if err != nil {
			return false, err
		}
		pi.last = number
		pi.isOwn = !isPrivate
	}
	return !pi.isOwn, nil
}

func (pi *privateInodes) trace(number uint64) (bool, error) {
	if isPrivate, isKnown := pi.dirs[number]; isKnown {
		return isPrivate, nil
	}
	entry, err := pi.top.NameOf(number)
	switch {
	case errors.Is(err, unix.ENOENT):
		return true, nil
	case err != nil:
		return false, err
	case entry.Dir == fstree.RootInode:
		return isPrivateEntry(pi.top.Root, entry.Name), nil
	}
	isPrivate, err := pi.trace(entry.Dir)
	if err != nil {
		return false, err
	}
	pi.dirs[entry.Dir] = isPrivate
	return isPrivate, nil
}

// explains reports whether an item of the top differs from its counterpart in a snapshot only because that was trimmed.
// saved is nil if the snapshot, which is described by taken, lacks the item.
func (pi *privateInodes) explains(it fstree.Item, saved []byte, taken Subvolume) (bool, error) {
	if pi == nil {
		return false, nil
	}
	if isPrivate, err := pi.has(it.ID); err != nil || isPrivate {
		return isPrivate, err
	}
	switch it.Kind {
	case fstree.TypeDirItem: // each name also has an index item
		return true, nil
	case fstree.TypeDirIndex:
		_, number := fstree.DirEntryOf(it)
		if isSubvolume := number == 0; isSubvolume {
			return true, nil
		}
		return pi.has(number)
	}
	now, isInode := fstree.InodeItemOf(it)
	then, existed := fstree.InodeItemOf(fstree.Item{Key: it.Key, Data: saved})
	if !isInode || !existed || now.Mode&unix.S_IFMT != unix.S_IFDIR {
		return false, nil
	}
	// The trimming has changed the size and ctime of this directory, so the time of the snapshot has to stand in for them.
	wasOnlyRead := now.Mtime.Equal(then.Mtime) && now.Ctime.Before(taken.OTime.Add(-ctimeResolution))
	return now.Changed <= taken.OTransID || wasOnlyRead, nil
}
