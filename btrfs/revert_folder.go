package btrfs

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// The revert of a folder pairs inodes only by name. A twin may have been moved out of the folder, and must stay there.

// The reasons to refuse a [RevertRequest.Folder].
var (
	ErrNoFolder      = errors.New("the snapshot has no such folder")
	ErrFolderBlocked = errors.New("its path leads through a file, a symbolic link, a subvolume or a mount point")
)

// isWithin reports whether a path is dir or lies below it. Every path lies below "".
func isWithin(name, dir string) bool {
	return dir == "" || name == dir || strings.HasPrefix(name, dir+"/")
}

// wayTo returns the root and one inode for each element of a path. Those that do not exist are zero.
func (t fileTree) wayTo(names []string) ([]fullInode, error) {
	root, err := t.needInode(rootInode)
	if err != nil {
		return nil, err
	}
	found, err := t.resolve(names)
	return slices.Concat([]fullInode{root}, found, make([]fullInode, len(names)-len(found))), err
}

// compareFolder plans the steps for r.Folder, and for the missing directories above it.
func (p *revertPlanner) compareFolder(ctx context.Context, r RevertRequest, pinned pinRequest) error {
	isPrivate := pinned.private != "" && isWithin(r.Folder, pinned.private)
	if !isCleanRelative(r.Folder) || r.Folder == "." || isPrivate {
		return fail("select folder", r.Folder, fs.ErrInvalid)
	}
	names := strings.Split(r.Folder, "/")
	live, err := p.live.wayTo(names)
	if err != nil {
		return err
	}
	to, err := p.to.wayTo(names)
	if err != nil {
		return err
	}
	last := len(names)
	isMounted := slices.ContainsFunc(pinned.mounts, func(at string) bool { return isWithin(r.Folder, at) })
	isSubvolume := slices.ContainsFunc(live, func(i fullInode) bool { return i.number == subvolumeEntry })
	switch {
	case isMounted, isSubvolume, slices.ContainsFunc(live[:last], fullInode.isFile):
		return ErrFolderBlocked
	case !to[last].isDir() && !r.MayRemoveFolder:
		return ErrNoFolder
	}
	if to[last].exists() {
		p.placeParents(names, live[:last], to[:last])
	}
	parent := &dirPair{live: live[last-1], to: to[last-1], depth: last - 1}
	if live[last].exists() || to[last].exists() {
		err = p.compareEntry(ctx, parent, names[last-1], live[last].number, to[last].number)
	}
	if parent.changed {
		p.unlock(parent.live)
	}
	return err
}

// placeParents pairs the directories above the folder, from the root down, and plans to create the missing ones.
func (p *revertPlanner) placeParents(names []string, live, to []fullInode) {
	for i, dir := range to {
		switch {
		case !live[i].exists():
			above := &dirPair{live: live[i-1], to: to[i-1]}
			p.placements = append(p.placements, placement{entryName: entryName{above.to.number, names[i-1]}, number: dir.number, depth: i - 1})
			p.repairs[dir.number] = p.flagsOfNew(above, fullInode{}, dir)
			p.unlock(above.live)
			p.Directories++
		case live[i].mode&0o777 == unrepairedDirMode: // an interrupted revert has created it
			p.repair(live[i], dir)
		default:
			p.partners[dir.number] = live[i].handle()
		}
	}
}

// isLinkedOutside reports whether a live file may have another name that the revert leaves alone, so that it must not change.
func (p *revertPlanner) isLinkedOutside(live fullInode) (bool, error) {
	if !p.ignored.IsZero() {
		return live.links > 1, nil
	}
	if p.folder == "" || live.links < 2 {
		return false, nil
	}
	names, err := p.live.namesOf(live.number)
	if err != nil {
		return false, err
	}
	for _, name := range names {
		at, err := p.live.pathOf(name)
		if errors.Is(err, unix.ENOENT) { // deleted while a busy share is planned
			continue
		}
		if err != nil {
			return false, err
		}
		if !isWithin(at, p.folder) {
			return true, nil
		}
	}
	return false, nil
}

// CheckFolderIdle returns an [*InUseError] if a file below a directory of the share is open or mapped for writing.
// A folder that does not exist is idle.
func (p *Pool) CheckFolderIdle(ctx context.Context, share Share, folder string) error {
	dir, err := p.openKnown(share.ID, share.UUID)
	if err != nil {
		return fail("open share", p.path+"/"+share.Name, err)
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	return fileTree{dir, share.ID}.checkIdle(ctx, share.Name+"/"+folder, folder)
}

// findOpenFileIn is like findOpenFile for the files below a directory.
func (t fileTree) findOpenFileIn(ctx context.Context, folder string, count func()) (uint64, error) {
	if err := SyncFS(t.root); err != nil { // the tree search does not see delayed entries
		return 0, err
	}
	way, err := t.wayTo(strings.Split(folder, "/"))
	if err != nil {
		return 0, err
	}
	for pending := []uint64{way[len(way)-1].number}; len(pending) > 0; pending = pending[1:] {
		if ctx.Err() != nil {
			return 0, context.Cause(ctx)
		}
		switch inode, err := t.findInode(pending[0]); {
		case err != nil:
			return 0, err
		case inode.isRegular():
			if isOpen, err := t.staysOpen(ctx, inode.handle()); err != nil || isOpen {
				return inode.number, t.failAt("open", inode.number, "", err)
			}
			count()
		case inode.isDir():
			entries, err := t.list(inode.number)
			if err != nil {
				return 0, err
			}
			for _, entry := range entries {
				pending = append(pending, entry.number)
			}
		}
	}
	return 0, nil
}
