package repo

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"btrmesh/test/support/backendtest"
	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

func expectError(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got error %v, want %v", err, want)
	}
}

func TestOpen_Errors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		for _, options := range []Options{{}, f.options} {
			_, err := Open(t.Context(), f.memory, "wrong", options)
			expectError(t, err, ErrWrongKey)
			_, err = Open(t.Context(), backendtest.NewMemory(), password, options)
			expectError(t, err, ErrNoRepository)
		}
		_, err := Create(t.Context(), f.memory, password, Options{})
		expectError(t, err, ErrExists)

		f.backup(1)
		f.memory.Delete(configHandle)
		_, err = Create(t.Context(), f.memory, password, Options{})
		expectError(t, err, ErrExists)

		f.memory.RollBack(newFixture(t, backendtest.NewMemory()).memory)
		f.memory.TakeCounts()
		_, err = f.tryBackup(1)
		expectError(t, err, ErrOtherRepository)
		if counts := f.memory.TakeCounts(); counts.Saves+counts.Removes > 0 {
			t.Errorf("changed another repository: %+v", counts)
		}
		f.must(f.Close())
		_, err = f.tryBackup(1)
		expectError(t, err, ErrClosed)
	})
}

func TestCreate_RepeatsAfterKill(t *testing.T) {
	for point := 0; ; point++ {
		memory := backendtest.NewMemory()
		memory.KillAfter(point)
		if _, err := Create(t.Context(), memory, password, Options{}); err == nil {
			return
		}
		memory.Revive()
		newFixture(t, memory)
		if keys := memory.Handles(backend.Key); len(keys) != 1 {
			t.Fatalf("after a kill at request %d there are %d key files", point, len(keys))
		}
	}
}

//test:full
func TestWriter_FindsItsOwnBlobs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		files := append(seeds(0, 20, 1), seeds(6<<20, 6<<20+12, 2)...)
		f.must(f.Write(t.Context(), func(ctx context.Context, w *Writer) error {
			var savers sync.WaitGroup
			for _, seed := range files {
				savers.Go(func() {
					for range 2 {
						if _, err := w.Save(ctx, format.DataBlob, content(seed)); err != nil {
							t.Error(err)
						}
					}
				})
			}
			savers.Wait()
			for _, seed := range files {
				want := content(seed)
				blob := format.Blob{ID: format.Hash(want)}
				got, err := w.Load(ctx, blob)
				if size, _ := w.Size(blob); err != nil || size != len(want) || !bytes.Equal(got, want) {
					t.Errorf("file %d: size %d, error %v", seed, size, err)
				}
			}
			if stats := w.Stats(); stats.NewBlobs < int64(len(files)) || stats.StoredBytes >= stats.RawBytes*3/2 {
				t.Errorf("got %+v for %d files", stats, len(files))
			}
			return nil
		}))
	})
}

func TestWrite_SurvivesKillAtEveryRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		base := inMemory(t)
		base.backup(1, 2)
		for point, done := 0, false; !done; point++ {
			f := base.client(base.memory.Clone(), t.TempDir())
			f.memory.KillAfter(point)
			_, err := f.tryBackup(2, 3, 4)
			done = err == nil
			f.expectSound()
			f.memory.Revive()
			f.restart()
			f.backup(2, 3, 4)
			f.prune()
			f.expectSound()
		}
	})
}

//test:full
func TestWrite_UploadsWhileAnIndexFileIsSaved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		var first sync.Once
		var uploaded int64
		f.memory.SetHook(func(_ context.Context, op backendtest.Op, h backend.Handle) error {
			if op == backendtest.Save && h.Kind == backend.Index {
				first.Do(func() {
					synctest.Wait()
					uploaded = f.memory.Used()
				})
			}
			return nil
		})
		f.backup(seeds(1<<20, 1<<20+2*80, 2)...)
		if uploaded < 3.5*packSize {
			t.Errorf("uploaded %d bytes before the first index file was stored, want four packs", uploaded)
		}
	})
}

//test:full
func TestWrite_RepeatsLittleAfterKill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		var mu sync.Mutex
		var worst int64
		// With the index file held back for as long as possible, the most data is uploaded in vain.
		f.memory.SetHook(func(_ context.Context, op backendtest.Op, h backend.Handle) error {
			if op == backendtest.Save && h.Kind == backend.Index {
				synctest.Wait()
				mu.Lock()
				defer mu.Unlock()
				worst = max(worst, f.memory.Used()-f.StoredBytes())
			}
			return nil
		})
		f.backup(seeds(1<<20, 1<<20+2*110, 2)...)
		if worst < packSize || worst > 64e6 {
			t.Errorf("up to %d bytes were not indexed", worst)
		}
	})
}

