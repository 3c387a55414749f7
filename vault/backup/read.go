package backup

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"syscall"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/inodes"
	"btrmesh/btrfs/snapshot/readahead"
	"btrmesh/vault/format"
)

// readSize is the number of bytes read at once where the length of a blob is not known or not needed.
const readSize = 128 << 10

// meter counts the bytes read from a snapshot, and holds the buffer for data that is only inspected.
type meter struct {
	bytes   int64
	missed  int64             // of those, the ones that differed from a stored blob, and are read again to be saved
	report  func(bytes int64) // may be nil
	matched func(bytes int64) // see Request.Matched
	scratch []byte
}

func (m *meter) add(bytes int64) {
	m.bytes += bytes
	if m.report != nil {
		m.report(m.bytes - m.missed)
	}
}

// readQueue has the steps of a walk that read files, and those that must wait for them.
type readQueue = readahead.Queue[inodes.File]

// fileReader reads one regular file. It opens the file only when data is needed.
type fileReader struct {
	source Source
	meter  *meter
	path   string
	inode  inodes.Inode
	open   func() (inodes.File, error) // set while its job runs
}

// job returns a job that calls read. ranges are those that it expects to read.
func (r *fileReader) job(ranges []inodes.Range, read func() error) readahead.Job[inodes.File] {
	const bytesPerEntry = 128 // less than an entry takes: inline data needs no read-ahead, and gains from small batches
	if r.inode.Inline != nil {
		ranges = nil
	}
	return readahead.Job[inodes.File]{
		Inode: r.inode.Number, Ranges: ranges, Weight: len(r.inode.Inline) / bytesPerEntry,
		Open: func() (inodes.File, error) { return r.source.Open(r.inode) },
		Do: func(open func() (inodes.File, error)) error {
			r.open = open
			return read()
		},
	}
}

// readAt fills buffer. It does not count the bytes.
func (r *fileReader) readAt(ctx context.Context, buffer []byte, offset int64) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	file, err := r.open()
	if err != nil {
		return readError(r.source, r.path, offset, err)
	}
	n, err := file.ReadAt(buffer, offset)
	if n < len(buffer) {
		return readError(r.source, r.path, offset+int64(n), err)
	}
	return nil
}

// scan passes a range to visit in pieces, each of which is valid only during the call.
func (r *fileReader) scan(ctx context.Context, part inodes.Range, visit func([]byte)) error {
	if need := min(part.Len(), readSize); int64(len(r.meter.scratch)) < need {
		r.meter.scratch = make([]byte, need)
	}
	for at := part.Start; at < part.End; at += readSize {
		piece := r.meter.scratch[:min(part.End-at, readSize)]
		if err := r.readAt(ctx, piece, at); err != nil {
			return err
		}
		r.meter.add(int64(len(piece)))
		visit(piece)
	}
	return nil
}

// holds reports whether a range has the content of a blob.
func (r *fileReader) holds(ctx context.Context, part inodes.Range, blob format.ID) (bool, error) {
	sum := sha256.New()
	if err := r.scan(ctx, part, func(piece []byte) { _, _ = sum.Write(piece) }); err != nil {
		return false, err
	}
	isSame := format.ID(sum.Sum(nil)) == blob
	if isSame && r.meter.matched != nil {
		r.meter.matched(part.Len())
	}
	return isSame, nil
}

// readError adds the path to an error of a Source, and marks damage on the disk.
func readError(source Source, path string, offset int64, err error) error {
	if errors.Is(err, syscall.EIO) {
		snapshot, _ := source.UUIDs()
		return &btrfs.UnreadableError{Snapshot: snapshot, Path: path, Offset: offset}
	}
	return fmt.Errorf("read %.200q: %w", path, err)
}
