package tree

import (
	"context"
	"errors"
	"io"

	"golang.org/x/sync/errgroup"

	"btrmesh/btrfs/sendstream"
)

// continueStream writes the part of a stream after head.From. It generates the metadata before that position again,
// because its fingerprint proves that the receiver has the start of this very stream.
func (t *Tree) continueStream(ctx context.Context, w io.Writer, head StreamHead) error {
	reader, writer := io.Pipe()
	var generating errgroup.Group
	generating.Go(func() error {
		err := t.generateStream(ctx, writer, head)
		writer.CloseWithError(err)
		return err
	})
	_, copyErr := sendstream.CopyFrom(w, reader, sendstream.Limits{}, head.From)
	reader.CloseWithError(io.ErrClosedPipe)
	if err := generating.Wait(); err != nil && !errors.Is(err, io.ErrClosedPipe) {
		return err
	}
	return copyErr
}

// applied returns how many bytes the receiver has of the file whose creation was queued last.
func (s *streamer) applied(ctx context.Context, n *Node) (int64, error) {
	if s.out.metadata > s.head.From.Meta {
		return 0, nil
	}
	if err := s.queue.run(ctx); err != nil { // brings the count up to date
		return 0, err
	}
	switch {
	case s.out.metadata < s.head.From.Meta:
		return n.Size, nil
	case s.out.metadata == s.head.From.Meta:
		return int64(s.head.From.DataEnd), nil
	}
	return 0, nil
}
