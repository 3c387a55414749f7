package inplace

import (
	"context"
	"errors"
	"io"

	"btrmesh/btrfs/internal/fstree"
)

// verify reads the data that the plan restores. A reflink would hand on a damaged extent unread. report, which
// may be nil, receives the number of files that are done.
func (p *revertPlan) verify(ctx context.Context, report func(done, total int64)) error {
	buffer := make([]byte, 1<<20)
	for i, file := range p.restored {
		if err := p.readData(ctx, file, buffer); err != nil {
			return p.to.FailAt("read", file.Number, "", err)
		}
		if report != nil {
			report(int64(i+1), int64(len(p.restored)))
		}
	}
	return nil
}

// readData reads a file of the snapshot, apart from its holes.
func (p *revertPlan) readData(ctx context.Context, file fstree.FileInode, buffer []byte) error {
	data, err := p.to.Open(file)
	if err != nil {
		return err
	}
	defer data.Close() //nolint:errcheck // opened for reading
	for at := fstree.SkipHole(data, 0); at < int64(file.Size); at = fstree.SkipHole(data, at+int64(len(buffer))) {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if _, err := data.ReadAt(buffer, at); err != nil && !errors.Is(err, io.EOF) {
			return err
		}
	}
	return nil
}
