package repo

import (
	"context"
	"slices"
	"sync"

	"btrmesh/btrfs/snapshot/readahead"
	"btrmesh/vault/format"
)

const (
	batchBytes     = 1 << 20 // of plaintext, unless one blob has more
	batchesAhead   = 3
	decoderPadding = 16
)

// LoadEach loads data blobs and visits them in order, on the caller's goroutine. It downloads by pack, and decodes ahead.
// data is valid only during visit, which must not change it.
func (s *Reader) LoadEach(ctx context.Context, ids []format.ID, visit func(data []byte) error) error {
	if readahead.IsOnDemand(ctx) {
		return s.loadOneByOne(ctx, ids, visit)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	source, err := s.startReadAhead(ctx, ids)
	if err != nil {
		return err
	}
	defer source.close()
	var workers sync.WaitGroup
	defer workers.Wait()
	defer cancel()

	filled := make(chan *batch, batchesAhead)
	spare := make(chan *batch, batchesAhead)
	for range batchesAhead {
		spare <- &batch{}
	}
	defer close(spare)
	workers.Go(func() {
		defer close(filled)
		for b := range spare {
			if len(source.slots) == 0 {
				return
			}
			b.fill(source)
			workers.Go(func() { b.decode(s.codec) })
			filled <- b
		}
	})
	for b := range filled {
		if err := b.deliver(ctx, s, visit); err != nil {
			return err
		}
		spare <- b
	}
	return nil
}

func (s *Reader) loadOneByOne(ctx context.Context, ids []format.ID, visit func(data []byte) error) error {
	for _, id := range ids {
		data, err := s.Load(ctx, format.Blob{Type: format.DataBlob, ID: id})
		if err != nil {
			return err
		}
		if err := visit(data); err != nil {
			return err
		}
	}
	return nil
}

// batch is a run of blobs that one goroutine decodes. Its buffers are reused.
type batch struct {
	blobs     []fetched
	stored    []byte
	plaintext []byte
	decoded   chan struct{}
}

// fetched is one blob of a batch.
type fetched struct {
	entry      format.Entry
	start, end int // in batch.stored
	plaintext  []byte
	err        error
}

func (b *batch) fill(source *readAhead) {
	*b = batch{blobs: b.blobs[:0], stored: b.stored[:0], plaintext: b.plaintext[:0], decoded: make(chan struct{})}
	decompressed := 0
	for len(source.slots) > 0 && max(decompressed, len(b.stored)) < batchBytes {
		blob := fetched{entry: source.slots[0].Entry, start: len(b.stored)}
		b.stored, blob.err = source.take(b.stored)
		blob.end = len(b.stored)
		b.blobs = append(b.blobs, blob)
		decompressed += int(blob.entry.UncompressedLength) + decoderPadding
		if blob.err != nil { // the visitor must not wait for more failures
			break
		}
	}
	b.plaintext = slices.Grow(b.plaintext, decompressed)[:decompressed]
}

func (b *batch) decode(codec *format.Codec) {
	defer close(b.decoded)
	free := b.plaintext
	for i := range b.blobs {
		blob := &b.blobs[i]
		room := int(blob.entry.UncompressedLength) + decoderPadding
		if blob.err == nil {
			blob.plaintext, blob.err = codec.OpenBlob(blob.entry, b.stored[blob.start:blob.end:blob.end], free[:0:room])
		}
		free = free[room:]
	}
}

func (b *batch) deliver(ctx context.Context, s *Reader, visit func([]byte) error) error {
	<-b.decoded
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	for _, blob := range b.blobs {
		if isDamage(blob.err) { // or not read ahead; Load tries all copies and reports the damage
			blob.plaintext, blob.err = s.Load(ctx, blob.entry.Blob())
		}
		if blob.err != nil {
			return blob.err
		}
		if err := visit(blob.plaintext); err != nil {
			return err
		}
	}
	return nil
}
