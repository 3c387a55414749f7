package inplace

import (
	"path"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/internal/fstree"
)

// A folder of the snapshot may have become a nested subvolume. The revert of the outer subvolume passes over it, and
// that of the inner one starts from it.

// startAt makes a directory of the snapshot the counterpart of the share's top.
func (t *revertTrees) startAt(dir string) error {
	top, err := t.to.InodeAt(dir)
	if err != nil {
		return err
	}
	if !top.IsDir() {
		return ErrNoFolder
	}
	t.toDir = top.Number
	return nil
}

// passOver pins the places of the folders that the snapshot has among dirs, which may be nil.
func (p *revertPlanner) passOver(dirs *btrfs.Directories) error {
	if dirs == nil {
		return nil
	}
	for _, at := range dirs.Paths {
		names := strings.Split(at, "/")
		way, err := p.resolveInSnapshot(names)
		if err != nil {
			return err
		}
		if len(way) < len(names) || !way[len(way)-1].IsDir() {
			continue
		}
		parent, err := p.live.InodeAt(path.Dir(at))
		if err != nil {
			return err
		}
		if parent.IsDir() {
			p.pins.opaque[fstree.EntryName{Dir: parent.Number, Name: path.Base(at)}] = true
			p.pins.moved[at] = true
		}
	}
	return nil
}