// abandoning fails to save packs, but keeps their content, as a disk does that hangs and later resumes.
type abandoning struct {
	backend.Backend

	mu    sync.Mutex
	packs map[backend.Handle][]byte
}

func (a *abandoning) Save(ctx context.Context, h backend.Handle, content []byte) error {
	if h.Kind != backend.Pack {
		return a.Backend.Save(ctx, h, content)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.packs[h] = content
	return backend.ErrUnavailable
}

//test:full
func TestWrite_LeavesAbandonedPacksUnchanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hung := &abandoning{Backend: backendtest.NewMemory(), packs: map[backend.Handle][]byte{}}
		_, err := newFixture(t, hung).tryBackup(seeds(1<<20, 1<<20+2*20, 2)...)
		expectError(t, err, backend.ErrUnavailable)
		inMemory(t).backup(seeds(2<<20, 2<<20+2*20, 2)...)
		if len(hung.packs) == 0 {
			t.Fatal("no pack was abandoned")
		}
		for h, content := range hung.packs {
			if h != handle(backend.Pack, format.Hash(content)) {
				t.Errorf("the content of %s changed after its upload had failed", h.Path())
			}
		}
	})
}

func TestWrite_IndexesUploadsAfterCancellation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		ctx, cancel := context.WithCancel(t.Context())
		err := f.Write(ctx, func(ctx context.Context, w *Writer) error {
			for seed := 0; len(f.memory.Handles(backend.Pack)) == 0; seed++ {
				_, err := w.Save(ctx, format.TreeBlob, content(1<<20+2*seed))
				f.must(err)
				synctest.Wait()
			}
			cancel()
			return ctx.Err()
		})
		expectError(t, err, context.Canceled)
		if f.StoredBytes() < treePackSize/2 || len(f.memory.Handles(backend.Lock)) > 0 {
			t.Errorf("%d bytes are indexed, and the locks are %v", f.StoredBytes(), f.memory.Handles(backend.Lock))
		}
	})
}

func TestCommit_RefusesWhatDoesNotReadBack(t *testing.T) {
	for _, kind := range []backend.Kind{backend.Pack, backend.Snapshot} {
		synctest.Test(t, func(t *testing.T) {
			f := inMemory(t)
			f.memory.SetHook(func(_ context.Context, op backendtest.Op, h backend.Handle) error {
				if op == backendtest.Load && h.Kind == kind {
					f.memory.Put(h, make([]byte, len(f.memory.Get(h))))
				}
				return nil
			})
			_, err := f.tryBackup(1)
			expectError(t, err, ErrDamaged)
			if snapshots := f.memory.Handles(backend.Snapshot); len(snapshots) > 0 {
				t.Errorf("with a bad file in %s, Commit left %v", kind, snapshots)
			}
		})
	}
}

func TestSessions_Requests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		expect := func(name string, limit int) {
			t.Helper()
			counts := f.memory.TakeCounts()
			t.Logf("%s: %d requests: %+v", name, counts.Requests(), counts)
			if counts.Requests() > limit {
				t.Errorf("%s took more than %d requests", name, limit)
			}
		}
		first := f.backup(seeds(0, 200, 1)...)
		f.check(CheckOptions{})
		f.memory.TakeCounts()
		f.restart()
		expect("open", 1)
		f.backup(seeds(1, 201, 1)...)
		expect("increment", 14)
		f.expectRestores()
		expect("two restores", 9)
		f.check(CheckOptions{SampleBlobs: 100})
		expect("daily check", 112)
		f.forget(first)
		expect("forget", 6)
		_, err := f.Prune(t.Context(), PruneOptions{MaxUnusedPercent: 50})
		f.must(err)
		expect("prune", 20)
	})
}

func TestLoad_TriesOtherCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		f.duplicate(2, 4)
		f.damageAt(f.where(dataBlob(2)))
		f.expectRestores()
		f.restart()
		if !f.NeedsCheck() {
			t.Error("a bad copy did not ask for a check")
		}
		if findings := f.check(CheckOptions{}); len(findings.BadPacks) != 1 || findings.LostBlobs != 0 || f.NeedsCheck() {
			t.Errorf("got %+v", findings)
		}
	})
}

func TestLoadEach_Errors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		f.backup(2, 4, 6)
		f.damageAt(f.where(dataBlob(4)))
		f.read(func(ctx context.Context, s *Reader) error {
			for _, bad := range []int{4, 8} {
				visits := 0
				err := s.LoadEach(ctx, []format.ID{dataBlob(2).ID, dataBlob(bad).ID, dataBlob(6).ID}, func([]byte) error {
					visits++
					return nil
				})
				if damage, ok := errors.AsType[*DamageError](err); !ok || damage.Blob != dataBlob(bad) || visits != 1 {
					t.Errorf("got %v after %d blobs", err, visits)
				}
			}
			many := slices.Repeat([]format.ID{dataBlob(2).ID}, 10_000)
			expectError(t, s.LoadEach(ctx, many, func([]byte) error { return fs.ErrClosed }), fs.ErrClosed)
			f.memory.Unplug()
			expectError(t, s.LoadEach(ctx, many, nil), backend.ErrUnavailable)
			return nil
		})
	})
}

