package inplace

import (
	"context"
	"errors"
	"io"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/internal/recyclebin"
	"btrmesh/internal/scramble"
)

// pinReadable keeps the new, readable files in and below a live directory, and reports whether there are any. to is the
// snapshot's inode at that path, or zero.
func (p *revertPlanner) pinReadable(ctx context.Context, live, to fstree.FullInode) (hasPinned bool, _ error) {
	entries, err := p.live.List(live.Number)
	if err != nil {
		return false, err
	}
	stored, err := p.to.NumbersByName(to)
	if err != nil {
		return false, err
	}
	for _, e := range entries {
		entry := fstree.EntryName{Dir: live.Number, Name: e.Name}
		if p.pins.opaque[entry] || recyclebin.Contains(e.Name) {
			continue
		}
		isPinned, err := p.pinReadableAt(ctx, entry, e.Number, stored[e.Name])
		if err != nil {
			return false, err
		}
		hasPinned = hasPinned || isPinned
	}
	return hasPinned, nil
}

// pinReadableAt is pinReadable for a directory entry of any type.
func (p *revertPlanner) pinReadableAt(ctx context.Context, entry fstree.EntryName, liveNumber, toNumber uint64) (isPinned bool, _ error) {
	if ctx.Err() != nil {
		return false, context.Cause(ctx)
	}
	live, err := p.live.EntryInode(liveNumber)
	if errors.Is(err, unix.ENOENT) { // deleted while a busy share is planned
		return false, nil
	}
	if err != nil {
		return false, err
	}
	if live.IsRegular() && toNumber == 0 {
		if isPinned, err = p.isNewAndReadable(entry.Name, live); isPinned {
			p.pins.opaque[entry] = true
		}
		return isPinned, err
	}
	if !live.IsDir() {
		return false, nil
	}
	to, err := p.to.EntryInode(toNumber)
	if err != nil || to.IsFile() {
		return false, err
	}
	if isPinned, err = p.pinReadable(ctx, live, to); isPinned {
		p.pins.kept[entry] = true
	}
	return isPinned, err
}

// isNewAndReadable reports whether a live file is readable, and not just one of the snapshot with another name.
func (p *revertPlanner) isNewAndReadable(name string, live fstree.FullInode) (bool, error) {
	twin, err := p.to.FileInode(live.Number)
	if err != nil || twin.IsSame(live.FileInode) {
		return false, err
	}
	head, err := p.readHead(live)
	if errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ESTALE) || errors.Is(err, unix.EIO) {
		return false, nil
	}
	return err == nil && scramble.IsReadable(name, head), err
}

func (p *revertPlanner) readHead(live fstree.FullInode) ([]byte, error) {
	file, err := p.live.Open(live.FileInode)
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	return io.ReadAll(io.LimitReader(file, scramble.HeadSize))
}
