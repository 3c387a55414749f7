package transfer

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"btrmesh/stream/wire"
)

// Buffering limits. A feed with one target holds at most 21 chunks: windowSize in flight, readAhead
// queued and one being filled.
const (
	windowSize      = 16               // maximum unacknowledged chunks per target
	readAhead       = 4                // maximum chunks waiting for a connection
	spoolBytes      = 32 << 20         // buffer for targets that lag behind the fastest
	maxBlockedTime  = 10 * time.Second // how long the slowest target may block the fastest
	minPartialChunk = 128 << 10        // size at which a partial chunk is sent if a connection is idle
	maxChunkAge     = time.Second      // age at which a smaller one is; a delta fills chunks slowly
	probeChunks     = 96               // maximum small chunks at the start of a run; about one sample of the path
)

// Feed sends one raw stream to several targets, reading and compressing it only once:
//
//	       ┌→ Source → data connections → target
//	Write ─┼→ Source → data connections → target
//	       └→ Source → data connections → target      too slow: fails with ErrBehind
//
// A chunk is kept until every target has acknowledged it. A slow target is dropped only if it
// delays the others.
//
// Write and End must be called from one goroutine. The caller must call either End or Abort.
type Feed struct {
	log     *slog.Logger
	codec   compressor
	blocks  sync.Pool     // *[]byte buffers for a header and a raw chunk
	filling []byte        // chunk that Write is filling, or nil
	limit   int           // length at which filling is full
	started time.Time     // when filling was empty
	spool   int           // spoolBytes, except in tests
	held    time.Duration // how long the slowest target has blocked the fastest

	mu      sync.Mutex
	changed *sync.Cond // signals changes to the fields below or to a Source
	chunks  []*chunk   // not yet acknowledged by every target
	first   uint64     // number of chunks[0]
	bytes   int64      // raw bytes submitted
	sources []*Source
	idle    int   // number of connections waiting for a new chunk
	ended   bool  // End was called
	err     error // error passed to Abort
}

// chunk is a sequentially numbered piece of the stream.
type chunk struct {
	number uint64
	pack   sync.Once // encodes data for sending
	data   []byte    // header and payload
	users  int       // number of connections sending the chunk
	taken  bool      // acknowledged by all targets
}

// NewFeed returns a feed without targets. Use Follow to add them.
func NewFeed(log *slog.Logger) *Feed {
	f := &Feed{log: log, codec: newCompressor(), spool: spoolBytes}
	f.changed = sync.NewCond(&f.mu)
	return f
}

// follow adds a target, which gets the stream from its beginning.
func (f *Feed) follow(s *Source) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.next() > 0 || f.ended || f.err != nil {
		return wire.ErrMisuse
	}
	f.sources = append(f.sources, s)
	return nil
}

// leave removes a target whose session has ended.
func (f *Feed) leave(s *Source) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.drop(s)
}

// The methods from drop to kept require f.mu to be held.

func (f *Feed) drop(s *Source) {
	s.over = true
	f.sources = slices.DeleteFunc(f.sources, func(o *Source) bool { return o == s })
	f.trim()
	f.changed.Broadcast()
}

// next returns the number of the next chunk to be submitted.
func (f *Feed) next() uint64 { return f.first + uint64(len(f.chunks)) }

// trim discards the chunks that every target has acknowledged.
func (f *Feed) trim() {
	needed := f.next()
	for _, s := range f.sources {
		needed = min(needed, s.taken)
	}
	for ; f.first < needed; f.first++ {
		c := f.chunks[0]
		f.chunks[0], f.chunks = nil, f.chunks[1:]
		c.taken = true
		f.release(c)
	}
}

// release recycles the buffer of c if c is acknowledged and no connection is sending it.
func (f *Feed) release(c *chunk) {
	if c.taken && c.users == 0 {
		f.recycle(c.data)
	}
}

var (
	// ErrBehind means that a feed dropped a target because it was delaying the others.
	ErrBehind    = errors.New("slower than the other targets: continuing in a separate run")
	errNoTargets = errors.New("no target is left")
)

// state returns the error that prevents further writes, or nil.
func (f *Feed) state() error {
	switch {
	case f.err != nil:
		return f.err
	case f.ended:
		return wire.ErrMisuse
	case len(f.sources) == 0:
		return errNoTargets
	default:
		return nil
	}
}

// fastestAndSlowest returns the targets that have acknowledged the most and the fewest chunks.
func (f *Feed) fastestAndSlowest() (fastest, slowest *Source) {
	order := func(a, b *Source) int { return cmp.Or(cmp.Compare(a.taken, b.taken), cmp.Compare(a.next, b.next)) }
	return slices.MaxFunc(f.sources, order), slices.MinFunc(f.sources, order)
}

// kept returns the number of buffered bytes that precede chunk n.
func (f *Feed) kept(n uint64) (bytes int) {
	for _, c := range f.chunks[:n-f.first] {
		bytes += len(c.data)
	}
	return bytes
}

