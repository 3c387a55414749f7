package inplace

import (
	"context"
	"errors"
	"path"
	"strings"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/internal/fstree"
	"btrmesh/internal/shell"
)

// pinGaps keeps the live files at paths of which the snapshot knows nothing; see [RevertRequest.Gaps].
func (p *revertPlanner) pinGaps(ctx context.Context, gaps btrfs.Gaps, toRoot fstree.FullInode) error {
	for _, at := range btrfs.GapPaths(gaps) {
		live, err := p.live.InodeAt(at)
		if err != nil {
			return err
		}
		if !live.IsFile() {
			continue
		}
		parent, err := p.live.InodeAt(path.Dir(at))
		if err != nil {
			return err
		}
		p.pins.opaque[fstree.EntryName{Dir: parent.Number, Name: path.Base(at)}] = true
	}
	for _, folder := range gaps.Unnamed {
		if err := p.pinGapFolder(ctx, folder, toRoot); err != nil {
			return err
		}
	}
	return nil
}

func (p *revertPlanner) pinGapFolder(ctx context.Context, folder btrfs.GapFolder, toRoot fstree.FullInode) error {
	if folder.Path == "." {
		return p.pinLacking(ctx, fstree.RootInode, toRoot, folder.Nested)
	}
	at := shell.UnescapePath(folder.Path)
	live, err := p.live.InodeAt(at)
	if err != nil || !live.IsDir() {
		return err
	}
	names := strings.Split(at, "/")
	way, err := p.resolveInSnapshot(names)
	if err != nil || len(way) < len(names) {
		return err
	}
	return p.pinLacking(ctx, live.Number, way[len(way)-1], folder.Nested)
}

// pinLacking keeps the regular files of a live directory that its counterpart in the snapshot lacks. A snapshot has the
// directories of all its gaps, so no other one needs a search.
func (p *revertPlanner) pinLacking(ctx context.Context, dir uint64, to fstree.FullInode, isNested bool) error {
	if ctx.Err() != nil || !to.IsDir() {
		return context.Cause(ctx)
	}
	entries, err := p.live.List(dir)
	if err != nil {
		return err
	}
	stored, err := p.to.NumbersByName(to)
	if err != nil {
		return err
	}
	for _, e := range entries {
		live, err := p.live.EntryInode(e.Number)
		if err != nil && !errors.Is(err, unix.ENOENT) { // ENOENT: deleted while a busy share is planned
			return err
		}
		if live.IsRegular() && stored[e.Name] == 0 {
			p.pins.opaque[fstree.EntryName{Dir: dir, Name: e.Name}] = true
		}
		if !live.IsDir() || !isNested {
			continue
		}
		inner, err := p.to.EntryInode(stored[e.Name])
		if err != nil {
			return err
		}
		if err := p.pinLacking(ctx, live.Number, inner, true); err != nil {
			return err
		}
	}
	return nil
}
