// Package delta shrinks an incremental send stream by removing data that the receiver already has.
//
// The kernel sends a rewritten file whole. A [Filter] compares the written data with the file's base,
// which is the file at the same path in the parent snapshot, and replaces equal ranges with clone
// commands. Hashes only suggest where to look: every cloned byte has been compared. Writes of zeros
// become holes.
//
// Metadata commands are never added, changed or reordered, and data stays in ascending order. A
// [sendstream.Position] therefore means the same with and without the filter.
package delta

import (
	"bytes"
	"fmt"
	"io"
	"sync/atomic"

	"btrmesh/btrfs/internal/decompress"
	"btrmesh/btrfs/sendstream"
)

// minRun is the number of consecutive bytes that a stream must write before the filter examines them.
// Small files and scattered overwrites would cost a seek on both sides and save little.
const minRun = 32 << 10

// Base is a regular file in the parent snapshot.
type Base interface {
	io.ReaderAt
	io.Closer
	Size() int64
}

// Config describes the stream of a Filter.
type Config struct {
	// Open opens the base at a path. It returns nil and no error if there is no regular file.
	Open func(path string) (Base, error)
	// Restored is zero unless the share was rolled back since the parent.
	Restored Restored
	// Holes permits commands that punch holes, which need stream version 2.
	Holes bool
	// Saved is increased by the bytes of data that the filter removes from the stream.
	Saved *atomic.Int64
}

// Filter rewrites the commands of one stream. It uses up to 9 MiB, whatever the size of the files. It
// is not safe for concurrent use.
type Filter struct {
	config  Config
	out     output
	sampler sampler
	matcher matcher
	decoder decompress.Decoder
	enabled bool  // the stream has a parent that clones can name
	baseErr error // see BaseError

	// The file at out.path.
	opened           bool  // Open was called
	base             Base  // nil if it is missing, unreadable or skipped
	runStart, runEnd int64 // the latest range of consecutive data
}

// New returns a filter, which the caller must close.
func New(c Config) *Filter { return &Filter{config: c} }

// Close releases the open base and the decoder.
func (f *Filter) Close() {
	f.closeBase()
	f.decoder.Close()
}

// BaseError returns the first failure to open or read a base. Such a failure does not harm the stream,
// which carries the rest of that file as plain data.
func (f *Filter) BaseError() error { return f.baseErr }

// Watch learns the parent's identity from the first command. It is a [sendstream.Limits.Watch] hook,
// because a resumed stream does not pass that command to Rewrite.
func (f *Filter) Watch(c *sendstream.Command) {
	if c.Type == sendstream.CmdSnapshot {
		f.out.parent, f.out.parentCTransID = c.CloneUUID, c.CloneCTransID
		f.enabled = c.CloneUUID != c.UUID // two copies of one received snapshot share an identity
	}
}

// Rewrite is a [sendstream.Limits.Rewrite] hook. It fails only if emit does.
func (f *Filter) Rewrite(c *sendstream.Command, emit func(*sendstream.Command) error) error {
	f.out.emit = emit
	offset, end, isData := c.DataRange()
	if !isData || !f.enabled {
		f.out.pass(c)
		return f.out.err
	}
	if !bytes.Equal(c.Path, f.out.path) {
		f.out.begin(c.Path)
		f.closeBase()
		f.opened, f.runStart, f.runEnd = false, 0, 0
	}
	if offset != f.runEnd {
		f.runStart = offset
	}
	f.runEnd = end

	if clone, isRestored := f.restoredClone(c); isRestored {
		f.out.pass(clone)
		f.config.Saved.Add(int64(len(c.Data)))
		return f.out.err
	}
	switch {
	case len(c.Data) == 0 || end-f.runStart < minRun:
		f.out.pass(c)
	case c.Type == sendstream.CmdWrite && f.config.Holes && isZero(c.Data):
		f.out.hole(offset, end-offset)
		f.config.Saved.Add(end - offset)
	default:
		f.replace(c)
	}
	return f.out.err
}

// replace emits a write or an encoded write as clones and the data between them.
func (f *Filter) replace(c *sendstream.Command) {
	data, matches := f.search(c)
	matched := totalLength(matches)
	// The remainder of a compressed extent loses its compression, so a small match does not pay.
	if matched == 0 || c.Type == sendstream.CmdEncodedWrite && matched < int64(len(data))/2 {
		f.out.pass(c)
		return
	}
	start := int64(c.FileOffset)
	next := start
	for _, m := range matches {
		f.out.write(next, data[next-start:m.offset-start])
		f.out.clone(m)
		next = m.end()
	}
	f.out.write(next, data[next-start:])
	f.config.Saved.Add(int64(len(c.Data)) * matched / int64(len(data)))
}

// search returns the file data of c and the parts of it that are in the base.
func (f *Filter) search(c *sendstream.Command) ([]byte, []match) {
	if !f.opened {
		f.openBase()
	}
	if f.base == nil {
		return nil, nil
	}
	data := c.Data
	if c.Type == sendstream.CmdEncodedWrite {
		if f.matcher.skip(int64(c.UnencodedFileLen)) {
			return nil, nil
		}
		var err error
		if data, err = f.decoder.Decode(c); err != nil {
			return nil, nil // the receiver's kernel stores the extent without decoding it
		}
	}
	matches, err := f.matcher.find(block{int64(c.FileOffset), data})
	if err != nil {
		f.abandonBase(err)
		return nil, nil
	}
	return data, matches
}

func (f *Filter) openBase() {
	f.opened = true
	base, err := f.config.Open(string(f.out.path))
	switch {
	case err != nil:
		f.abandonBase(err)
	case base == nil:
	case f.sampler.shouldSearch(base.Size()):
		f.base = base
		f.matcher.reset(base)
	default:
		_ = base.Close() // opened for reading
	}
}

func (f *Filter) abandonBase(err error) {
	if f.baseErr == nil {
		f.baseErr = fmt.Errorf("read %.200q in the parent snapshot: %w", f.out.path, err)
	}
	f.closeBase()
}

func (f *Filter) closeBase() {
	if f.base != nil {
		f.sampler.record(f.matcher.effort.matched > 0)
		_ = f.base.Close() // opened for reading
		f.base = nil
	}
}

// isZero reports whether b, which must not be empty, contains only zeros.
func isZero(b []byte) bool { return b[0] == 0 && bytes.Equal(b[1:], b[:len(b)-1]) }
