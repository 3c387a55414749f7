package repo

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/test/support/backendtest"
	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

const password = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"

// fixture is a repository and the snapshots that it must be able to restore.
type fixture struct {
	*Repository
	t        testing.TB
	storage  backend.Backend
	memory   *backendtest.Memory // nil on a real directory
	options  Options
	expected map[format.ID][]int // the seeds of each snapshot's files
}

// inMemory returns a new repository. Tests that use it run in virtual time, so that locks cost no waiting.
func inMemory(t *testing.T) *fixture {
	t.Helper()
	return newFixture(t, backendtest.NewMemory())
}

func newFixture(tb testing.TB, storage backend.Backend) *fixture {
	tb.Helper()
	f := &fixture{t: tb, storage: storage, options: Options{CacheDir: tb.TempDir(), Host: "nas"}, expected: map[format.ID][]int{}}
	f.memory, _ = storage.(*backendtest.Memory)
	r, err := Create(tb.Context(), storage, password, f.options)
	f.must(err)
	f.Repository = r
	tb.Cleanup(func() { f.must(f.Close()) })
	return f
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) restart() {
	f.t.Helper()
	f.must(f.Close())
	r, err := Open(f.t.Context(), f.storage, password, f.options)
	f.must(err)
	f.Repository = r
}

// client opens the same storage as another machine would, with the given cache directory.
func (f *fixture) client(storage backend.Backend, cacheDir string) *fixture {
	f.t.Helper()
	other := &fixture{t: f.t, storage: storage, options: Options{CacheDir: cacheDir, Host: "other"}, expected: maps.Clone(f.expected)}
	other.memory, _ = storage.(*backendtest.Memory)
	r, err := Open(f.t.Context(), storage, password, other.options)
	f.must(err)
	other.Repository = r
	f.t.Cleanup(func() { f.must(other.Close()) })
	return other
}

// content returns the content of a file. Odd seeds give compressible content, and large seeds large content.
func content(seed int) []byte {
	size := 2000 + seed
	if seed%2 == 1 {
		return bytes.Repeat(fmt.Appendf(nil, "line %d\n", seed), size)[:size]
	}
	data := make([]byte, size)
	_, _ = rand.NewChaCha8(format.Hash(fmt.Append(nil, seed))).Read(data)
	return data
}

func dataBlob(seed int) format.Blob {
	return format.Blob{Type: format.DataBlob, ID: format.Hash(content(seed))}
}

func seeds(first, end, step int) []int {
	var all []int
	for seed := first; seed < end; seed += step {
		all = append(all, seed)
	}
	return all
}

const nodeTimes = `"mtime":"2026-01-02T03:04:05Z","atime":"2026-01-02T03:04:05Z","ctime":"2026-01-02T03:04:05Z"`

func saveTree(ctx context.Context, w *Writer, nodes ...string) (format.ID, error) {
	return w.Save(ctx, format.TreeBlob, []byte(`{"nodes":[`+strings.Join(nodes, ",")+"]}\n"))
}

func dirNode(name string, subtree format.ID) string {
	return fmt.Sprintf(`{"name":%q,"type":"dir","mode":2147484141,%s,"content":null,"subtree":"%s"}`, name, nodeTimes, subtree)
}

// writeSnapshot stores a directory "share" with one file for each seed, in ascending order.
func writeSnapshot(ctx context.Context, w *Writer, files []int) (format.ID, error) {
	var nodes []string
	for _, seed := range files {
		data := content(seed)
		id, err := w.Save(ctx, format.DataBlob, data)
		if err != nil {
			return format.ID{}, err
		}
		nodes = append(nodes, fmt.Sprintf(`{"name":"%09d","type":"file","mode":420,%s,"size":%d,"content":["%s"]}`,
			seed, nodeTimes, len(data), id))
	}
	share, err := saveTree(ctx, w, nodes...)
	if err != nil {
		return format.ID{}, err
	}
	root, err := saveTree(ctx, w, dirNode("share", share))
	if err != nil {
		return format.ID{}, err
	}
	return w.Commit(ctx, format.Snapshot{Time: time.Now(), Tree: root, Paths: []string{"/share"}, Record: []byte(`{"version":1}`)})
}

func (f *fixture) tryBackup(files ...int) (id format.ID, err error) {
	err = f.Write(f.t.Context(), func(ctx context.Context, w *Writer) (err error) {
		id, err = writeSnapshot(ctx, w, files)
		return err
	})
	if err == nil {
		f.expected[id] = files
	}
	return id, err
}

func (f *fixture) backup(files ...int) format.ID {
	f.t.Helper()
	id, err := f.tryBackup(files...)
	f.must(err)
	return id
}

