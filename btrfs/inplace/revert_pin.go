package inplace

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
)

// pins lists the entries of a live subvolume that a revert must leave in place.
type pins struct {
	opaque map[fstree.EntryName]bool // neither entered nor changed: nested subvolumes, ignored files and .btrmesh
	kept   map[fstree.EntryName]bool // directories that stay, even if the snapshot lacks them
	mounts map[fstree.EntryName]bool // mount points
	moved  map[string]bool           // by path, the directories of the snapshot that are passed over
}

// pinRequest has the paths, relative to the share, that a revert must leave in place.
type pinRequest struct {
	keep    []string // see [RevertRequest.Keep]
	mounts  []string
	private string // .btrmesh, if it is in the share
}

// pinAll fills p.pins. It returns a NestedConflictError if the snapshot needs the place of a subvolume.
func (p *revertPlanner) pinAll(r pinRequest) error {
	subvolumes, err := p.share.NestedEntries()
	if err != nil {
		return err
	}
	var paths []string
	for entry := range subvolumes {
		at, err := p.share.PathOf(entry)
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
		if !sys.IsCleanRelative(at) || at == "." {
			return sys.Fail("keep", at, fs.ErrInvalid)
		}
		if !sys.IsWithin(at, p.folder) {
			continue
		}
		if err := p.checkVacant(at, i < len(paths)); err != nil {
			return err
		}
		if _, err := p.pin(at); err != nil {
			return err
		}
	}
	if err := p.pinMounts(r.mounts); err != nil || r.private == "" {
		return err
	}
	entry, err := p.pin(r.private)
	p.pins.opaque[entry] = true
	return err
}

// pinInTop is pinAll for the top of a pool. Each subvolume in it is another share, and stays whatever the snapshot has there.
func (p *revertPlanner) pinInTop(r pinRequest) error {
	private, err := btrfs.PrivateEntries(p.share.Root)
	if err != nil {
		return err
	}
	for _, name := range private {
		p.pins.opaque[fstree.EntryName{Dir: fstree.RootInode, Name: name}] = true
	}
	subvolumes, err := p.share.NestedEntries()
	if err != nil {
		return err
	}
	for entry := range subvolumes {
		at, err := p.share.PathOf(entry)
		if errors.Is(err, unix.ENOENT) { // runs continue in .btrmesh
			continue
		}
		if err != nil {
			return err
		}
		if first, _, _ := strings.Cut(at, "/"); slices.Contains(private, first) {
			continue
		}
		p.pins.opaque[entry] = true
		if entry.Dir == fstree.RootInode {
			continue
		}
		if _, err := p.pin(path.Dir(at)); err != nil { // a saved snapshot has no stub to pin
			return err
		}
	}
	return p.pinMounts(r.mounts)
}

func (p *revertPlanner) pinMounts(mounts []string) error {
	for _, at := range mounts {
		entry, err := p.pin(at)
		if err != nil {
			return err
		}
		p.pins.mounts[entry] = true
	}
	return nil
}

// resolveInSnapshot is resolve for the counterpart of a path in the share.
func (t revertTrees) resolveInSnapshot(parts []string) ([]fstree.FullInode, error) {
	return t.to.ResolveFrom(cmp.Or(t.toDir, fstree.RootInode), parts)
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
	isFile := !last.IsDir() && last.Number != fstree.SubvolumeEntry
	hasEntries := last.IsDir() && len(way) == len(parts) && last.Size > 0
	if hasEntries && exists {
		if hasEntries, err = hasFiles(p.to, last.Number); err != nil {
			return err
		}
	}
	if isFile || hasEntries {
		return &NestedConflictError{Path: at, IsFolder: hasEntries && exists}
	}
	return nil
}

// hasFiles reports whether there is anything but directories and stubs below a directory.
func hasFiles(t fstree.Tree, dir uint64) (bool, error) {
	for pending := []uint64{dir}; len(pending) > 0; pending = pending[1:] {
		entries, err := t.List(pending[0])
		if err != nil {
			return false, err
		}
		for _, entry := range entries {
			inode, err := t.EntryInode(entry.Number)
			if err != nil || inode.IsFile() {
				return inode.IsFile(), err
			}
			if inode.IsDir() {
				pending = append(pending, inode.Number)
			}
		}
	}
	return false, nil
}

// pin keeps the live directories along a path in place, and returns the last entry. It does nothing and
// returns zero if the share lacks the path.
func (p *revertPlanner) pin(at string) (fstree.EntryName, error) {
	parts := strings.Split(at, "/")
	live, err := p.live.Resolve(parts)
	if err != nil || len(live) < len(parts) {
		return fstree.EntryName{}, err
	}
	to, err := p.resolveInSnapshot(parts)
	if err != nil {
		return fstree.EntryName{}, err
	}
	var entry fstree.EntryName
	dir := uint64(fstree.RootInode)
	for i, have := range live {
		entry = fstree.EntryName{Dir: dir, Name: parts[i]}
		// A snapshot taken into its own source changes this directory in a transaction that counts as shared.
		p.candidates[dir] = true
		if !have.IsDir() && have.Number != fstree.SubvolumeEntry {
			break
		}
		p.pins.kept[entry] = true
		var want fstree.FullInode
		if i < len(to) {
			want = to[i]
		}
		if !have.IsSame(want.FileInode) {
			p.disown(have)
			p.disown(want)
		}
		dir = have.Number
	}
	return entry, nil
}

// checkNotPinned refuses to take a name away from a mount point or a directory that leads to one.
func (p *revertPlanner) checkNotPinned(entry fstree.EntryName) error {
	if !p.pins.mounts[entry] && !p.pins.kept[entry] {
		return nil
	}
	return p.live.FailAt("replace", entry.Dir, entry.Name, fmt.Errorf("something is mounted there: %w", unix.EBUSY))
}

// pinRequestFor finds the mount points and the private directory in a share.
func (p *Pool) pinRequestFor(share uint64, keep []string) (pinRequest, error) {
	mounts, err := p.MountPointsIn(share)
	if err != nil {
		return pinRequest{}, err
	}
	pool, err := fstree.LocationOf(p.Root())
	if err != nil {
		return pinRequest{}, err
	}
	r := pinRequest{keep: keep, mounts: mounts}
	if pool.Tree == share {
		r.private = path.Join(pool.Path, btrfs.DirName)
	}
	return r, nil
}
