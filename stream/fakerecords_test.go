package stream

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"slices"
	"sync"

	"btrmesh/certs"
)

// fakeRecords is an in-memory Records that accepts every record.
type fakeRecords struct {
	mu     sync.Mutex
	set    map[[32]byte][]byte
	merges int
	merge  func(ctx context.Context, raw [][]byte) error // optional hook, called before records are stored
}

func newFakeRecords() *fakeRecords { return &fakeRecords{set: make(map[[32]byte][]byte)} }

func (b *fakeRecords) add(raw ...[]byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, r := range raw {
		b.set[sha256.Sum256(r)] = r
	}
}

func (b *fakeRecords) Digest() [32]byte { return sha256.Sum256(bytes.Join(b.All(), nil)) }

func (b *fakeRecords) All() [][]byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.SortedFunc(maps.Values(b.set), bytes.Compare)
}

func (b *fakeRecords) Merge(ctx context.Context, _ certs.ID, raw [][]byte) error {
	if b.merge != nil {
		if err := b.merge(ctx, raw); err != nil {
			return err
		}
	}
	b.add(raw...)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.merges++
	return nil
}

// fill adds n records of size bytes each, different from those of other seeds.
func (b *fakeRecords) fill(seed, n, size int) {
	for i := range n {
		r := make([]byte, size)
		binary.BigEndian.PutUint32(r, uint32(seed))
		binary.BigEndian.PutUint32(r[4:], uint32(i))
		b.add(r)
	}
}
