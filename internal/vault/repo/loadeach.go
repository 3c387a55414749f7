package repo

import (
	"context"
	"iter"
	"slices"
	"sync"
	"time"

	"btrmesh/internal/vault/format"
)

const (
	batchBytes     = 8 << 20 // of plaintext
	batchBlobs     = 2048
	batchesAhead   = 3
	parallelReads  = 4 // requests of one batch
	decoderPadding = 16
	stallDelay     = time.Millisecond
)

// LoadEach loads data blobs and visits them in order, on the caller's goroutine. It reads ahead by at most four
// batches of about 8 MiB, and fetches neighbouring blobs with one request. data is valid only during visit, which
// must not change it. ids runs on another goroutine, and must return once yield has returned false.
func (s *Reader) LoadEach(ctx context.Context, ids iter.Seq[format.ID], visit func(data []byte) error) error {
	ctx, cancel := context.WithCancel(ctx)
	l := &loader{session: s, wanted: make(chan format.ID, batchBlobs), open: newBatch()}
	defer l.workers.Wait()
	defer cancel()
	l.workers.Go(func() {
		for id := range ids {
			select {
			case l.wanted <- id:
			case <-ctx.Done():
				return
			}
		}
		close(l.wanted)
	})
	for {
		b, err := l.next(ctx)
		if b == nil {
			return err
		}
		if err := b.deliver(ctx, s, visit); err != nil {
			return err
		}
		b.reset()
		l.spare = append(l.spare, b)
	}
}

// loader is the state of one LoadEach.
type loader struct {
	session *Reader
	workers sync.WaitGroup
	wanted  chan format.ID // nil after the last ID
	open    *batch
	running []*batch
	spare   []*batch
}

// next returns the next fetched batch, or nil at the end. While it waits, it collects IDs for later batches.
func (l *loader) next(ctx context.Context) (*batch, error) {
	for {
		hasRoom := len(l.running) < batchesAhead
		if len(l.open.order) > 0 && hasRoom && (l.open.isFull() || l.wanted == nil) {
			l.start(ctx)
			continue
		}
		if len(l.running) == 0 && l.wanted == nil {
			return nil, nil
		}
		wanted := l.wanted
		if l.open.isFull() {
			wanted = nil
		}
		var done <-chan struct{}
		if len(l.running) > 0 && len(wanted) == 0 {
			done = l.running[0].done
		}
		// ids may be waiting for a visit, so a partial batch must start if nothing else is under way.
		var stalled <-chan time.Time
		if len(l.open.order) > 0 && len(l.running) == 0 && len(wanted) == 0 {
			stalled = time.After(stallDelay)
		}
		select {
		case <-stalled:
			l.start(ctx)
		case id, more := <-wanted:
			if !more {
				l.wanted = nil
			} else if err := l.open.add(l.session, id); err != nil {
				return nil, err
			}
		case <-done:
			b := l.running[0]
			l.running = l.running[1:]
			return b, nil
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

func (l *loader) start(ctx context.Context) {
	b := l.open
	b.done = make(chan struct{})
	l.running = append(l.running, b)
	l.workers.Go(func() {
		defer close(b.done)
		b.fetch(ctx, l.session)
	})
	if len(l.spare) == 0 {
		l.open = newBatch()
		return
	}
	l.open = l.spare[0]
	l.spare = l.spare[1:]
}

// batch is a run of requested blobs that are fetched together.
type batch struct {
	order     []format.ID
	blobs     map[format.ID]*fetched
	locations []location
	bytes     int
	buf       []byte
	done      chan struct{}
}

// fetched is the outcome for one blob. If it is neither loaded nor failed, deliver falls back on Load, which tries
// the other copies and reports damage.
type fetched struct {
	plaintext []byte
	loaded    bool
	err       error
}

func newBatch() *batch { return &batch{blobs: map[format.ID]*fetched{}} }

func (b *batch) reset() {
	clear(b.blobs)
	*b = batch{order: b.order[:0], blobs: b.blobs, locations: b.locations[:0], buf: b.buf}
}

func (b *batch) isFull() bool { return b.bytes >= batchBytes || len(b.order) >= batchBlobs }

func (b *batch) add(s *Reader, id format.ID) error {
	b.order = append(b.order, id)
	if b.blobs[id] != nil {
		return nil
	}
	b.blobs[id] = &fetched{}
	copies, err := s.find(format.Blob{Type: format.DataBlob, ID: id}, false)
	if len(copies) > 0 {
		b.locations = append(b.locations, copies[0])
		b.bytes += max(copies[0].PlaintextSize(), int(copies[0].Length))
	}
	return err
}

func (b *batch) spans() []span {
	slices.SortFunc(b.locations, compareLocations)
	var spans []span
	for rest := b.locations; len(rest) > 0; {
		pack := format.Pack{ID: rest[0].pack}
		for ; len(rest) > 0 && rest[0].pack == pack.ID; rest = rest[1:] {
			pack.Blobs = append(pack.Blobs, rest[0].Entry)
		}
		spans = append(spans, spansOf(pack)...)
	}
	return spans
}

func (b *batch) fetch(ctx context.Context, s *Reader) {
	spans := b.spans()
	total := 0
	for _, p := range spans {
		total += bufferSize(p)
	}
	if total > cap(b.buf) {
		b.buf = make([]byte, total+total/4)
	}
	var reads sync.WaitGroup
	defer reads.Wait()
	slots := make(chan struct{}, parallelReads)
	free := b.buf
	for _, p := range spans {
		buf := free[:bufferSize(p)]
		free = free[len(buf):]
		slots <- struct{}{}
		reads.Go(func() {
			b.fetchSpan(ctx, s, p, buf)
			<-slots
		})
	}
}

// bufferSize returns the room for a span as stored, followed by its decompressed blobs.
func bufferSize(p span) int {
	size := p.size()
	for _, e := range p.entries {
		size += int(e.UncompressedLength) + decoderPadding
	}
	return size
}

func (b *batch) fetchSpan(ctx context.Context, s *Reader, p span, buf []byte) {
	stored := buf[:p.size()]
	free := buf[p.size():]
	readErr := s.readPack(ctx, p.pack, p.start(), stored)
	if isDamage(readErr) {
		return
	}
	for _, e := range p.entries {
		result := b.blobs[e.ID]
		if readErr != nil {
			result.err = readErr
			continue
		}
		room := int(e.UncompressedLength) + decoderPadding
		plaintext, err := s.codec.OpenBlob(e, p.cut(stored, e), free[:0:room])
		free = free[room:]
		result.plaintext = plaintext
		result.loaded = err == nil
	}
}

func (b *batch) deliver(ctx context.Context, s *Reader, visit func([]byte) error) error {
	for _, id := range b.order {
		result := *b.blobs[id]
		if !result.loaded && result.err == nil {
			result.plaintext, result.err = s.Load(ctx, format.Blob{Type: format.DataBlob, ID: id})
		}
		if result.err != nil {
			return result.err
		}
		if err := visit(result.plaintext); err != nil {
			return err
		}
	}
	return nil
}
