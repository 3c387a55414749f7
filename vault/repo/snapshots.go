package repo

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

// maxMemoBytes bounds the decoded snapshots that a Repository keeps in memory.
const maxMemoBytes = 8 << 20

// Stored is a snapshot and the name of its file. Its slices are shared and must not be changed.
type Stored struct {
	ID format.ID
	format.Snapshot
}

// Snapshots returns all snapshots, oldest first, and the files that it cannot decode. It reads each file from the
// storage only once, so only Check notices later damage.
func (s *Reader) Snapshots(ctx context.Context) (snapshots []Stored, unreadable []format.ID, err error) {
	files, err := s.ListSnapshots(ctx)
	if err != nil {
		return nil, nil, err
	}
	return s.LoadSnapshots(ctx, files)
}

// ListSnapshots returns the size of each snapshot file.
func (s *Reader) ListSnapshots(ctx context.Context) (map[format.ID]int64, error) {
	files, err := list(ctx, s.repo.store, backend.Snapshot)
	if err != nil {
		return nil, err
	}
	s.repo.snapshots.retain(files)
	return files, nil
}

// LoadSnapshots is like Snapshots for some of the files that ListSnapshots has returned.
func (s *Reader) LoadSnapshots(ctx context.Context, files map[format.ID]int64) (snapshots []Stored, unreadable []format.ID, err error) {
	unreadable, err = s.eachSnapshot(ctx, files, func(snapshot Stored) { snapshots = append(snapshots, snapshot) })
	if err != nil {
		return nil, nil, err
	}
	slices.SortFunc(snapshots, func(a, b Stored) int { return cmp.Or(a.Time.Compare(b.Time), a.ID.Compare(b.ID)) })
	return snapshots, unreadable, nil
}

// eachSnapshot visits the readable snapshots. Afterwards the current index covers all of them.
func (s *Reader) eachSnapshot(ctx context.Context, files listing, visit func(Stored)) (unreadable []format.ID, err error) {
	var unknown []format.ID
	for _, id := range files.sorted() {
		if snapshot, found := s.cachedSnapshot(id); found {
			visit(snapshot)
		} else {
			unknown = append(unknown, id)
		}
	}
	if len(unknown) == 0 {
		return nil, nil
	}
	// Another program may have written these, and their index files, since the session began.
	var indexing errgroup.Group
	indexing.Go(func() error { return s.repo.catchUp(ctx, s.codec) })
	for len(unknown) > 0 {
		contents, err := loadSome(ctx, s.repo.store, backend.Snapshot, unknown, files)
		if err := cmp.Or(indexing.Wait(), err); err != nil {
			return nil, err
		}
		for i, content := range contents {
			if snapshot, ok := s.decodeSnapshot(unknown[i], slices.Clone(content)); ok {
				s.repo.cache.write(cacheName(snapshotDir, snapshot.ID), content)
				visit(snapshot)
			} else {
				unreadable = append(unreadable, unknown[i])
			}
		}
		unknown = unknown[len(contents):]
	}
	return s.stillStored(ctx, unreadable)
}

// stillStored drops the snapshots that were forgotten between the listing and the read.
func (s *Reader) stillStored(ctx context.Context, ids []format.ID) ([]format.ID, error) {
	if len(ids) == 0 {
		return nil, nil
	}
	files, err := list(ctx, s.repo.store, backend.Snapshot)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(ids, func(id format.ID) bool { return !files.has(id) }), nil
}

func (s *Reader) cachedSnapshot(id format.ID) (Stored, bool) {
	if snapshot, found := s.repo.snapshots.get(id); found {
		return snapshot, true
	}
	return s.decodeSnapshot(id, s.cachedSnapshotFile(id))
}

// cachedSnapshotFile returns the cache's copy of a snapshot file, or nil if it has no good one.
func (s *Reader) cachedSnapshotFile(id format.ID) []byte {
	content := s.repo.cache.read(cacheName(snapshotDir, id), format.MaxSnapshotSize)
	if format.Hash(content) != id {
		return nil
	}
	return content
}

// decodeSnapshot overwrites content.
func (s *Reader) decodeSnapshot(id format.ID, content []byte) (Stored, bool) {
	snapshot, err := s.codec.DecodeSnapshot(content)
	if err != nil {
		return Stored{}, false
	}
	stored := Stored{ID: id, Snapshot: snapshot}
	s.repo.snapshots.put(stored, len(content)+len(snapshot.Record))
	return stored, true
}

// HasSnapshot asks the storage whether a snapshot file exists.
func (s *Reader) HasSnapshot(ctx context.Context, id format.ID) (bool, error) {
	return exists(ctx, s.repo.store, handle(backend.Snapshot, id))
}

func (s *Reader) forget(ctx context.Context, ids []format.ID) error {
	for _, id := range ids {
		if err := removeFile(ctx, s.repo.store, handle(backend.Snapshot, id)); err != nil {
			return err
		}
		s.repo.cache.remove(cacheName(snapshotDir, id))
	}
	return nil
}

// snapshotMemo holds decoded snapshots. The zero value is empty.
type snapshotMemo struct {
	mu      sync.Mutex
	entries map[format.ID]memoEntry
	bytes   int
}

type memoEntry struct {
	snapshot Stored
	bytes    int
}

func (m *snapshotMemo) get(id format.ID) (Stored, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	entry, found := m.entries[id]
	return entry.snapshot, found
}

func (m *snapshotMemo) put(snapshot Stored, bytes int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, found := m.entries[snapshot.ID]; found || m.bytes+bytes > maxMemoBytes {
		return
	}
	if m.entries == nil {
		m.entries = map[format.ID]memoEntry{}
	}
	m.entries[snapshot.ID] = memoEntry{snapshot: snapshot, bytes: bytes}
	m.bytes += bytes
}

func (m *snapshotMemo) retain(files listing) {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.entries, func(id format.ID, entry memoEntry) bool {
		if !files.has(id) {
			m.bytes -= entry.bytes
		}
		return !files.has(id)
	})
}
