package repo

import (
	"context"
	"sync"

	"btrmesh/internal/throttle"
	"btrmesh/vault/format"
)

// Delivery says how much of the data that a Writer was given has reached the storage. A pack that is being uploaded
// counts in proportion, and one that waits in memory does not count.
type Delivery struct {
	SentBytes  int64 // of file content, before compression
	KnownBytes int64 // of file content that needed no upload
	WireBytes  int64 // of all blobs, as in Stats.StoredBytes
}

// Delivery returns the totals so far. They fall when an upload has to start again.
func (w *Writer) Delivery() Delivery {
	d := &w.uploader.deliveries
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.total
}

// deliveries keeps a Delivery. It is safe for concurrent use.
type deliveries struct {
	mu    sync.Mutex
	total Delivery
}

// addKnown counts a blob that needs no upload.
func (d *deliveries) addKnown(kind format.BlobType, bytes int) {
	if kind != format.DataBlob {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.total.KnownBytes += int64(bytes)
}

// follow returns the context for the upload of a pack, and a function to call with its outcome.
func (d *deliveries) follow(ctx context.Context, p *packer) (_ context.Context, end func(isStored bool)) {
	size := max(p.size, 1)
	var content int64
	for _, e := range p.entries {
		if e.Type == format.DataBlob {
			content += int64(e.PlaintextSize())
		}
	}
	var counted Delivery
	var hasEnded bool
	count := func(sent int64, isFinal bool) {
		d.mu.Lock()
		defer d.mu.Unlock()
		if hasEnded {
			return
		}
		hasEnded = isFinal
		now := Delivery{SentBytes: int64(float64(sent) / float64(size) * float64(content)), WireBytes: sent}
		d.total.SentBytes += now.SentBytes - counted.SentBytes
		d.total.WireBytes += now.WireBytes - counted.WireBytes
		counted = now
	}
	return throttle.WithObserver(ctx, func(sent int64) { count(min(sent, size), false) }), func(isStored bool) {
		if isStored {
			count(size, true)
		} else {
			count(0, true)
		}
	}
}
