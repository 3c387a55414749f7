package btrfs

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/moby/sys/mountinfo"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
	"btrmesh/internal/machine/container"
	"btrmesh/internal/machine/mounts"
)

// MountedSubvolumes returns the IDs of the pool's subvolumes that are mounted, whole or in part, in
// the mount namespace of this process.
func (p *Pool) MountedSubvolumes() (map[uint64]bool, error) {
	table, own, err := p.mountTable()
	if err != nil {
		return nil, err
	}
	mounted := map[uint64]bool{}
	for _, m := range table {
		if id, ok := mountedSubvolume(m, own); ok {
			mounted[id] = true
		}
	}
	return mounted, nil
}

// mounted returns the mount points of the file system's subvolumes by ID. It ignores bind mounts of ordinary
// directories. It opens none of them, because that would make an unmount at the same time fail.
func (p *Pool) mounted() (map[uint64]string, error) {
	at := map[uint64]string{}
	table, own, err := p.mountTable()
	if errors.Is(err, errDetached) { // the table no longer tells which file system it is
		return at, nil
	}
	if err != nil {
		return nil, err
	}
	for _, m := range mounts.TableOf(table) {
		isOfPool := m.Shows.Major == own.Major && m.Shows.Minor == own.Minor
		if isOfPool && m.Folder == "." && !container.IsOwnRoot(m.Path) {
			at[m.Subvolume] = m.Path
		}
	}
	return at, nil
}

// errDetached means that a pool was unmounted lazily after it had been opened.
var errDetached = fmt.Errorf("it is no longer mounted: %w", fs.ErrNotExist)

// mountTable returns the mounts of this process, and the one that the pool was opened on.
func (p *Pool) mountTable() (table []*mountinfo.Info, own *mountinfo.Info, err error) {
	table, err = mountinfo.GetMounts(nil)
	if err != nil {
		return nil, nil, sys.Fail("list mounts", mountTable, err)
	}
	ownID := p.MountID()
	i := slices.IndexFunc(table, func(m *mountinfo.Info) bool { return uint64(m.ID) == ownID })
	if i < 0 {
		return nil, nil, sys.Fail("find mount of", p.path, errDetached)
	}
	return table, table[i], nil
}

// mountedSubvolume returns the ID of the subvolume that m shows, or false if m is not on the file system of own.
func mountedSubvolume(m, own *mountinfo.Info) (uint64, bool) {
	_, value, _ := strings.Cut(m.VFSOptions, ",subvolid=")
	value, _, _ = strings.Cut(value, ",")
	id, err := strconv.ParseUint(value, 10, 64)
	return id, err == nil && m.Major == own.Major && m.Minor == own.Minor
}

// MountPointsIn returns the paths, relative to a subvolume, on which something is mounted through any
// mount of the file system.
func (p *Pool) MountPointsIn(subvolume uint64) ([]string, error) {
	table, own, err := p.mountTable()
	if err != nil {
		return nil, err
	}
	top, err := p.MountLocation(subvolume)
	if err != nil {
		return nil, err
	}
	prefix := strings.TrimSuffix(top.Path, "/") + "/"
	ofPool := map[int]*mountinfo.Info{}
	for _, m := range table {
		if _, ok := mountedSubvolume(m, own); ok {
			ofPool[m.ID] = m
		}
	}
	var paths []string
	for _, m := range table {
		parent := ofPool[m.Parent]
		if parent == nil {
			continue
		}
		fromTop := path.Join(parent.Root, strings.TrimPrefix(m.Mountpoint, parent.Mountpoint))
		if inside, ok := strings.CutPrefix(fromTop, prefix); ok && inside != "" {
			paths = append(paths, inside)
		}
	}
	return paths, nil
}

// MountLocation returns the top directory of a subvolume as the mount table names it.
func (p *Pool) MountLocation(subvolume uint64) (mounts.Location, error) {
	_, own, err := p.mountTable()
	if err != nil {
		return mounts.Location{}, err
	}
	top := mounts.Location{Major: own.Major, Minor: own.Minor, Path: "/"}
	if subvolume == fstree.TreeTop {
		return top, nil
	}
	f, err := readEnclosing(p.Root(), subvolume)
	if err != nil {
		return mounts.Location{}, err
	}
	name, _, err := f.nameOf(fstree.Location{Tree: fstree.TreeTop}, subvolume, fstree.FindDir(p.Root()))
	return top.Join(name), err
}
