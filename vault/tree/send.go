package tree

import (
	"context"

	"btrmesh/btrfs/filetree"
)

// Send passes name and everything below it to sink, omitting the part before from. If the data of a file is
// damaged, the sink has received its entry, and the error wraps [filetree.ErrUnreadable].
func (t *Tree) Send(ctx context.Context, name string, from filetree.Position, sink filetree.Sink) error {
	n, err := t.find(ctx, name, (*Node).isHidden)
	if err != nil {
		return err
	}
	s := sender{tree: t, sink: sink, from: from, queue: queue{blobs: t.blobs}, names: firstNames{}}
	return s.queue.finish(ctx, s.send(ctx, place{path: name}, n))
}

// SendEach is like [filetree.Tree.SendEach]. It loads each directory once.
func (t *Tree) SendEach(ctx context.Context, names []string, from filetree.Position, sink filetree.Sink) error {
	s := sender{tree: t, sink: sink, from: from, queue: queue{blobs: t.blobs}}
	return s.queue.finish(ctx, s.sendEach(ctx, from.Remaining(names)))
}

func (s *sender) sendEach(ctx context.Context, names []string) error {
	finder := finder{tree: s.tree, omit: (*Node).isHidden}
	for _, name := range names {
		n, err := finder.find(ctx, name)
		if err != nil {
			return err
		}
		if err := s.sendOne(ctx, place{path: name}, n, ""); err != nil {
			return err
		}
	}
	return nil
}

type sender struct {
	tree  *Tree
	sink  filetree.Sink
	from  filetree.Position
	queue queue
	names firstNames
}

// send also passes the omitted entries, because later ones may be hard links to them.
func (s *sender) send(ctx context.Context, at place, n *Node) error {
	switch {
	case !filetree.ValidPath(at.path):
		return at.wrap(errLongPath)
	case n.IsStub:
		return s.queue.do(ctx, at, n, func() error { return filetree.ReportStub(s.sink, at.path) })
	case n.isHidden():
		return nil
	}
	if err := s.sendOne(ctx, at, n, s.names.earlier(at.path, n)); err != nil {
		return err
	}
	return s.tree.eachChild(ctx, at, n, func(at place, child *Node) error { return s.send(ctx, at, child) })
}

// sendOne sends an entry and its data.
func (s *sender) sendOne(ctx context.Context, at place, n *Node, hardLink string) error {
	order := filetree.Compare(at.path, s.from.Path)
	if order > 0 {
		if err := s.queue.do(ctx, at, n, func() error { return s.sendEntry(at, n, hardLink) }); err != nil {
			return err
		}
	}
	switch {
	case n.IsDir(), order < 0, hardLink != "":
		return nil
	case order > 0:
		return s.sendData(ctx, at, n, 0)
	case s.from.Offset < n.Size:
		return s.sendData(ctx, at, n, s.from.Offset)
	}
	return nil
}

func (s *sender) sendEntry(at place, n *Node, hardLink string) error {
	e := n.Entry(at.path)
	e.HardLink = hardLink
	if hardLink == "" {
		e.Holes = filetree.LargeHoles(n.Holes, n.Size)
	}
	return s.sink.Entry(e)
}

func (s *sender) sendData(ctx context.Context, at place, n *Node, from int64) error {
	return s.queue.read(ctx, at, n, from, func(offset int64, data []byte) error {
		for done := max(from, offset) - offset; done < int64(len(data)); done += filetree.MaxChunk {
			chunk := filetree.Chunk{Offset: offset + done, Bytes: data[done:min(done+filetree.MaxChunk, int64(len(data)))]}
			if err := s.sink.Data(chunk); err != nil {
				return err
			}
		}
		return nil
	})
}
