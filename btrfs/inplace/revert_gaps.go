package inplace

import (
	"path"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/internal/shell"
)

// pinGaps keeps the live files at paths of which the snapshot knows nothing; see [RevertRequest.Gaps].
func (p *revertPlanner) pinGaps(paths []string) error {
	for _, escaped := range paths {
		at := shell.UnescapePath(escaped)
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
	return nil
}
