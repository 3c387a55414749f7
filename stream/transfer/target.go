package transfer

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"github.com/klauspost/compress/zstd"

	"btrmesh/stream/wire"
)

// ackChunks is the number of chunks consumed between immediate acknowledgements.
const ackChunks = 4

// errOver means that the run has ended.
var errOver = errors.New("the run is over")

// Target reorders the chunks that arrive on a run's data connections and ignores duplicates. Next
// must be called from one goroutine; the other methods are safe for concurrent use. Every buffered
// chunk n satisfies
//
//	next ≤ n < next+windowSize
//
// A Target holds at most 36 MiB: the window, one chunk per connection and the chunk being read.
type Target struct {
	// Taken receives a value when an acknowledgement should be sent to the source.
	Taken chan struct{}

	blocks   *sync.Pool // *[]byte buffers of length maxChunk
	decoder  *zstd.Decoder
	last     []byte // buffer of the chunk that Next last returned
	plain    []byte // decompression buffer
	received atomic.Int64
	read     atomic.Int64

	mu      sync.Mutex
	wakeup  chan struct{} // wakes Next
	next    uint64        // the chunk that the reader gets next
	slots   [windowSize]*packet
	bytes   int64  // total raw bytes, set by End
	chunks  uint64 // total chunks, set by End
	ended   bool
	starved bool // Next is waiting for a chunk
}

// packet is a received chunk that has not been decoded yet.
type packet struct {
	header
	payload []byte
}

// NewTarget returns the receiving side of a run. Several targets may share the buffer pool blocks.
// The caller must call Close after the last call to Next.
func NewTarget(blocks *sync.Pool) *Target {
	return &Target{Taken: make(chan struct{}, 1), blocks: blocks, decoder: newDecoder(), wakeup: make(chan struct{}, 1)}
}

// Close releases the decompressor.
func (t *Target) Close() { t.decoder.Close() }

// Receive reads chunks from a data connection until it ends. It returns nil on EOF between chunks.
// The error wraps wire.ErrBadStream if the source violated the protocol. Receive never waits for
// Next, because the source must stay within the window.
func (t *Target) Receive(conn io.Reader) error {
	var head [headBytes]byte
	r := counter{conn, &t.received}
	for {
		if _, err := io.ReadFull(r, head[:]); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		h, err := parseHeader(head[:])
		if err != nil {
			return err
		}
		p := &packet{header: h, payload: t.block()[:h.encoded]}
		kept := false
		if _, err = io.ReadFull(r, p.payload); err == nil {
			kept, err = t.insert(p)
		}
		if !kept {
			t.recycle(p.payload)
		}
		if errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		if err != nil {
			return fmt.Errorf("chunk %d: %w", h.number, err)
		}
	}
}

// counter counts the bytes read.
type counter struct {
	io.Reader
	n *atomic.Int64
}

func (c counter) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	c.n.Add(int64(n))
	return n, err
}

// insert adds a chunk to the window. kept is false for a duplicate. The error wraps
// wire.ErrBadStream if the chunk lies beyond the window or the end of the stream.
func (t *Target) insert(p *packet) (kept bool, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ended && p.number >= t.chunks {
		return false, fmt.Errorf("stream has only %d chunks: %w", t.chunks, wire.ErrBadStream)
	}
	if p.number < t.next {
		return false, nil
	}
	if p.number-t.next >= windowSize {
		return false, fmt.Errorf("beyond the window starting at chunk %d: %w", t.next, wire.ErrBadStream)
	}
	s := &t.slots[p.number%windowSize]
	if *s != nil {
		return false, nil
	}
	*s = p
	notify(t.wakeup)
	return true, nil
}

// End records the totals of the stream. It fails if it was already called or if more chunks have arrived.
func (t *Target) End(bytes int64, chunks uint64) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ended || chunks < t.next {
		return fmt.Errorf("end after %d chunks: %w", chunks, wire.ErrBadStream)
	}
	for _, p := range t.slots {
		if p != nil && p.number >= chunks {
			return fmt.Errorf("chunk %d of %d: %w", p.number, chunks, wire.ErrBadStream)
		}
	}
	t.bytes, t.chunks, t.ended = bytes, chunks, true
	notify(t.wakeup)
	return nil
}

// Next returns the contents of the next chunk, which are valid until the next call. It blocks until
// the chunk arrives or done is closed. After the last chunk it returns io.EOF if the totals match
// those passed to End, and otherwise an error that wraps wire.ErrBadStream.
func (t *Target) Next(done <-chan struct{}) ([]byte, error) {
	t.recycle(t.last)
	t.last = nil
	p, err := t.take(done)
	if err != nil {
		return nil, err
	}
	t.last = p.payload
	raw, err := t.unpack(p)
	t.read.Add(int64(len(raw)))
	if p.number%ackChunks == 0 {
		notify(t.Taken)
	}
	return raw, err
}

func (t *Target) take(done <-chan struct{}) (*packet, error) {
	for {
		p, err := t.tryTake()
		if p != nil || err != nil {
			return p, err
		}
		select {
		case <-t.wakeup:
		case <-done:
			return nil, errOver
		}
	}
}

// tryTake returns the next chunk, or nil, nil if it has not arrived yet.
func (t *Target) tryTake() (p *packet, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.starved = false
	if s := &t.slots[t.next%windowSize]; *s != nil {
		p, *s = *s, nil
		t.next++
		return p, nil
	}
	if !t.ended || t.next < t.chunks {
		t.starved = true
		return nil, nil
	}
	if got := t.read.Load(); got != t.bytes {
		return nil, fmt.Errorf("%d bytes instead of %d: %w", got, t.bytes, wire.ErrBadStream)
	}
	return nil, io.EOF
}

// unpack decodes and verifies p. The error wraps wire.ErrBadStream.
func (t *Target) unpack(p *packet) ([]byte, error) {
	if p.encoding == encodingRaw {
		return p.payload, p.check(p.payload)
	}
	if t.plain == nil {
		t.plain = make([]byte, 0, maxChunk)
	}
	raw, err := t.decoder.DecodeAll(p.payload, t.plain[:0:p.raw])
	if err != nil {
		return nil, fmt.Errorf("chunk %d: %w: %w", p.number, wire.ErrBadStream, err)
	}
	return raw, p.check(raw)
}

// State returns the values for a progress report: the number of chunks consumed, whether Next is
// waiting for a chunk, and the bytes received on all connections, including chunk headers.
func (t *Target) State() (taken uint64, starved bool, received int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.next, t.starved, t.received.Load()
}

// RawBytes returns the number of raw stream bytes read.
func (t *Target) RawBytes() int64 { return t.read.Load() }

// block returns a buffer for a chunk.
func (t *Target) block() []byte {
	if b, ok := t.blocks.Get().(*[]byte); ok {
		return *b
	}
	return make([]byte, maxChunk)
}

func (t *Target) recycle(b []byte) {
	if b != nil {
		b = b[:maxChunk]
		t.blocks.Put(&b)
	}
}

func notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