func TestLoad_CachesTrees(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		base := inMemory(t)
		var trees []format.ID
		base.must(base.Write(t.Context(), func(ctx context.Context, w *Writer) error {
			for seed := range 100 {
				id, err := w.Save(ctx, format.TreeBlob, content(seed))
				base.must(err)
				trees = append(trees, id)
			}
			return nil
		}))
		f := base.client(base.memory, t.TempDir())
		for _, want := range []int{singleTreeLoads + 1, 0} {
			f.read(func(ctx context.Context, s *Reader) error {
				f.memory.TakeCounts()
				for _, id := range trees {
					_, err := s.Load(ctx, format.Blob{Type: format.TreeBlob, ID: id})
					f.must(err)
				}
				if got := f.memory.TakeCounts().Requests(); got != want {
					t.Errorf("took %d requests, want %d", got, want)
				}
				return nil
			})
		}
	})
}

func TestRead_WithoutLockFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		f.backup(1, 2)
		f.memory.Fill()
		f.expectRestores()
		_, err := f.tryBackup(3)
		expectError(t, err, backend.ErrFull)
		f.memory.SetCapacity(0)
		f.memory.SetReadOnly(true)
		f.expectRestores()
		_, err = f.tryBackup(3)
		expectError(t, err, backend.ErrReadOnly)
	})
}

// changeCache applies change to every file in the cache.
func (f *fixture) changeCache(change func(path string, content []byte) error) {
	f.t.Helper()
	f.must(filepath.WalkDir(f.options.CacheDir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return change(path, content)
	}))
}

//test:full
func TestCache_IsDisposable(t *testing.T) {
	accidents := map[string]func(path string, content []byte) error{
		"deleted":   func(path string, _ []byte) error { return os.Remove(path) },
		"truncated": func(path string, content []byte) error { return os.Truncate(path, int64(len(content)/2)) },
		"altered": func(path string, content []byte) error {
			for i := 0; i < len(content)*3/4; i += 40 {
				content[i]++
			}
			return os.WriteFile(path, content, 0o600)
		},
		"unwritable": func(path string, _ []byte) error {
			if filepath.Base(filepath.Dir(path)) != segmentDir {
				return nil
			}
			if err := os.RemoveAll(filepath.Dir(path)); err != nil {
				return err
			}
			return cmp.Or(os.WriteFile(filepath.Dir(path), nil, 0o600), fs.SkipDir)
		},
	}
	uses := map[string]func(*fixture){
		"restore": (*fixture).expectRestores,
		"backup":  func(f *fixture) { f.backup(2, 4, 5000) },
		"prune":   func(f *fixture) { f.prune() },
	}
	synctest.Test(t, func(t *testing.T) {
		base := inMemory(t)
		base.backup(2, 4)
		// Enough blobs for a segment that is read from its file.
		base.must(base.Write(t.Context(), func(ctx context.Context, w *Writer) error {
			for i := range maxResidentSegment / recordSize {
				_, err := w.Save(ctx, format.DataBlob, []byte{byte(i), byte(i >> 8)})
				base.must(err)
			}
			return nil
		}))
		for name, accident := range accidents {
			for use, run := range uses {
				for _, restart := range []bool{false, true} {
					t.Logf("%s, %s, restart %v", name, use, restart)
					f := base.client(base.memory.Clone(), t.TempDir())
					f.expectRestores()
					f.changeCache(accident)
					if restart {
						f.restart()
					}
					run(f)
					f.expectRestores()
					if f.NeedsCheck() {
						t.Error("damage to the cache was blamed on the storage")
					}
				}
			}
		}
	})
}

func TestCache_HoldsNoPlaintext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		f.backup(1, 3)
		f.expectRestores()
		f.changeCache(func(path string, content []byte) error {
			for _, secret := range []string{password, "share", "nodes", "line 1"} {
				if bytes.Contains(content, []byte(secret)) {
					t.Errorf("%s contains %q", path, secret)
				}
			}
			return nil
		})
	})
}

func TestWrite_ForgetsRolledBackBlobs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		f.backup(1, 2)
		earlier := f.memory.Clone()
		lost := f.backup(3, 4)
		f.memory.RollBack(earlier)
		delete(f.expected, lost)
		f.restart()
		f.backup(3, 4)
		f.expectSound()
		if !f.NeedsCheck() {
			t.Error("the rollback went unnoticed")
		}
	})
}
