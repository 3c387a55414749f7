package btrfs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
	"btrmesh/internal/shell"
)

// SEND cannot pass over a file. A share with an unreadable file therefore gets a snapshot from which that file is deleted before
// the snapshot has its name. Every copy of it is then exact, and needs no rule of its own to be sent, resumed or verified.

// Gap is one name of a file whose data cannot be read. It is stored as JSON, so its fields may only be added to.
type Gap struct {
	Path   string `json:"path"` // relative to the share, and escaped as by shell.EscapePath
	Inode  uint64 `json:"inode"`
	Offset int64  `json:"offset,omitempty"` // at most probeBytes before a byte that cannot be read
}

// probeBytes covers the largest folio, all of which fails with one of its blocks.
const probeBytes = 4 << 20

// GapSearch says where [Pool.FindGaps] looks.
type GapSearch struct {
	Known      []Gap
	WholeFiles bool             // a Known file that is readable at its offset is read in full
	Failed     *UnreadableError // of a snapshot of the share; may be nil
	Since      uint64           // unless it is zero, all data from this transaction on is read too
}

// FindGaps returns the files of a live share that are unreadable now, in the order of their inodes.
func (p *Pool) FindGaps(ctx context.Context, share Share, search GapSearch) (_ []Gap, err error) {
	defer sys.WrapError("find unreadable files in", share.Name, &err)
	root, err := p.OpenKnown(share.ID, share.UUID)
	if err != nil {
		return nil, err
	}
	defer root.Close() //nolint:errcheck // opened for reading
	return findGaps(ctx, fstree.Tree{Root: root, ID: share.ID}, search)
}

func findGaps(ctx context.Context, tree fstree.Tree, search GapSearch) ([]Gap, error) {
	f := gapFinder{tree: tree, buffer: make([]byte, probeBytes), isFound: map[uint64]bool{}}
	for _, gap := range search.Known {
		if err := f.probe(ctx, Extent{gap.Inode, gap.Offset, probeBytes}); err != nil {
			return nil, err
		}
		if !search.WholeFiles {
			continue
		}
		if err := f.probe(ctx, Extent{gap.Inode, 0, math.MaxInt64}); err != nil {
			return nil, err
		}
	}
	if search.Failed != nil {
		inode, err := tree.InodeAt(search.Failed.Path)
		if err != nil {
			return nil, err
		}
		if err := f.probe(ctx, Extent{inode.Number, search.Failed.Offset, probeBytes}); err != nil {
			return nil, err
		}
	}
	if search.Since != 0 {
		for extent, err := range Written(tree.Root, search.Since, fstree.RootInode, fstree.LastFreeID) {
			if err != nil {
				return nil, err
			}
			if err := f.probe(ctx, extent); err != nil {
				return nil, err
			}
		}
	}
	slices.SortFunc(f.gaps, func(a, b Gap) int { return cmp.Or(cmp.Compare(a.Inode, b.Inode), cmp.Compare(a.Path, b.Path)) })
	return f.gaps, nil
}

// gapFinder collects the unreadable files of one subvolume.
type gapFinder struct {
	tree    fstree.Tree
	buffer  []byte
	gaps    []Gap
	isFound map[uint64]bool // by inode
}

// probe reads an extent from the disk, and adds the names of its file if that fails. The file need not exist.
func (f *gapFinder) probe(ctx context.Context, e Extent) error {
	if e.Inode == 0 || f.isFound[e.Inode] {
		return nil
	}
	inode, err := f.tree.FindInode(e.Inode)
	if err != nil || !inode.IsRegular() {
		return err
	}
	file, err := f.tree.OpenHandle(inode.Handle(), unix.O_RDONLY|unix.O_NOATIME)
	if errors.Is(err, unix.ENOENT) {
		return nil
	}
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	for at, end := e.Offset, e.Offset+e.Len; at < end; at += probeBytes {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		// Cached pages would hide the damage. The kernel drops only the folios that lie wholly in the range.
		if err := unix.Fadvise(int(file.Fd()), at/probeBytes*probeBytes, 2*probeBytes, unix.FADV_DONTNEED); err != nil {
			return os.NewSyscallError("fadvise", err)
		}
		n, err := file.ReadAt(f.buffer[:min(end-at, probeBytes)], at)
		switch {
		case errors.Is(err, unix.EIO):
			return f.add(e.Inode, at+int64(n))
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		}
	}
	return nil
}

func (f *gapFinder) add(inode uint64, offset int64) error {
	names, err := f.tree.NamesOf(inode)
	if err != nil {
		return err
	}
	for _, name := range names {
		at, err := f.tree.PathOf(name)
		if err != nil {
			return err
		}
		f.gaps = append(f.gaps, Gap{Path: shell.EscapePath(at), Inode: inode, Offset: offset})
	}
	f.isFound[inode] = true
	return nil
}

// leaveOut deletes those of the suspects from a draft that are unreadable, and returns them.
func leaveOut(ctx context.Context, draft fstree.Tree, suspects []Gap) ([]Gap, error) {
	gaps, err := findGaps(ctx, draft, GapSearch{Known: suspects})
	if err != nil {
		return nil, err
	}
	for _, gap := range gaps {
		at := shell.UnescapePath(gap.Path)
		file, err := sys.OpenBeneath(draft.Root, at, unix.O_RDONLY, 0)
		if err == nil {
			_, err = Unlock(file)
			err = errors.Join(err, file.Close(), removeUnnoticed(ctx, draft.Root, at))
		}
		if err != nil {
			return nil, fmt.Errorf("leave out %.200q: %w", at, err)
		}
	}
	return gaps, nil
}
