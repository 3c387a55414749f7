package tree

import (
	"context"

	"btrmesh/btrfs/sendstream"
	"btrmesh/vault/format"
)

const (
	sectorSize = 4096
	maxReused  = 256 << 20 // bytes of one clone, which a receiver may have to copy
)

// reused is a range of a file that its version in the base also has.
type reused struct{ offset, oldOffset, length int64 }

func (r reused) isContinuedBy(next reused) bool {
	return next.offset == r.offset+r.length && next.oldOffset == r.oldOffset+r.length && r.length+next.length <= maxReused
}

// oldBlobs finds blobs in the version of a file in the base.
type oldBlobs struct {
	spans   map[Span]bool
	offsets map[format.ID]int64
}

// blobsOf returns the blobs of old, which may be nil or of any type. If its layout is lost, it returns none.
func (s *streamer) blobsOf(old *Node) oldBlobs {
	if old == nil {
		return oldBlobs{}
	}
	spans, _ := old.Layout(s.before.blobs)
	found := oldBlobs{spans: map[Span]bool{}, offsets: map[format.ID]int64{}}
	for _, span := range spans {
		found.spans[span] = true
		found.offsets[span.Blob] = span.Offset
	}
	return found
}

// find prefers the same offset, at which a rollback sees that the file has not changed.
func (o oldBlobs) find(span Span) (reused, bool) {
	offset, found := o.offsets[span.Blob]
	if o.spans[span] {
		offset = span.Offset
	}
	return reused{offset: span.Offset, oldOffset: offset, length: span.Length}, found
}

// fillFile queues the data of a new file. It clones the blobs that old has, and loads only the others.
func (s *streamer) fillFile(ctx context.Context, at place, old, now *Node) error {
	from, err := s.applied(ctx, now)
	if err != nil {
		return err
	}
	spans, err := s.queue.dataSpans(at, now, from)
	if err != nil {
		return err
	}
	known := s.blobsOf(old)
	write := func(offset int64, data []byte) error { return s.out.write(at.path, offset, data) }
	for len(spans) > 0 {
		next := step{file: at, span: spans[0], deliver: write}
		run, count := known.longestRun(spans)
		if count > 0 {
			next = step{action: func() error { return s.clone(at.path, run) }}
		}
		if err := s.queue.add(ctx, next); err != nil {
			return err
		}
		spans = spans[max(count, 1):]
	}
	return nil
}

// longestRun returns the range of the first spans that one clone can provide, and their number.
func (o oldBlobs) longestRun(spans []Span) (run reused, count int) {
	run, found := o.find(spans[0])
	if !found {
		return reused{}, 0
	}
	for count = 1; count < len(spans); count++ {
		next, found := o.find(spans[count])
		if !found || !run.isContinuedBy(next) {
			break
		}
		run.length += next.length
	}
	return run, count
}

// clone writes the edges of a range separately, so that the receiver copies only them and shares the whole sectors.
func (s *streamer) clone(path string, r reused) error {
	head := min(-r.offset&(sectorSize-1), r.length)
	tail := (r.length - head) % sectorSize
	for _, length := range []int64{head, r.length - head - tail, tail} {
		if length == 0 {
			continue
		}
		err := s.out.emit(path, sendstream.Command{
			Type: sendstream.CmdClone, FileOffset: uint64(r.offset), CloneOffset: uint64(r.oldOffset), CloneLen: uint64(length),
			CloneUUID: s.head.BaseSnapshot, CloneCTransID: s.head.BaseCTransID, ClonePath: []byte(path),
		})
		if err != nil {
			return err
		}
		r.offset += length
		r.oldOffset += length
	}
	return nil
}
