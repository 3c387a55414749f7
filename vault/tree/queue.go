package tree

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"btrmesh/btrfs/filetree"
	"btrmesh/vault/format"
)

// A queue runs when it has this many steps, or when their nodes take this many bytes.
const (
	maxQueuedSteps = 40_000
	maxQueuedBytes = 8 << 20
)

// step is either an action or the delivery of a data blob.
type step struct {
	action func() error

	file    place
	span    Span
	deliver func(offset int64, data []byte) error
}

// queue delays the output of a traversal, so that one call of LoadEach can fetch the blobs of thousands of
// files. It keeps the order of the steps. After an error, it is empty.
type queue struct {
	blobs Blobs
	steps []step
	bytes int
}

// do queues an action that keeps n in memory.
func (q *queue) do(ctx context.Context, at place, n *Node, action func() error) error {
	q.bytes += len(at.path) + len(n.Target) + len(n.Content)*len(format.ID{})
	for _, x := range n.Xattrs {
		q.bytes += len(x.Name) + len(x.Value)
	}
	return q.add(ctx, step{action: action})
}

// read queues the data of a regular file from an offset on, without its holes. Damage yields an error that wraps
// [filetree.ErrUnreadable] and names the file.
func (q *queue) read(ctx context.Context, at place, n *Node, from int64, deliver func(offset int64, data []byte) error) error {
	spans, err := q.dataSpans(at, n, from)
	if err != nil {
		return err
	}
	for _, span := range spans {
		if err := q.add(ctx, step{file: at, span: span, deliver: deliver}); err != nil {
			return err
		}
	}
	return nil
}

// dataSpans returns the blobs of a file that end after an offset.
func (q *queue) dataSpans(at place, n *Node, from int64) ([]Span, error) {
	spans, err := n.Layout(q.blobs)
	if err != nil {
		return nil, readError(at, err)
	}
	return slices.DeleteFunc(spans, func(s Span) bool { return s.IsHole || s.end() <= from || s.Length == 0 }), nil
}

func readError(file place, err error) error {
	if isDamage(err) || errors.Is(err, ErrInvalid) {
		return filetree.Unreadable(file.wrap(err))
	}
	return file.wrap(err)
}

func (q *queue) add(ctx context.Context, s step) error {
	q.steps = append(q.steps, s)
	if len(q.steps) < maxQueuedSteps && q.bytes < maxQueuedBytes {
		return nil
	}
	return q.run(ctx)
}

// finish runs the remaining steps. They precede the error of the traversal, which it returns if they succeed.
func (q *queue) finish(ctx context.Context, traversal error) error {
	if err := q.run(ctx); err != nil {
		return err
	}
	return traversal
}

func (q *queue) run(ctx context.Context) error {
	steps := q.steps
	q.steps = steps[:0]
	q.bytes = 0
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	b := batch{rest: steps}
	if err := b.advance(); err != nil || len(b.rest) == 0 {
		return err
	}
	var ids []format.ID
	for _, s := range steps {
		if s.action == nil {
			ids = append(ids, s.span.Blob)
		}
	}
	var stepErr error
	loadErr := q.blobs.LoadEach(ctx, ids, func(data []byte) error {
		stepErr = b.deliver(data)
		return stepErr
	})
	switch {
	case stepErr != nil:
		return stepErr
	case loadErr != nil && len(b.rest) > 0:
		return readError(b.rest[0].file, loadErr)
	case loadErr != nil:
		return fmt.Errorf("load file data: %w", loadErr)
	}
	return nil
}

// batch holds the steps that have not run yet.
type batch struct{ rest []step }

// advance runs the actions up to the next delivery.
func (b *batch) advance() error {
	for ; len(b.rest) > 0 && b.rest[0].action != nil; b.rest = b.rest[1:] {
		if err := b.rest[0].action(); err != nil {
			return err
		}
	}
	return nil
}

// deliver passes on the next blob and runs the actions that follow it.
func (b *batch) deliver(data []byte) error {
	s := b.rest[0]
	if int64(len(data)) != s.span.Length {
		return readError(s.file, invalid("blob %s has %d bytes instead of %d", s.span.Blob.Short(), len(data), s.span.Length))
	}
	if err := s.deliver(s.span.Offset, data); err != nil {
		return err
	}
	b.rest = b.rest[1:]
	return b.advance()
}
