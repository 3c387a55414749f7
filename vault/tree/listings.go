package tree

import (
	"context"
	"sync"

	"btrmesh/vault/format"
)

// maxListingBytes holds two snapshots of about 30,000 changed entries each.
const maxListingBytes = 24 << 20

// Listings keeps the tree blobs of one repository in memory, for a job that reads them several times. Each pass reads in the same
// order, so it keeps the first ones instead of the recent ones. The zero value is empty. It is safe for concurrent use.
type Listings struct {
	mu    sync.Mutex
	blobs map[format.ID][]byte
	bytes int
}

// Over returns blobs with this cache. l may be nil.
func (l *Listings) Over(blobs Blobs) Blobs {
	if l == nil {
		return blobs
	}
	return listedBlobs{blobs, l}
}

// Clear frees the memory.
func (l *Listings) Clear() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.blobs = nil
	l.bytes = 0
}

func (l *Listings) get(id format.ID) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.blobs[id]
}

func (l *Listings) add(id format.ID, blob []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.blobs == nil {
		l.blobs = map[format.ID][]byte{}
	}
	if l.blobs[id] == nil && l.bytes+cap(blob) <= maxListingBytes {
		l.blobs[id] = blob
		l.bytes += cap(blob)
	}
}

type listedBlobs struct {
	Blobs
	listings *Listings
}

func (b listedBlobs) Load(ctx context.Context, id format.Blob) ([]byte, error) {
	if id.Type != format.TreeBlob {
		return b.Blobs.Load(ctx, id)
	}
	if blob := b.listings.get(id.ID); blob != nil {
		return blob, nil
	}
	blob, err := b.Blobs.Load(ctx, id)
	if err == nil {
		b.listings.add(id.ID, blob)
	}
	return blob, err
}
