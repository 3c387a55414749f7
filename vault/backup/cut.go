package backup

import (
	"context"

	"github.com/restic/chunker"

	"btrmesh/btrfs/snapshot/inodes"
)

const (
	smallestBlob = 64 << 10
	largestBlob  = chunker.MaxSize
	// wantedBlobs is the number of blobs above which a file gets larger ones. Any change to a directory stores the IDs of
	// all blobs in it again.
	wantedBlobs = 1 << 16
)

// blobSizes holds the sizes of a file's new blobs, in bytes.
type blobSizes struct {
	small   int64 // of the equal blobs for data that is modified in place
	minimum int64 // of the blobs that are cut by content; they average 1 MiB more
}

func blobSizesFor(fileSize int64) blobSizes {
	small := int64(smallestBlob)
	for small < largestBlob && fileSize > small*wantedBlobs {
		small *= 2
	}
	return blobSizes{small: small, minimum: min(max(small, chunker.MinSize), largestBlob/2)}
}

// cut saves a range as new blobs.
func (f *fileWriter) cut(ctx context.Context, gap inodes.Range) error {
	// A small write spoils a whole blob, and the next write is likely to be near it.
	modified := coveredBytes(f.differences, gap)
	isModifiedInPlace := modified > 0 && modified < gap.Len()/2
	if f.reader.inode.NoCOW || isModifiedInPlace {
		return f.cutSmall(ctx, gap)
	}
	return f.cutByContent(ctx, gap)
}

// cutSmall cuts at multiples of the small size.
func (f *fileWriter) cutSmall(ctx context.Context, gap inodes.Range) error {
	for gap.Len() > 0 {
		end := min(gap.Start-gap.Start%f.sizes.small+f.sizes.small, gap.End)
		if err := f.saveRange(ctx, inodes.Range{Start: gap.Start, End: end}); err != nil {
			return err
		}
		gap.Start = end
	}
	return nil
}

// cutByContent cuts as restic does, so that copied and shifted data gives the same blobs.
func (f *fileWriter) cutByContent(ctx context.Context, gap inodes.Range) error {
	if gap.Len() > f.sizes.minimum {
		splitter := chunker.NewBase(f.polynomial, chunker.WithBaseBoundaries(uint(f.sizes.minimum), largestBlob))
		for gap.Len() > f.sizes.minimum {
			length, err := f.saveUpToSplit(ctx, splitter, gap)
			if err != nil {
				return err
			}
			gap.Start += length
		}
	}
	if gap.Len() == 0 {
		return nil
	}
	return f.saveRange(ctx, gap)
}

// saveUpToSplit saves the first blob of a range and returns its length.
func (f *fileWriter) saveUpToSplit(ctx context.Context, splitter *chunker.BaseChunker, gap inodes.Range) (int64, error) {
	data, err := f.pipeline.buffer(ctx, f.sizes.minimum)
	if err != nil {
		return 0, err
	}
	for step := f.sizes.minimum; int64(len(data)) < gap.Len(); step = readSize {
		have := len(data)
		more := int(min(step, gap.Len()-int64(have)))
		data = extend(data, more, gap.Len())
		if err := f.reader.readAt(ctx, data[have:], gap.Start+int64(have)); err != nil {
			return 0, err
		}
		if split := splitter.NextSplitPoint(data[have:]); split >= 0 {
			data = data[:have+split] // the next blob reads the rest again, from the page cache
			break
		}
	}
	return int64(len(data)), f.submit(ctx, gap.Start, data)
}

// extend lengthens the buffer of a blob that will have at most limit bytes. It grows in few steps, because each leaves garbage.
func extend(data []byte, more int, limit int64) []byte {
	length := len(data) + more
	if length <= cap(data) {
		return data[:length]
	}
	room := int64(usualBlob)
	if length > usualBlob {
		room = largestBlob + readSize
	}
	return append(make([]byte, 0, min(room, limit)), data...)[:length]
}

// saveRange saves a range as one blob.
func (f *fileWriter) saveRange(ctx context.Context, blob inodes.Range) error {
	data, err := f.pipeline.buffer(ctx, blob.Len())
	if err != nil {
		return err
	}
	data = data[:blob.Len()]
	if err := f.reader.readAt(ctx, data, blob.Start); err != nil {
		return err
	}
	return f.submit(ctx, blob.Start, data)
}

func (f *fileWriter) submit(ctx context.Context, offset int64, data []byte) error {
	f.meter.add(int64(len(data)))
	return f.pipeline.saveBlob(ctx, f.content, offset, data)
}
