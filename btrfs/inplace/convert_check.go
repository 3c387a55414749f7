package inplace

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
	"btrmesh/internal/machine/mounts"
	"btrmesh/internal/machine/openfiles"
)

// Folder is a directory in a pool.
type Folder struct {
	Name    string // that it has or would have as a share
	Outer   string // name of the share that contains it; empty if there is none
	IsShare bool   // it is a subvolume already

	at fstree.Location
}

// FindFolder finds a directory by its absolute path or its path in the pool. The error wraps fs.ErrNotExist if it is not
// on the pool's file system, and fs.ErrInvalid if no share can have its name.
func (p *Pool) FindFolder(ctx context.Context, name string) (_ Folder, err error) {
	defer sys.WrapError("find folder", name, &err)
	dir, err := p.openFolder(name)
	if err != nil {
		return Folder{}, err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	if err := p.CheckSameFS(dir); err != nil {
		return Folder{}, err
	}
	at, err := fstree.LocationOf(dir)
	if err != nil {
		return Folder{}, err
	}
	base, err := fstree.LocationOf(p.Root())
	if err != nil {
		return Folder{}, err
	}
	if at.Tree == base.Tree {
		inPool, err := filepath.Rel("/"+base.Path, "/"+at.Path)
		if err != nil {
			return Folder{}, err
		}
		return Folder{Name: inPool, at: at}, btrfs.CheckShareName(inPool)
	}
	root, err := btrfs.OpenByID(p.Root(), at.Tree)
	if err != nil {
		return Folder{}, err
	}
	defer root.Close() //nolint:errcheck // opened for reading
	share, err := p.ShareAt(ctx, root)
	if err != nil {
		return Folder{}, err
	}
	if at.Path == "" {
		return Folder{Name: share.Name, IsShare: true, at: at}, nil
	}
	return Folder{Name: share.Name + "/" + at.Path, Outer: share.Name, at: at}, nil
}

func (p *Pool) openFolder(name string) (*os.File, error) {
	const flags = unix.O_RDONLY | unix.O_DIRECTORY | unix.O_NOFOLLOW
	if path.IsAbs(name) {
		dir, err := os.OpenFile(name, flags, 0)
		return dir, sys.ErrnoOf(err)
	}
	if err := btrfs.CheckShareName(name); err != nil {
		return nil, err
	}
	return sys.OpenBeneath(p.Root(), name, flags, 0)
}

// Obstacle is something that a conversion cannot carry over.
type Obstacle int

// The obstacles.
const (
	ObstacleReadOnly  Obstacle = iota + 1 // the folder is in a read-only subvolume
	ObstacleLocked                        // the folder or its parent is immutable or append-only
	ObstacleSubvolume                     // Path is a subvolume
	ObstacleMount                         // something is mounted on Path, or Path is mounted elsewhere
	ObstacleHardLink                      // Path has another name outside the folder
	ObstacleVerity                        // Path is protected by fs-verity
)

// UnconvertibleError reports why a folder cannot become a subvolume.
type UnconvertibleError struct {
	Obstacle Obstacle
	Path     string // relative to the folder

	// For ObstacleMount. Process is empty unless the mount exists only in the namespace of that process.
	MountPoint, Process string
}

// Error implements error.
func (e *UnconvertibleError) Error() string {
	switch e.Obstacle {
	case ObstacleReadOnly:
		return "it is in a read-only subvolume"
	case ObstacleLocked:
		return "it or its parent is immutable or append-only"
	case ObstacleSubvolume:
		return fmt.Sprintf("it contains the subvolume %q", e.Path)
	case ObstacleMount:
		if e.Process != "" {
			return fmt.Sprintf("the mount at %q in %s uses it", e.MountPoint, e.Process)
		}
		return fmt.Sprintf("the mount at %q uses it", e.MountPoint)
	case ObstacleHardLink:
		return fmt.Sprintf("%q has a hard link outside it", e.Path)
	case ObstacleVerity:
		return fmt.Sprintf("%q is protected by fs-verity", e.Path)
	}
	return "it cannot be converted"
}

// folderInode returns the plain directory at a path, and its parent.
func folderInode(t fstree.Tree, folder string) (dir, parent fstree.FullInode, _ error) {
	way, err := t.WayTo(strings.Split(folder, "/"))
	if err != nil {
		return dir, parent, err
	}
	dir = way[len(way)-1]
	if !dir.IsDir() {
		return dir, parent, fmt.Errorf("%q is no longer a folder: %w", folder, fs.ErrNotExist)
	}
	return dir, way[len(way)-2], nil
}

// checkSurroundings returns the obstacles that take no walk to find.
func (p *Pool) checkSurroundings(outer fstree.Tree, folder string) error {
	info, err := btrfs.Info(outer.Root)
	if err != nil {
		return err
	}
	if info.ReadOnly {
		return &UnconvertibleError{Obstacle: ObstacleReadOnly}
	}
	dir, parent, err := folderInode(outer, folder)
	if err != nil {
		return err
	}
	if (dir.Flags|parent.Flags)&fstree.LockFlags != 0 {
		return &UnconvertibleError{Obstacle: ObstacleLocked}
	}
	if err := checkNoSubvolumeIn(outer, folder); err != nil {
		return err
	}
	at, err := p.MountLocation(outer.ID)
	if err != nil {
		return err
	}
	return checkUnmounted(at.Join(folder))
}

func checkNoSubvolumeIn(t fstree.Tree, folder string) error {
	subvolumes, err := t.NestedEntries()
	if err != nil {
		return err
	}
	var inside []string
	for entry := range subvolumes {
		at, err := t.PathOf(entry)
		if err != nil {
			return err
		}
		if rel, isInside := sys.CutDir(at, folder); isInside {
			inside = append(inside, rel)
		}
	}
	if len(inside) > 0 {
		return &UnconvertibleError{Obstacle: ObstacleSubvolume, Path: slices.Min(inside)}
	}
	return nil
}

// checkUnmounted refuses a folder that a mount covers or shows, in whole or in part. It includes the mounts of containers,
// which would keep showing the old folder.
func checkUnmounted(folder mounts.Location) error {
	own, err := mounts.Read()
	if err != nil {
		return err
	}
	if err := checkNotIn(own, folder, ""); err != nil {
		return err
	}
	entries, _ := os.ReadDir("/proc")
	seen := map[string]bool{}
	for _, entry := range entries {
		var pid fstree.Process
		if _, err := fmt.Sscan(entry.Name(), &pid); err != nil {
			continue
		}
		namespace, err := os.Readlink(pid.Path("ns/mnt"))
		if err != nil || seen[namespace] { // it has exited, or is hidden
			continue
		}
		seen[namespace] = true
		if err := checkNotIn(mountsOf(pid), folder, pid.String()); err != nil {
			return err
		}
	}
	return nil
}

// mountsOf returns the mounts that p sees, or nil if it has exited.
func mountsOf(p fstree.Process) mounts.Table {
	file, err := os.Open(p.Path("mountinfo"))
	if err != nil {
		return nil
	}
	defer file.Close() //nolint:errcheck // opened for reading
	entries, _ := mountinfo.GetMountsFromReader(file, nil)
	return mounts.TableOf(entries)
}

func checkNotIn(table mounts.Table, folder mounts.Location, process string) error {
	for _, m := range table {
		rel, isUsed := folder.Rel(m.On)
		if !isUsed && !m.Deleted {
			rel, isUsed = folder.Rel(m.Shows)
		}
		if isUsed {
			return &UnconvertibleError{Obstacle: ObstacleMount, Path: rel, MountPoint: m.Path, Process: process}
		}
	}
	return nil
}

// checkIdle returns an [*InUseError] for the given name if a file below a directory is open for writing.
func checkIdle(ctx context.Context, t fstree.Tree, name, folder string) error {
	number, err := findOpenFileIn(ctx, t, folder, openfiles.Counter(ctx, name))
	if err != nil {
		return fmt.Errorf("check %s for open files: %w", name, err)
	}
	if number != 0 {
		return btrfs.NewInUseError(t, name, number, fstree.WritersOf(ctx, t.Root, number))
	}
	return nil
}

// folderSurvey is the result of a walk through a folder.
type folderSurvey struct {
	Conversion
	recent       []fstree.FolderEntry // regular files that have changed lately
	uncompressed []fstree.FolderEntry // inodes with FlagNoCompress
}

// surveyFolder counts the files of a folder, or returns the first obstacle among them. A file is recent if it has changed
// after the given time.
func surveyFolder(ctx context.Context, t fstree.Tree, folder string, recentAfter time.Time) (found folderSurvey, _ error) {
	top, _, err := folderInode(t, folder)
	if err != nil {
		return found, err
	}
	names := map[uint64]uint32{} // of hard-linked files, counted so far
	var linked []fstree.FolderEntry
	needsUnlock := false
	for pending := []fstree.FolderEntry{{FullInode: top, Path: "."}}; len(pending) > 0; pending = pending[1:] {
		e := pending[0]
		switch {
		case ctx.Err() != nil:
			return found, context.Cause(ctx)
		case e.Flags&fstree.FlagVerity != 0:
			return found, &UnconvertibleError{Obstacle: ObstacleVerity, Path: e.Path}
		case e.IsDir():
			inside, err := t.EntriesOf(e)
			if err != nil {
				return found, err
			}
			pending = append(pending, inside...)
		case e.Links > 1:
			names[e.Number]++
			if names[e.Number] > 1 {
				continue
			}
			linked = append(linked, e)
		}
		found.add(e, recentAfter)
		needsUnlock = needsUnlock || e.Flags&fstree.LockFlags != 0
	}
	if i := slices.IndexFunc(linked, func(e fstree.FolderEntry) bool { return names[e.Number] < e.Links }); i >= 0 {
		return found, &UnconvertibleError{Obstacle: ObstacleHardLink, Path: linked[i].Path}
	}
	if needsUnlock {
		return found, checkCanUnlock()
	}
	return found, nil
}

func (s *folderSurvey) add(e fstree.FolderEntry, recentAfter time.Time) {
	if e.Flags&fstree.FlagNoCompress != 0 {
		s.uncompressed = append(s.uncompressed, e)
	}
	if !e.IsRegular() {
		return
	}
	s.Files++
	s.Bytes += int64(e.Size)
	if e.Ctime.After(recentAfter) {
		s.recent = append(s.recent, e)
	}
}
