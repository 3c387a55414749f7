package backup

import (
	"context"
	"fmt"

	"btrmesh/btrfs/snapshot/inodes"
	"btrmesh/vault/tree"
)

// After patientMisses old blobs in a row have turned out to differ, only one in missInterval is still hashed. A file that was
// rewritten is then not hashed twice, and one that was defragmented and edited is still recognised.
const (
	patientMisses = 8
	missInterval  = 16
)

// spansPerEntry is the number of spans or ranges that take about as much memory as a directory entry.
const spansPerEntry = 8

// fileWriter divides one regular file into holes, old blobs and new blobs, from its start to its end.
type fileWriter struct {
	*walker
	reader  *fileReader
	content *content
	sizes   blobSizes

	old         []tree.Span    // the spans of the earlier version that have not been passed yet
	oldSize     int64          // bytes
	differences []inodes.Range // from the earlier version; the whole file if they are unknown
	misses      int            // consecutive old blobs that were not kept
}

// storeFile plans to hand the new blobs of a file to the pipeline. The layout that it returns is filled by then.
func (w *walker) storeFile(ctx context.Context, at string, inode inodes.Inode, old version) (*content, error) {
	if inode.Size > maxFileSize {
		return nil, fmt.Errorf("store %.200q: %w", at, ErrFileTooLarge)
	}
	reader := &fileReader{source: w.source, meter: w.meter, path: at, inode: inode}
	f := &fileWriter{walker: w, reader: reader, content: &content{}, sizes: blobSizesFor(inode.Size)}
	if err := f.compareWith(ctx, old); err != nil {
		return nil, readError(w.source, at, 0, err)
	}
	holes, err := w.source.Holes(ctx, inode)
	if err != nil {
		return nil, readError(w.source, at, 0, err)
	}
	holes = largestHoles(holes)
	if w.tally != nil {
		w.tally.bytes.Add(f.newBytes(holes))
		return f.content, nil
	}
	var newData []inodes.Range
	for _, changed := range f.differences {
		newData = append(newData, uncovered(holes, changed)...)
	}
	job := reader.job(newData, func() error { return f.store(ctx, holes) })
	job.Weight += (len(f.old) + len(holes) + len(newData)) / spansPerEntry
	return f.content, w.reads.Add(ctx, job)
}

// store reads the file, and hands its new blobs to the pipeline.
func (f *fileWriter) store(ctx context.Context, holes []inodes.Range) error {
	var next int64
	for _, hole := range holes {
		if err := f.storeData(ctx, inodes.Range{Start: next, End: hole.Start}); err != nil {
			return err
		}
		f.content.add(tree.Span{Extent: extentOf(hole), IsHole: true})
		next = hole.End
	}
	return f.storeData(ctx, inodes.Range{Start: next, End: f.reader.inode.Size})
}

// compareWith finds the blobs of the earlier version and the ranges that differ from it.
func (f *fileWriter) compareWith(ctx context.Context, old version) (err error) {
	f.differences = []inodes.Range{{End: f.reader.inode.Size}}
	if old.node == nil || !old.node.IsRegular() {
		return nil
	}
	f.old = layoutOf(old.node, f.index)
	f.oldSize = old.node.Size
	if old.number != 0 && !f.reread {
		f.differences, err = f.source.Differences(ctx, f.reader.inode, old.number)
	}
	return err
}

// layoutOf returns the spans of a stored file, or nil if they are not known.
func layoutOf(node *tree.Node, index tree.Sizer) []tree.Span {
	spans, err := node.Layout(index)
	if err != nil {
		return nil
	}
	return spans
}

// storeData covers a range without holes. It keeps the old blobs that still apply and cuts the gaps between them.
func (f *fileWriter) storeData(ctx context.Context, data inodes.Range) error {
	next := data.Start
	for len(f.old) > 0 && f.old[0].Offset < data.End {
		span := f.old[0]
		f.old = f.old[1:]
		applies, err := f.stillApplies(ctx, span, data)
		if err != nil {
			return err
		}
		if !applies {
			continue
		}
		if err := f.cut(ctx, inodes.Range{Start: next, End: span.Offset}); err != nil {
			return err
		}
		if err := f.keep(ctx, span); err != nil {
			return err
		}
		next = span.Offset + span.Length
	}
	return f.cut(ctx, inodes.Range{Start: next, End: data.End})
}

// stillApplies reports whether an old blob lies within data and has the file's present content. Different extents do not
// prove different bytes, as after a defragmentation, so such a blob is hashed.
func (f *fileWriter) stillApplies(ctx context.Context, span tree.Span, data inodes.Range) (bool, error) {
	blob := rangeOf(span.Extent)
	if span.IsHole || blob.Start < data.Start || blob.End > data.End {
		return false, nil
	}
	// Otherwise a log would gain a tiny blob with each run.
	isShortTail := blob.End == f.oldSize && blob.End < data.End && blob.Len() < f.sizes.small
	if isShortTail && f.isIndexed(span.Blob) {
		return false, nil
	}
	applies := len(overlapping(f.differences, blob)) == 0
	if !applies && (f.misses < patientMisses || f.misses%missInterval == 0) {
		var err error
		applies, err = f.reader.holds(ctx, blob, span.Blob)
		if err != nil {
			return false, err
		}
		if !applies {
			f.meter.missed += blob.Len()
		}
	}
	f.misses++
	if applies {
		f.misses = 0
	}
	return applies, nil
}

// keep reuses an old blob. If the vault has lost it, it is saved again, which also heals the older snapshots.
func (f *fileWriter) keep(ctx context.Context, span tree.Span) error {
	if !f.isIndexed(span.Blob) {
		return f.saveRange(ctx, rangeOf(span.Extent))
	}
	f.content.add(span)
	return nil
}
