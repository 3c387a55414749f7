package backup

import (
	"context"
	"sync/atomic"

	"btrmesh/btrfs/snapshot/inodes"
	"btrmesh/vault/format"
	"btrmesh/vault/repo"
	"btrmesh/vault/tree"
)

// Estimate returns the bytes that Write would add to the parent, before compression and deduplication. It reads only
// metadata. Blobs outside the parent count as new, because a prune may delete them first.
func Estimate(ctx context.Context, vault *repo.Reader, r Request) (int64, error) {
	w, old, err := newWalker(ctx, vault, r)
	if err != nil {
		return 0, err
	}
	w.tally = new(tally)
	err = w.walk(ctx, w.tally, nil, new(tree.Node), old)
	return w.tally.bytes.Load(), err
}

// tally is a tree.Saver that only adds up sizes.
type tally struct{ bytes atomic.Int64 }

func (t *tally) Save(_ context.Context, _ format.BlobType, data []byte) (format.ID, error) {
	t.bytes.Add(int64(len(data)))
	return format.Hash(data), nil
}

// newBytes returns the size of the file without its holes and the old blobs whose extents are unchanged.
func (f *fileWriter) newBytes(holes []inodes.Range) int64 {
	size := f.reader.inode.Size
	bytes := size
	for _, hole := range holes {
		bytes -= hole.Len()
	}
	for _, span := range f.old {
		blob := rangeOf(span.Extent)
		isData := !span.IsHole && blob.End <= size && len(overlapping(holes, blob)) == 0
		if isData && len(overlapping(f.differences, blob)) == 0 && f.isIndexed(span.Blob) {
			bytes -= blob.Len()
		}
	}
	return bytes
}
