package btrfs

import (
	"cmp"
	"fmt"
	"io/fs"
	"math"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// pins lists the entries of a live subvolume that a revert must leave in place.
type pins struct {
	opaque map[entryName]bool // neither entered nor changed: nested subvolumes, ignored files and .btrmesh
	kept   map[entryName]bool // directories that stay, even if the snapshot lacks them
	mounts map[entryName]bool // mount points
	moved  map[string]bool    // by path, the directories of the snapshot that are passed over
}

// pinRequest has the paths, relative to the share, that a revert must leave in place.
type pinRequest struct {
	keep    []string // see [RevertRequest.Keep]
	mounts  []string
	private string // .btrmesh, if it is in the share
}

// pinAll fills p.pins. It returns a NestedConflictError if the snapshot needs the place of a subvolume.
func (p *revertPlanner) pinAll(r pinRequest) error {
	subvolumes, err := p.share.nestedEntries()
	if err != nil {
		return err
	}
	var paths []string
	for entry := range subvolumes {
		at, err := p.share.pathOf(entry)
		if err != nil {
			return err
		}
		if r.private == "" || !strings.HasPrefix(at, r.private+"/") {
			p.pins.opaque[entry] = true
			paths = append(paths, at)
		}
	}
	slices.Sort(paths)
	for i, at := range append(paths, r.keep...) {
		if !isCleanRelative(at) || at == "." {
			return fail("keep", at, fs.ErrInvalid)
		}
		if !isWithin(at, p.folder) {
			continue
		}
		if err := p.checkVacant(at, i < len(paths)); err != nil {
			return err
		}
		if _, err := p.pin(at); err != nil {
			return err
		}
	}
	for _, at := range r.mounts {
		entry, err := p.pin(at)
		if err != nil {
			return err
		}
		p.pins.mounts[entry] = true
	}
	if r.private == "" {
		return nil
	}
	entry, err := p.pin(r.private)
	p.pins.opaque[entry] = true
	return err
}

// nestedEntries returns the IDs of the subvolumes that lie directly in t. It omits stubs.
func (t fileTree) nestedEntries() (map[entryName]uint64, error) {
	entries := map[entryName]uint64{}
	for it, err := range search(t.root, treeRoots, key{t.id, typeRootRef, 0}, key{t.id, typeRootRef, math.MaxUint64}) {
		if err != nil {
			return nil, err
		}
		var child tree
		child.readRootRef(t.id, it.data)
		entries[entryName{child.dir, child.name}] = it.offset
	}
	return entries, nil
}

// resolve returns the inodes along a path, as far as they exist. It stops after a file, a stub or a
// subvolume. The last two have only the number subvolumeEntry.
func (t fileTree) resolve(parts []string) ([]fullInode, error) {
	return t.resolveFrom(rootInode, parts)
}

// resolveInSnapshot is resolve for the counterpart of a path in the share.
func (t revertTrees) resolveInSnapshot(parts []string) ([]fullInode, error) {
	return t.to.resolveFrom(cmp.Or(t.toDir, rootInode), parts)
}

func (t fileTree) resolveFrom(dir uint64, parts []string) ([]fullInode, error) {
	var found []fullInode
	for _, name := range parts {
		number, err := t.lookup(dir, name)
		if err != nil || number == 0 {
			return found, err
		}
		if number == subvolumeEntry {
			return append(found, fullInode{fileInode: fileInode{number: number}}), nil
		}
		next, err := t.needInode(number)
		if err != nil {
			return nil, err
		}
		found = append(found, next)
		if !next.isDir() {
			break
		}
		dir = number
	}
	return found, nil
}

// checkVacant verifies that the snapshot has at most an empty directory at a path, and no file on the way. Where a
// subvolume exists, it may have a tree of directories, which a restore creates to reach the subvolumes further in.
func (p *revertPlanner) checkVacant(at string, exists bool) error {
	parts := strings.Split(at, "/")
	way, err := p.resolveInSnapshot(parts)
	if err != nil || len(way) == 0 || p.pins.moved[at] {
		return err
	}
	last := way[len(way)-1]
	isFile := !last.isDir() && last.number != subvolumeEntry
	hasEntries := last.isDir() && len(way) == len(parts) && last.size > 0
	if hasEntries && exists {
		if hasEntries, err = p.to.hasFiles(last.number); err != nil {
			return err
		}
	}
	if isFile || hasEntries {
		return &NestedConflictError{Path: at, IsFolder: hasEntries && exists}
	}
	return nil
}

// hasFiles reports whether there is anything but directories and stubs below a directory.
func (t fileTree) hasFiles(dir uint64) (bool, error) {
	for pending := []uint64{dir}; len(pending) > 0; pending = pending[1:] {
		entries, err := t.list(pending[0])
		if err != nil {
			return false, err
		}
		for _, entry := range entries {
			inode, err := t.entryInode(entry.number)
			if err != nil || inode.isFile() {
				return inode.isFile(), err
			}
			if inode.isDir() {
				pending = append(pending, inode.number)
			}
		}
	}
	return false, nil
}

// pin keeps the live directories along a path in place, and returns the last entry. It does nothing and
// returns zero if the share lacks the path.
func (p *revertPlanner) pin(at string) (entryName, error) {
	parts := strings.Split(at, "/")
	live, err := p.live.resolve(parts)
	if err != nil || len(live) < len(parts) {
		return entryName{}, err
	}
	to, err := p.resolveInSnapshot(parts)
	if err != nil {
		return entryName{}, err
	}
	var entry entryName
	dir := uint64(rootInode)
	for i, have := range live {
		entry = entryName{dir, parts[i]}
		// A snapshot taken into its own source changes this directory in a transaction that counts as shared.
		p.candidates[dir] = true
		if !have.isDir() && have.number != subvolumeEntry {
			break
		}
		p.pins.kept[entry] = true
		var want fullInode
		if i < len(to) {
			want = to[i]
		}
		if !have.isSame(want.fileInode) {
			p.disown(have)
			p.disown(want)
		}
		dir = have.number
	}
	return entry, nil
}

// checkNotPinned refuses to take a name away from a mount point or a directory that leads to one.
func (p *revertPlanner) checkNotPinned(entry entryName) error {
	if !p.pins.mounts[entry] && !p.pins.kept[entry] {
		return nil
	}
	return p.live.failAt("replace", entry.dir, entry.name, fmt.Errorf("something is mounted there: %w", unix.EBUSY))
}

// pinRequestFor finds the mount points and the private directory in a share.
func (p *Pool) pinRequestFor(share uint64, keep []string) (pinRequest, error) {
	mounts, err := p.mountPointsIn(share)
	if err != nil {
		return pinRequest{}, err
	}
	pool, err := locationOf(p.dir)
	if err != nil {
		return pinRequest{}, err
	}
	r := pinRequest{keep: keep, mounts: mounts}
	if pool.tree == share {
		r.private = path.Join(pool.path, DirName)
	}
	return r, nil
}
