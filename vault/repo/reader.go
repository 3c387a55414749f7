package repo

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

const (
	// A session fetches this many trees one by one, which suits the path to one file. Then it fetches whole packs.
	singleTreeLoads = 16
	maxWholePack    = 32 << 20
)

// Reader reads blobs and snapshots during a session. It is safe for concurrent use.
type Reader struct {
	repo         *Repository
	codec        *format.Codec
	round        *round
	cancel       context.CancelCauseFunc
	done         <-chan struct{} // of the session's context
	rebuildIndex func(damaged *view) error
	unindexed    *unindexed            // nil unless the session writes
	strays       func() (*view, error) // nil unless the session only reads

	failed       atomic.Pointer[error]
	readPace     pace
	treeLoads    atomic.Int64
	savesTraffic atomic.Bool
}

// pace holds the function that delays transfers. The zero value does not delay.
type pace struct {
	wait atomic.Pointer[func(context.Context, int) error]
}

func (p *pace) admit(ctx context.Context, bytes int) error {
	if wait := p.wait.Load(); wait != nil && *wait != nil {
		return (*wait)(ctx, bytes)
	}
	return nil
}

// LimitReads makes the session call wait before each download from a pack. Calls may be concurrent.
func (s *Reader) LimitReads(wait func(ctx context.Context, bytes int) error) {
	s.readPace.wait.Store(&wait)
}

// SaveTraffic makes LoadEach download at most a fifth more than it needs, however many requests that takes.
func (s *Reader) SaveTraffic() { s.savesTraffic.Store(true) }

// NeedsCheck reports whether the index has lost files other than by our own Prune, or a read has found damage.
// It stays set until a Check has finished, also across restarts.
func (s *Reader) NeedsCheck() bool { return s.repo.NeedsCheck() }

// Size returns the length of a blob's plaintext, if the index lists the blob. If the index cannot be read, it
// reports false and the session fails.
func (s *Reader) Size(blob format.Blob) (plaintextBytes int, found bool) {
	if entry, found := s.unindexed.entry(blob); found {
		return entry.PlaintextSize(), true
	}
	copies, err := s.find(blob, false)
	if err != nil {
		s.fail(err)
	}
	if len(copies) == 0 {
		return 0, false
	}
	return copies[0].PlaintextSize(), true
}

func (s *Reader) find(blob format.Blob, all bool) (copies []location, err error) {
	err = s.withView(func(v *view) (err error) {
		copies, err = v.find(nil, blob, all)
		return err
	})
	if err == nil && len(copies) == 0 {
		return s.findStray(blob)
	}
	return copies, err
}

// Load returns the plaintext of a blob, authenticated and checked against its ID. It returns a *DamageError if no
// copy is good. Trees come from the cache if possible.
func (s *Reader) Load(ctx context.Context, blob format.Blob) ([]byte, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if where, sealed, found := s.unindexed.load(blob); found {
		if sealed != nil {
			return s.codec.OpenBlob(where.Entry, sealed, nil)
		}
		return s.loadAny(ctx, blob, []location{where})
	}
	copies, err := s.find(blob, true)
	if err != nil {
		return nil, err
	}
	plaintext, err := s.loadAny(ctx, blob, copies)
	if s.repo.options.Visitor && isDamage(err) {
		return s.loadMoved(ctx, blob, copies)
	}
	return plaintext, err
}

func (s *Reader) loadAny(ctx context.Context, blob format.Blob, copies []location) ([]byte, error) {
	for _, where := range copies {
		plaintext, err := s.loadCopy(ctx, where)
		if !isDamage(err) {
			return plaintext, err
		}
		s.repo.health.alarm(where.pack)
	}
	if len(copies) == 0 && s.repo.health.get().Intact {
		s.repo.health.alarm() // otherwise Check knows of the gap, or is going to walk the trees anyway
	}
	return nil, &DamageError{Blob: blob}
}

func (s *Reader) loadCopy(ctx context.Context, where location) ([]byte, error) {
	if where.Type != format.TreeBlob || s.repo.cache.dir == "" {
		return s.loadStored(ctx, where)
	}
	if plaintext, err := s.codec.OpenBlob(where.Entry, s.cachedTree(where.pack, where.Entry), nil); err == nil {
		return plaintext, nil
	}
	if s.treeLoads.Add(1) > singleTreeLoads && where.packSize <= maxWholePack && where.End() <= where.packSize {
		plaintext, err := s.fetchTrees(ctx, where, 0, where.packSize)
		if !isDamage(err) {
			if s.cachedTree(where.pack, where.Entry) == nil {
				s.treeLoads.Store(-1 << 62) // the cache keeps nothing, so whole packs would be wasted
			}
			return plaintext, err
		}
	}
	return s.fetchTrees(ctx, where, int64(where.Offset), where.End())
}

// cachedTree returns what the cache has in the place of a blob, which may be a hole. It returns nil if it has nothing.
func (s *Reader) cachedTree(pack format.ID, entry format.Entry) []byte {
	if entry.Type != format.TreeBlob {
		return nil
	}
	sealed := make([]byte, entry.Length)
	if !s.repo.cache.readAt(cacheName(treeDir, pack), int64(entry.Offset), sealed) {
		return nil
	}
	return sealed
}

// fetchTrees copies a range of a pack to the cache, and returns the tree in it.
func (s *Reader) fetchTrees(ctx context.Context, where location, start, end int64) ([]byte, error) {
	buf := make([]byte, end-start)
	if err := s.readPack(ctx, where.pack, start, buf); err != nil {
		return nil, err
	}
	plaintext, err := s.codec.OpenBlob(where.Entry, slices.Clone(buf[int64(where.Offset)-start:][:where.Length]), nil)
	if err != nil {
		return nil, err
	}
	s.repo.cache.writeAt(cacheName(treeDir, where.pack), start, buf)
	return plaintext, nil
}

// loadStored reads one copy of a blob from the storage.
func (s *Reader) loadStored(ctx context.Context, where location) ([]byte, error) {
	sealed := make([]byte, where.Length)
	if err := s.readPack(ctx, where.pack, int64(where.Offset), sealed); err != nil {
		return nil, err
	}
	return s.codec.OpenBlob(where.Entry, sealed, nil)
}

func (s *Reader) readPack(ctx context.Context, pack format.ID, offset int64, buf []byte) error {
	if err := s.readPace.admit(ctx, len(buf)); err != nil {
		return err
	}
	if err := s.repo.store.Load(ctx, handle(backend.Pack, pack), offset, buf); err != nil {
		return fmt.Errorf("read pack %s: %w", pack.Short(), err)
	}
	return nil
}