// Write appends p to the raw stream. It blocks while the buffers are full and does not retain p. It
// fails if no target is left, or after Abort.
func (f *Feed) Write(p []byte) (int, error) {
	taken := 0
	for taken < len(p) {
		if err := f.makeRoom(); err != nil {
			return taken, fmt.Errorf("feed: %w", err)
		}
		n := min(f.limit-len(f.filling), len(p)-taken)
		f.filling = append(f.filling, p[taken:taken+n]...)
		taken += n
		worthSending := len(f.filling) >= minPartialChunk || time.Since(f.started) >= maxChunkAge
		if len(f.filling) == f.limit || (worthSending && f.isIdle()) {
			f.submit()
		}
	}
	return taken, nil
}

func (f *Feed) isIdle() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.idle > 0
}

// makeRoom waits until there is a chunk to fill.
func (f *Feed) makeRoom() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	for {
		if err := f.state(); err != nil || f.filling != nil {
			return err
		}
		fastest, slowest := f.fastestAndSlowest()
		waiting, kept := f.next()-fastest.next, f.kept(fastest.taken)
		if kept < f.spool/2 {
			f.held = 0 // the slowest target has caught up
		}
		switch {
		case waiting < readAhead && kept < f.spool:
			f.filling, f.limit, f.started = f.block(), headBytes+f.chunkSize(), time.Now()
		case waiting > 0:
			f.changed.Wait()
		default:
			f.holdFor(slowest)
		}
	}
}

// chunkSize returns the maximum size of the next chunk. On a lossy path, QUIC takes seconds for a full
// chunk, which would delay the switch to TCP and then block its window. f.mu must be held.
func (f *Feed) chunkSize() int {
	probing := func(s *Source) bool { return s.probesForLoss() && s.kind() == QUIC }
	if f.next() < probeChunks && slices.ContainsFunc(f.sources, probing) {
		return smallChunk
	}
	return maxChunk
}

// holdFor waits for the slowest target. After maxBlockedTime in total, it fails that target's
// session, and the target resumes in a separate run. f.mu must be held.
func (f *Feed) holdFor(slowest *Source) {
	if f.held >= maxBlockedTime {
		f.held = 0
		f.log.Info("dropped slow target from shared transfer", "chunks", slowest.taken)
		f.drop(slowest)
		slowest.Fail(ErrBehind)
		return
	}
	begun := time.Now()
	late := time.AfterFunc(maxBlockedTime-f.held, f.wake)
	f.changed.Wait()
	late.Stop()
	f.held += time.Since(begun)
}

// wake wakes all goroutines waiting on f.changed.
func (f *Feed) wake() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.changed.Broadcast()
}

// submit queues the current chunk for sending.
func (f *Feed) submit() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.chunks = append(f.chunks, &chunk{number: f.next(), data: f.filling})
	f.bytes += int64(len(f.filling) - headBytes)
	f.filling = nil
	f.changed.Broadcast()
}

// End marks the end of the stream. The sessions then finish independently. The errors are those of Write.
func (f *Feed) End() error {
	if len(f.filling) > headBytes {
		f.submit()
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.state(); err != nil {
		return fmt.Errorf("feed: %w", err)
	}
	f.ended = true
	f.changed.Broadcast()
	return nil
}

// Abort fails every session that follows the feed with err, which must not be nil. It does nothing
// after End and may be called from any goroutine.
func (f *Feed) Abort(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.ended {
		return
	}
	f.err = cmp.Or(f.err, err)
	for _, s := range f.sources {
		s.Fail(err)
	}
	f.changed.Broadcast()
}

// packed returns the wire encoding of c. The first call encodes the chunk, compressing it if that
// saves time on the slowest path.
func (f *Feed) packed(c *chunk) []byte {
	c.pack.Do(func() {
		data := c.data
		raw := data[headBytes:]
		h := header{number: c.number, raw: len(raw), encoded: len(raw), sum: castagnoli(raw)}
		room := f.block()
		if small := f.codec.compress(room, raw, f.slowestPace()); small != nil && len(small) < len(data) {
			h.encoding, h.encoded = encodingZstd, len(small)-headBytes
			f.recycle(data)
			data = bytes.Clone(small)
		}
		f.recycle(room)
		appendHeader(data[:0], h)
		f.mu.Lock()
		defer f.mu.Unlock()
		c.data = data
	})
	return c.data
}

// slowestPace returns the send time in ns per byte to the slowest target, or 0 if it is not yet known.
func (f *Feed) slowestPace() (pace float64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, s := range f.sources {
		pace = max(pace, s.linkPace())
	}
	return pace
}

// smooth updates the moving average known with the sample now, which has a weight of 1/4.
func smooth(known, now float64) float64 {
	if known == 0 {
		return now
	}
	return known + (now-known)/4
}

// block returns a buffer for a raw chunk, with space for the header already reserved.
func (f *Feed) block() []byte {
	if b, ok := f.blocks.Get().(*[]byte); ok {
		return *b
	}
	return make([]byte, headBytes, headBytes+maxChunk)
}

func (f *Feed) recycle(b []byte) {
	if cap(b) == headBytes+maxChunk {
		b = b[:headBytes]
		f.blocks.Put(&b)
	}
}
