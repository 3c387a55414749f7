package gossip

import (
	"context"
	"crypto/sha256"
	"sync"
	"time"

	"btrmesh/certs"
)

// records implements Records as an in-memory set without verification.
type records struct {
	node *node

	mu      sync.Mutex
	raw     map[string]time.Time // arrival time of each record
	digest  [32]byte
	slow    time.Duration // delay for the next Merge
	refused string
}

// Digest implements Records.
func (r *records) Digest() [32]byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.digest
}

// Merge implements Records.
func (r *records) Merge(_ context.Context, _ certs.ID, raw [][]byte) error {
	time.Sleep(r.takeBlock())
	var fresh [][]byte
	for _, b := range raw {
		if r.add(string(b)) {
			fresh = append(fresh, b)
		}
	}
	if len(fresh) > 0 {
		r.node.g.Broadcast(fresh)
	}
	return nil
}

func (r *records) add(b string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, ok := r.raw[b]; ok || b == r.refused {
		return false
	}
	r.raw[b] = time.Now()
	for i, x := range sha256.Sum256([]byte(b)) {
		r.digest[i] ^= x
	}
	return true
}

func (r *records) list() (out [][]byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for b := range r.raw {
		out = append(out, []byte(b))
	}
	return out
}

func (r *records) has(b string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, ok := r.raw[b]
	return ok
}

// refuse makes the set reject the record b.
func (r *records) refuse(b string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.refused = b
}

// block delays the next Merge by d.
func (r *records) block(d time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.slow = d
}

func (r *records) takeBlock() (d time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	d, r.slow = r.slow, 0
	return d
}
