package btrfs

import (
	"context"
	"errors"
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

	"btrmesh/internal/machine/mounts"
	"btrmesh/internal/machine/openfiles"
)

// Folder is a directory in a pool.
type Folder struct {
	Name    string // that it has or would have as a share
	Outer   string // name of the share that contains it; empty if there is none
	IsShare bool   // it is a subvolume already

	at location
}

// FindFolder finds a directory by its absolute path or its path in the pool. The error wraps fs.ErrNotExist if it is not
// on the pool's file system, and fs.ErrInvalid if no share can have its name.
func (p *Pool) FindFolder(ctx context.Context, name string) (_ Folder, err error) {
	defer wrapError("find folder", name, &err)
	dir, err := p.openFolder(name)
	if err != nil {
		return Folder{}, err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	if err := p.checkSameFS(dir); err != nil {
		return Folder{}, err
	}
	at, err := locationOf(dir)
	if err != nil {
		return Folder{}, err
	}
	base, err := locationOf(p.dir)
	if err != nil {
		return Folder{}, err
	}
	if at.tree == base.tree {
		inPool, err := filepath.Rel("/"+base.path, "/"+at.path)
		if err != nil {
			return Folder{}, err
		}
		return Folder{Name: inPool, at: at}, checkShareName(inPool)
	}
	root, err := OpenByID(p.dir, at.tree)
	if err != nil {
		return Folder{}, err
	}
	defer root.Close() //nolint:errcheck // opened for reading
	share, err := p.describe(ctx, root)
	if err != nil {
		return Folder{}, err
	}
	if at.path == "" {
		return Folder{Name: share.Name, IsShare: true, at: at}, nil
	}
	return Folder{Name: share.Name + "/" + at.path, Outer: share.Name, at: at}, nil
}

func (p *Pool) openFolder(name string) (*os.File, error) {
	const flags = unix.O_RDONLY | unix.O_DIRECTORY | unix.O_NOFOLLOW
	if path.IsAbs(name) {
		dir, err := os.OpenFile(name, flags, 0)
		return dir, errnoOf(err)
	}
	if err := checkShareName(name); err != nil {
		return nil, err
	}
	return openBeneath(p.dir, name, flags, 0)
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
func (t fileTree) folderInode(folder string) (dir, parent fullInode, _ error) {
	way, err := t.wayTo(strings.Split(folder, "/"))
	if err != nil {
		return dir, parent, err
	}
	dir = way[len(way)-1]
	if !dir.isDir() {
		return dir, parent, fmt.Errorf("%q is no longer a folder: %w", folder, fs.ErrNotExist)
	}
	return dir, way[len(way)-2], nil
}

// checkSurroundings returns the obstacles that take no walk to find.
func (p *Pool) checkSurroundings(outer fileTree, folder string) error {
	info, err := Info(outer.root)
	if err != nil {
		return err
	}
	if info.ReadOnly {
		return &UnconvertibleError{Obstacle: ObstacleReadOnly}
	}
	dir, parent, err := outer.folderInode(folder)
	if err != nil {
		return err
	}
	if (dir.flags|parent.flags)&lockFlags != 0 {
		return &UnconvertibleError{Obstacle: ObstacleLocked}
	}
	if err := outer.checkNoSubvolumeIn(folder); err != nil {
		return err
	}
	at, err := p.mountLocation(outer.id)
	if err != nil {
		return err
	}
	return checkUnmounted(at.Join(folder))
}

func (t fileTree) checkNoSubvolumeIn(folder string) error {
	subvolumes, err := t.nestedEntries()
	if err != nil {
		return err
	}
	var inside []string
	for entry := range subvolumes {
		at, err := t.pathOf(entry)
		if err != nil {
			return err
		}
		if rel, isInside := cutDir(at, folder); isInside {
			inside = append(inside, rel)
		}
	}
	if len(inside) > 0 {
		return &UnconvertibleError{Obstacle: ObstacleSubvolume, Path: slices.Min(inside)}
	}
	return nil
}

// mountLocation returns the top directory of a subvolume as the mount table names it.
func (p *Pool) mountLocation(subvolume uint64) (mounts.Location, error) {
	_, own, err := p.mountTable()
	if err != nil {
		return mounts.Location{}, err
	}
	top := mounts.Location{Major: own.Major, Minor: own.Minor, Path: "/"}
	if subvolume == treeTop {
		return top, nil
	}
	f, err := readEnclosing(p.dir, subvolume)
	if err != nil {
		return mounts.Location{}, err
	}
	name, _, err := f.nameOf(location{tree: treeTop}, subvolume, findDir(p.dir))
	return top.Join(name), err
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
		var pid process
		if _, err := fmt.Sscan(entry.Name(), &pid); err != nil {
			continue
		}
		namespace, err := os.Readlink(pid.path("ns/mnt"))
		if err != nil || seen[namespace] { // it has exited, or is hidden
			continue
		}
		seen[namespace] = true
		if err := checkNotIn(pid.mounts(), folder, pid.String()); err != nil {
			return err
		}
	}
	return nil
}

// mounts returns the mounts that p sees, or nil if it has exited.
func (p process) mounts() mounts.Table {
	file, err := os.Open(p.path("mountinfo"))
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
func (t fileTree) checkIdle(ctx context.Context, name, folder string) error {
	number, err := t.findOpenFileIn(ctx, folder, openfiles.Counter(ctx, name))
	if err != nil {
		return fmt.Errorf("check %s for open files: %w", name, err)
	}
	if number != 0 {
		return t.inUse(name, number, writersOf(ctx, t.root, number))
	}
	return nil
}

// folderEntry is an inode with its path in a folder.
type folderEntry struct {
	fullInode
	path string
}

// folderSurvey is the result of a walk through a folder.
type folderSurvey struct {
	Conversion
	recent       []folderEntry // regular files that have changed lately
	uncompressed []folderEntry // inodes with flagNoCompress
}

// surveyFolder counts the files of a folder, or returns the first obstacle among them. A file is recent if it has changed
// after the given time.
func (t fileTree) surveyFolder(ctx context.Context, folder string, recentAfter time.Time) (found folderSurvey, _ error) {
	top, _, err := t.folderInode(folder)
	if err != nil {
		return found, err
	}
	names := map[uint64]uint32{} // of hard-linked files, counted so far
	var linked []folderEntry
	needsUnlock := false
	for pending := []folderEntry{{top, "."}}; len(pending) > 0; pending = pending[1:] {
		e := pending[0]
		switch {
		case ctx.Err() != nil:
			return found, context.Cause(ctx)
		case e.flags&flagVerity != 0:
			return found, &UnconvertibleError{Obstacle: ObstacleVerity, Path: e.path}
		case e.isDir():
			inside, err := t.entriesOf(e)
			if err != nil {
				return found, err
			}
			pending = append(pending, inside...)
		case e.links > 1:
			names[e.number]++
			if names[e.number] > 1 {
				continue
			}
			linked = append(linked, e)
		}
		found.add(e, recentAfter)
		needsUnlock = needsUnlock || e.flags&lockFlags != 0
	}
	if i := slices.IndexFunc(linked, func(e folderEntry) bool { return names[e.number] < e.links }); i >= 0 {
		return found, &UnconvertibleError{Obstacle: ObstacleHardLink, Path: linked[i].path}
	}
	if needsUnlock {
		return found, checkCanUnlock()
	}
	return found, nil
}

func (s *folderSurvey) add(e folderEntry, recentAfter time.Time) {
	if e.flags&flagNoCompress != 0 {
		s.uncompressed = append(s.uncompressed, e)
	}
	if !e.isRegular() {
		return
	}
	s.Files++
	s.Bytes += int64(e.size)
	if e.ctime.After(recentAfter) {
		s.recent = append(s.recent, e)
	}
}

func (t fileTree) entriesOf(dir folderEntry) ([]folderEntry, error) {
	list, err := t.list(dir.number)
	if err != nil {
		return nil, err
	}
	var entries []folderEntry
	for _, named := range list {
		inode, err := t.entryInode(named.number)
		if errors.Is(err, unix.ENOENT) { // deleted meanwhile
			continue
		}
		if err != nil {
			return nil, err
		}
		entries = append(entries, folderEntry{inode, path.Join(dir.path, named.name)})
	}
	return entries, nil
}