func (f *fixture) forget(id format.ID) {
	f.t.Helper()
	f.must(f.Forget(f.t.Context(), id))
	delete(f.expected, id)
}

func (f *fixture) read(work func(context.Context, *Reader) error) {
	f.t.Helper()
	f.must(f.Read(f.t.Context(), work))
}

func (f *fixture) prune() PruneResult {
	f.t.Helper()
	result, err := f.Prune(f.t.Context(), PruneOptions{})
	f.must(err)
	return result
}

func (f *fixture) check(options CheckOptions) Findings {
	f.t.Helper()
	findings, err := f.Check(f.t.Context(), options)
	f.must(err)
	return findings
}

func (f *fixture) repair(findings Findings) Findings {
	f.t.Helper()
	remaining, err := f.Repair(f.t.Context(), findings)
	f.must(err)
	return remaining
}

// where returns the first copy of a blob.
func (f *fixture) where(blob format.Blob) (first location) {
	f.t.Helper()
	f.read(func(_ context.Context, s *Reader) error {
		copies, err := s.find(blob, true)
		first = copies[0]
		return err
	})
	return first
}

func (f *fixture) rootOf(snapshot format.ID) (root format.Blob) {
	f.t.Helper()
	f.read(func(ctx context.Context, s *Reader) error {
		all, _, err := s.Snapshots(ctx)
		root = format.Blob{Type: format.TreeBlob, ID: all[slices.IndexFunc(all, func(s Stored) bool { return s.ID == snapshot })].Tree}
		return err
	})
	return root
}

func (f *fixture) damageAt(where location) {
	f.memory.Damage(handle(backend.Pack, where.pack), int(where.Offset)+int(where.Length)/2)
}

func restoreTree(ctx context.Context, s *Reader, id format.ID, into *[]byte) error {
	tree, err := s.Load(ctx, format.Blob{Type: format.TreeBlob, ID: id})
	if err != nil {
		return err
	}
	refs, err := format.DecodeReferences(tree)
	if err != nil {
		return err
	}
	for _, subtree := range refs.Subtrees {
		if err := restoreTree(ctx, s, subtree, into); err != nil {
			return err
		}
	}
	return s.LoadEach(ctx, refs.Content, func(data []byte) error {
		*into = append(*into, data...)
		return nil
	})
}

// expectRestores compares the bytes of every expected snapshot.
func (f *fixture) expectRestores() {
	f.t.Helper()
	f.read(func(ctx context.Context, s *Reader) error {
		stored, _, err := s.Snapshots(ctx)
		if err != nil {
			return err
		}
		for id, files := range f.expected {
			i := slices.IndexFunc(stored, func(s Stored) bool { return s.ID == id })
			if i < 0 {
				return fmt.Errorf("snapshot %s is gone", id.Short())
			}
			var got, want []byte
			if err := restoreTree(ctx, s, stored[i].Tree, &got); err != nil {
				return err
			}
			for _, seed := range files {
				want = append(want, content(seed)...)
			}
			if !bytes.Equal(got, want) {
				return fmt.Errorf("snapshot %s restores to other bytes", id.Short())
			}
		}
		return nil
	})
}

// expectSound verifies the storage alone, without a cache. It ignores locks.
func (f *fixture) expectSound() {
	f.t.Helper()
	storage := f.storage
	if f.memory != nil {
		clone := f.memory.Clone()
		for _, h := range clone.Handles(backend.Lock) {
			clone.Delete(h)
		}
		storage = clone
	}
	fresh := f.client(storage, "")
	if findings := fresh.check(CheckOptions{ReadAll: true}); !findings.IsClean() {
		f.t.Fatalf("found damage: %+v", findings)
	}
	fresh.expectRestores()
}

// litter leaves work of every kind for Prune: unused, partly used and unindexed packs, duplicates and small index files.
func (f *fixture) litter() {
	f.t.Helper()
	mixed := f.backup(seeds(0, 40, 1)...)
	unused := f.backup(seeds(100, 110, 1)...)
	f.backup(seeds(0, 40, 3)...)
	f.duplicate(200, 202, 204)
	_, err := saveFile(f.t.Context(), f.storage, backend.Pack, content(300))
	f.must(err)
	f.forget(mixed)
	f.forget(unused)
}

// duplicate stores files twice, as two concurrent sessions do.
func (f *fixture) duplicate(files ...int) {
	f.t.Helper()
	f.must(f.Write(f.t.Context(), func(ctx context.Context, w *Writer) error {
		for _, seed := range files {
			if _, err := w.Save(ctx, format.DataBlob, content(seed)); err != nil {
				return err
			}
		}
		_, err := f.tryBackup(files...)
		return err
	}))
}

// plainBackend hides the methods of backend.Disk, like a bucket with a quota.
type plainBackend struct {
	backend.Backend
}
