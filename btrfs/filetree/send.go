package filetree

import (
	"context"
	"errors"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/snapshot/inodes"
	"btrmesh/btrfs/snapshot/readahead"
)

// chunkSize is a multiple of every block size, so that chunks can be cloned.
const chunkSize = 1 << 20

// MaxChunk is the largest number of bytes in a [Chunk].
const MaxChunk = chunkSize

// Sink receives entries in the order of [Compare]. The chunks of a regular file follow its entry
// in ascending order, and the gaps between them are holes.
type Sink interface {
	Entry(Entry) error
	Data(Chunk) error
}

// StubSink is a Sink that also learns the placeholders of nested subvolumes, in any order and perhaps repeatedly.
type StubSink interface {
	Stub(path string) error
}

// ReportStub passes a placeholder to sink if it is a StubSink.
func ReportStub(sink Sink, path string) error {
	if wants, ok := sink.(StubSink); ok {
		return wants.Stub(path)
	}
	return nil
}

// ErrUnreadable means that the data of the last entry cannot be read from the disk.
var ErrUnreadable = errors.New("file data is unreadable")

// Unreadable returns err marked as [ErrUnreadable], with its text unchanged.
func Unreadable(err error) error { return unreadableError{err} }

type unreadableError struct{ error }

func (e unreadableError) Unwrap() []error { return []error{e.error, ErrUnreadable} }

// Chunk is part of a file. It is valid only during the call that receives it.
type Chunk struct {
	Offset int64  `cbor:"1,keyasint,omitzero"`
	Bytes  []byte `cbor:"2,keyasint"`

	source *os.File // the local file that has Bytes at Offset; nil for data from a peer
}

func (c Chunk) end() int64 { return c.Offset + int64(len(c.Bytes)) }

// Position says how much a sink has received. The zero value is the beginning.
type Position struct {
	Path   string `cbor:"1,keyasint,omitzero"` // of the last entry
	Offset int64  `cbor:"2,keyasint,omitzero"` // end of its last chunk
}

// Remaining returns the paths of a sorted list that the sink may not have wholly received.
func (p Position) Remaining(names []string) []string {
	i, _ := slices.BinarySearchFunc(names, p.Path, Compare)
	return names[i:]
}

// Send passes name and everything below it to sink, omitting the part before from.
func (t *Tree) Send(ctx context.Context, name string, from Position, sink Sink) error {
	n, err := t.find(name)
	if err != nil {
		return err
	}
	defer release(n.dir)
	return readahead.Run(ctx, readahead.ByPath(), func(ctx context.Context, queue *readahead.Queue[*os.File]) error {
		s := sender{tree: t, queue: queue, sink: sink, from: from, firstNames: map[uint64]string{}, readsFlags: t.hasOwnFlags()}
		if err := s.plan(ctx, Item{Path: name, node: n}); err != nil {
			return err
		}
		// The walk includes the omitted entries, because later ones may be hard links to them.
		visit := func(item Item) error { return s.plan(ctx, item) }
		return t.walk(ctx, Range{Dir: name, Recursive: true}, visit, func(item Item) error {
			st, err := item.node.stat()
			if err != nil || !t.isStub(st) {
				return err
			}
			return queue.Then(ctx, func() error { return ReportStub(sink, item.Path) })
		})
	})
}

// SendEach passes the entries at some paths to sink, but not the contents of directories. Names of one inode become
// separate files. The paths must be in the order of [Compare], and from is as for Send.
func (t *Tree) SendEach(ctx context.Context, names []string, from Position, sink Sink) error {
	return readahead.Run(ctx, readahead.ByPath(), func(ctx context.Context, queue *readahead.Queue[*os.File]) error {
		s := sender{tree: t, queue: queue, sink: sink, from: from, readsFlags: t.hasOwnFlags()}
		for _, name := range from.Remaining(names) {
			n, err := t.find(name)
			if err != nil {
				return err
			}
			err = s.plan(ctx, Item{Path: name, node: n})
			release(n.dir)
			if err != nil {
				return err
			}
		}
		return nil
	})
}

type sender struct {
	tree       *Tree
	queue      *readahead.Queue[*os.File]
	from       Position
	firstNames map[uint64]string // of the inodes that have several names; nil if no hard links are sent
	readsFlags bool

	// Only the jobs in queue use these.
	sink   Sink
	buffer []byte
}

// plan queues the job that sends an item.
func (s *sender) plan(ctx context.Context, item Item) error {
	e, err := item.node.describe(item.Path)
	if err != nil {
		return err
	}
	e.HardLink = s.firstNames[e.Stamp.Inode]
	if e.Linked && e.HardLink == "" && s.firstNames != nil {
		s.firstNames[e.Stamp.Inode] = e.Path
	}
	order := Compare(e.Path, s.from.Path)
	isResumed := order == 0 // the sink has the entry, and some of its data
	rest := inodes.Range{End: e.Size}
	if isResumed {
		rest.Start = s.from.Offset
	}
	hasData := e.hasData() && rest.Len() > 0
	switch {
	case order < 0, isResumed && !hasData:
		return nil
	case !hasData:
		if s.readsFlags && (e.IsRegular() || e.IsDir()) {
			flags, err := item.node.flags()
			if err != nil {
				return err
			}
			e.Flags |= flags
		}
		return s.queue.Then(ctx, func() error { return s.sink.Entry(e) })
	}
	return s.queue.Add(ctx, readahead.Job[*os.File]{
		Inode: e.Stamp.Inode, Ranges: []inodes.Range{rest},
		Open: func() (*os.File, error) { return s.tree.openData(e.Path) },
		Do: func(open func() (*os.File, error)) error {
			file, err := open()
			if err == nil && !isResumed {
				err = s.sendEntry(e, file)
			}
			if err != nil {
				return err
			}
			return s.sendData(ctx, file, rest.Start, rest.End)
		},
	})
}

// openData opens a regular file for reading.
func (t *Tree) openData(name string) (*os.File, error) {
	// In a live share, the file may have become a FIFO, which must not block the open.
	return openBeneath(t.root, name, unix.O_RDONLY|unix.O_NONBLOCK)
}

// sendEntry sends an entry with the flags and holes of its file.
func (s *sender) sendEntry(e Entry, file *os.File) (err error) {
	if s.readsFlags {
		flags, err := fstree.FlagsOf(file)
		if err != nil {
			return err
		}
		e.Flags |= flags
	}
	e.Holes, err = findHoles(file, e.Size)
	if err != nil {
		return err
	}
	return s.sink.Entry(e)
}

// sendData reads all data, even if the sink clones it, because reading verifies the checksums.
func (s *sender) sendData(ctx context.Context, file *os.File, offset, size int64) error {
	if need := min(size, chunkSize); int64(len(s.buffer)) < need {
		s.buffer = make([]byte, need)
	}
	for offset < size {
		start, err := file.Seek(offset, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) {
			return nil // the rest is a hole
		}
		if err != nil {
			return err
		}
		end, err := file.Seek(start, unix.SEEK_HOLE)
		if err != nil {
			return err
		}
		end = min(end, size)
		for offset = start; offset < end; {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			chunk := Chunk{Offset: offset, Bytes: s.buffer[:min(end-offset, chunkSize)], source: file}
			_, err := file.ReadAt(chunk.Bytes, offset)
			if errors.Is(err, unix.EIO) {
				return Unreadable(err)
			}
			if err != nil {
				return err
			}
			if err := s.sink.Data(chunk); err != nil {
				return err
			}
			offset = chunk.end()
		}
	}
	return nil
}
