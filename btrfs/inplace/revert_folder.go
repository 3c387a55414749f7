package inplace

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
)

// The revert of a folder pairs inodes only by name. A twin may have been moved out of the folder, and must stay there.

// The reasons to refuse a [RevertRequest.Folder].
var (
	ErrNoFolder      = errors.New("the snapshot has no such folder")
	ErrFolderBlocked = errors.New("its path leads through a file, a symbolic link, a subvolume or a mount point")
)

// compareFolder plans the steps for r.Folder, and for the missing directories above it.
func (p *revertPlanner) compareFolder(ctx context.Context, r RevertRequest, pinned pinRequest) error {
	isPrivate := pinned.private != "" && sys.IsWithin(r.Folder, pinned.private)
	if !sys.IsCleanRelative(r.Folder) || r.Folder == "." || isPrivate {
		return sys.Fail("select folder", r.Folder, fs.ErrInvalid)
	}
	names := strings.Split(r.Folder, "/")
	live, err := p.live.WayTo(names)
	if err != nil {
		return err
	}
	to, err := p.to.WayTo(names)
	if err != nil {
		return err
	}
	last := len(names)
	isMounted := slices.ContainsFunc(pinned.mounts, func(at string) bool { return sys.IsWithin(r.Folder, at) })
	isSubvolume := slices.ContainsFunc(live, func(i fstree.FullInode) bool { return i.Number == fstree.SubvolumeEntry })
	switch {
	case isMounted, isSubvolume, slices.ContainsFunc(live[:last], fstree.FullInode.IsFile):
		return ErrFolderBlocked
	case !to[last].IsDir() && !r.MayRemoveFolder:
		return ErrNoFolder
	}
	if to[last].Exists() {
		p.placeParents(names, live[:last], to[:last])
	}
	parent := &dirPair{live: live[last-1], to: to[last-1], depth: last - 1}
	if live[last].Exists() || to[last].Exists() {
		err = p.compareEntry(ctx, parent, names[last-1], live[last].Number, to[last].Number)
	}
	if parent.changed {
		p.unlock(parent.live)
	}
	return err
}

// placeParents pairs the directories above the folder, from the root down, and plans to create the missing ones.
func (p *revertPlanner) placeParents(names []string, live, to []fstree.FullInode) {
	for i, dir := range to {
		switch {
		case !live[i].Exists():
			above := &dirPair{live: live[i-1], to: to[i-1]}
			p.placements = append(p.placements, placement{
				Dir: above.to.Number, Name: names[i-1], number: dir.Number, depth: i - 1,
			})
			p.repairs[dir.Number] = p.flagsOfNew(above, fstree.FullInode{}, dir)
			p.unlock(above.live)
			p.Directories++
		case live[i].Mode&0o777 == unrepairedDirMode: // an interrupted revert has created it
			p.repair(live[i], dir)
		default:
			p.partners[dir.Number] = live[i].Handle()
		}
	}
}

// isLinkedOutside reports whether a live file may have another name that the revert leaves alone, so that it must not change.
func (p *revertPlanner) isLinkedOutside(live fstree.FullInode) (bool, error) {
	if !p.ignored.IsZero() {
		return live.Links > 1, nil
	}
	if p.folder == "" || live.Links < 2 {
		return false, nil
	}
	names, err := p.live.NamesOf(live.Number)
	if err != nil {
		return false, err
	}
	for _, name := range names {
		at, err := p.live.PathOf(name)
		if errors.Is(err, unix.ENOENT) { // deleted while a busy share is planned
			continue
		}
		if err != nil {
			return false, err
		}
		if !sys.IsWithin(at, p.folder) {
			return true, nil
		}
	}
	return false, nil
}

// CheckFolderIdle returns an [*InUseError] if a file below a directory of the share is open or mapped for writing.
// A folder that does not exist is idle.
func (p *Pool) CheckFolderIdle(ctx context.Context, share btrfs.Share, folder string) error {
	dir, err := p.OpenKnown(share.ID, share.UUID)
	if err != nil {
		return sys.Fail("open share", p.Path()+"/"+share.Name, err)
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	return checkIdle(ctx, fstree.Tree{Root: dir, ID: share.ID}, share.Name+"/"+folder, folder)
}

// findOpenFileIn is like FindOpenFile for the files below a directory.
func findOpenFileIn(ctx context.Context, t fstree.Tree, folder string, count func()) (uint64, error) {
	if err := btrfs.SyncFS(t.Root); err != nil { // the tree search does not see delayed entries
		return 0, err
	}
	way, err := t.WayTo(strings.Split(folder, "/"))
	if err != nil {
		return 0, err
	}
	for pending := []uint64{way[len(way)-1].Number}; len(pending) > 0; pending = pending[1:] {
		if ctx.Err() != nil {
			return 0, context.Cause(ctx)
		}
		switch inode, err := t.FindInode(pending[0]); {
		case err != nil:
			return 0, err
		case inode.IsRegular():
			if isOpen, err := t.StaysOpen(ctx, inode.Handle()); err != nil || isOpen {
				return inode.Number, t.FailAt("open", inode.Number, "", err)
			}
			count()
		case inode.IsDir():
			entries, err := t.List(inode.Number)
			if err != nil {
				return 0, err
			}
			for _, entry := range entries {
				pending = append(pending, entry.Number)
			}
		}
	}
	return 0, nil
}
