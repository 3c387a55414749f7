package tree

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/sendstream"
)

// maxStubs bounds the placeholders that a stream must remember until its end.
const maxStubs = 1 << 16

var errLongPath = errors.New("the path is longer than 4095 bytes")

// StreamHead gives a send stream its identity.
type StreamHead struct {
	Snapshot btrfs.UUID
	CTransID uint64

	// Base makes the stream incremental if it is not nil. The receiver must then have an unmodified snapshot that
	// equals Base, and know it as BaseSnapshot. A file that differs clones the blobs that it has at the same path there.
	Base         *Tree
	BaseSnapshot btrfs.UUID
	BaseCTransID uint64

	// From is the receiver's checkpoint of an earlier attempt, or zero. No file data before it is loaded. If it belongs to
	// another stream, the error is [sendstream.ErrDiverged] and nothing is written.
	From sendstream.Position
}

// WriteStream writes a btrfs send stream that reproduces the tree. If the data of a file is damaged, the error
// names it and wraps [filetree.ErrUnreadable].
func (t *Tree) WriteStream(ctx context.Context, w io.Writer, head StreamHead) error {
	if head.From.IsZero() {
		return t.generateStream(ctx, w, head)
	}
	return t.continueStream(ctx, w, head)
}

// generateStream writes all metadata, and the file data from about head.From on.
func (t *Tree) generateStream(ctx context.Context, w io.Writer, head StreamHead) error {
	s := streamer{
		before: head.Base, after: t,
		out:   commandWriter{out: w, encoder: sendstream.NewEncoder(streamVersion)},
		queue: queue{blobs: t.blobs},
		names: firstNames{},
		head:  head,
	}
	if err := s.queue.finish(ctx, s.root(ctx, head)); err != nil {
		return err
	}
	// A receiver takes every directory that is created after the first placeholder for another one.
	for _, path := range s.stubs {
		if err := s.out.createStub(path); err != nil {
			return err
		}
	}
	if err := s.out.emit(".", sendstream.Command{Type: sendstream.CmdEnd}); err != nil {
		return err
	}
	return s.out.flush()
}

// streamer writes one stream. A directory gets its attributes after its entries, which thus inherit nothing.
type streamer struct {
	comparison
	out   commandWriter
	queue queue
	names firstNames
	stubs []string
	head  StreamHead

	oldLinks, newLinks linkSums // only for an incremental stream
}

func (s *streamer) root(ctx context.Context, head StreamHead) error {
	first := sendstream.Command{Type: sendstream.CmdSubvol, UUID: head.Snapshot, CTransID: head.CTransID}
	old := &Node{}
	if head.Base != nil {
		first.Type = sendstream.CmdSnapshot
		first.CloneUUID = head.BaseSnapshot
		first.CloneCTransID = head.BaseCTransID
		old = &head.Base.root
		if err := s.findLinks(ctx); err != nil {
			return err
		}
	}
	if err := s.out.emit("data", first); err != nil {
		return err
	}
	return s.update(ctx, rootPlace, old, &s.after.root)
}

// replace turns the entry old into now. Either may be nil.
func (s *streamer) replace(ctx context.Context, at place, old, now *Node) error {
	if !filetree.ValidPath(at.path) {
		return at.wrap(errLongPath)
	}
	if old != nil && now != nil && s.canKeep(old, now) {
		return s.update(ctx, at, old, now)
	}
	if old != nil {
		if err := s.children(ctx, at, old, nil); err != nil {
			return err
		}
		if err := s.queue.do(ctx, at, old, func() error { return s.out.remove(at.path, old) }); err != nil {
			return err
		}
	}
	if now != nil {
		return s.create(ctx, at, old, now)
	}
	return nil
}

func (s *streamer) children(ctx context.Context, at place, old, now *Node) error {
	return s.eachPair(ctx, at, old, now, func(at place, old, now *Node) error { return s.replace(ctx, at, old, now) })
}

// canKeep reports whether the inode of old needs no more than other attributes to become now. The answer is the
// same for all names of a file.
func (s *streamer) canKeep(old, now *Node) bool {
	if old.fileType() != now.fileType() || old.IsStub || now.IsStub {
		return false
	}
	sameData := old.Size == now.Size && slices.Equal(old.Content, now.Content) && slices.Equal(old.Holes, now.Holes)
	sameNames := s.oldLinks.of(old) == s.newLinks.of(now)
	return sameData && sameNames && old.Target == now.Target && old.Device == now.Device
}

func (s *streamer) update(ctx context.Context, at place, old, now *Node) error {
	if err := s.children(ctx, at, old, now); err != nil {
		return err
	}
	sameXattr := func(a, b filetree.Xattr) bool { return a.Name == b.Name && bytes.Equal(a.Value, b.Value) }
	isUntouched := old.Subtree == now.Subtree && old.metadata() == now.metadata() && slices.EqualFunc(old.Xattrs, now.Xattrs, sameXattr)
	if isUntouched && old.Flags == now.Flags {
		return nil
	}
	return s.queue.do(ctx, at, now, func() error { return s.out.update(at.path, old, now) })
}

// create makes the entry n. old is its predecessor in the base, or nil.
func (s *streamer) create(ctx context.Context, at place, old, n *Node) error {
	if n.IsStub {
		if len(s.stubs) == maxStubs {
			return at.wrap(invalid("more than %d nested subvolumes", maxStubs))
		}
		s.stubs = append(s.stubs, at.path)
		return nil
	}
	if first := s.names.earlier(at.path, n); first != "" {
		return s.queue.do(ctx, at, n, func() error {
			return s.out.emit(at.path, sendstream.Command{Type: sendstream.CmdLink, Target: []byte(first)})
		})
	}
	if err := s.queue.do(ctx, at, n, func() error { return s.out.create(at.path, n) }); err != nil {
		return err
	}
	if err := s.fill(ctx, at, old, n); err != nil {
		return err
	}
	return s.queue.do(ctx, at, n, func() error { return s.out.complete(at.path, n) })
}

func (s *streamer) fill(ctx context.Context, at place, old, now *Node) error {
	if now.IsDir() {
		return s.children(ctx, at, nil, now)
	}
	return s.fillFile(ctx, at, old, now)
}

func (s *streamer) findLinks(ctx context.Context) error {
	s.oldLinks = linkSums{}
	s.newLinks = linkSums{}
	if err := s.oldLinks.add(ctx, s.before, rootPlace, &s.before.root); err != nil {
		return err
	}
	return s.newLinks.add(ctx, s.after, rootPlace, &s.after.root)
}
