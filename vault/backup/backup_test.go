package backup_test

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/test/support/backendtest"
	"btrmesh/test/support/btrfstest"
	"btrmesh/vault/backend"
	"btrmesh/vault/backup"
	"btrmesh/vault/format"
	"btrmesh/vault/repo"
	"btrmesh/vault/tree"
)

// The tests with real btrfs are in the parent directory.

const sharePath = "/photos"

// fixture is a share in a fake pool, and a vault in memory.
type fixture struct {
	*testing.T
	pool    *btrfstest.Fake
	storage *backendtest.Memory
	vault   *repo.Repository
}

// withFixture runs a test in virtual time, which also shows that no goroutine outlives a call.
func withFixture(t *testing.T, test func(f *fixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{T: t, pool: btrfstest.NewFake("tank"), storage: backendtest.NewMemory()}
		f.check(f.pool.CreateShare("photos"))
		vault, err := repo.Create(t.Context(), f.storage, "key", repo.Options{CacheDir: t.TempDir(), Host: "nas-a", Now: time.Now})
		f.check(err)
		f.vault = vault
		test(f)
		f.check(vault.Close())
	})
}

func (f *fixture) check(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) write(name, content string) {
	f.Helper()
	f.check(f.pool.WriteFile("photos", name, []byte(content)))
}

func randomText(size int) string {
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data) // never fails
	return string(data)
}

func (f *fixture) snapshot() btrfs.UUID {
	f.Helper()
	share, err := f.pool.Share(f.Context(), "photos")
	f.check(err)
	snapshot, err := f.pool.Snapshot(f.Context(), share, "task", time.Now())
	f.check(err)
	return snapshot.UUID
}

// tryStore takes a snapshot and stores it. It returns the parent for the next run.
func (f *fixture) tryStore(ctx context.Context, r backup.Request) (backup.Parent, backup.Result, error) {
	f.Helper()
	snapshot := f.snapshot()
	source, err := f.pool.OpenSource(ctx, snapshot, r.Parent.Subvolume)
	f.check(err)
	r.Source = source
	r.Path = sharePath
	var result backup.Result
	err = f.vault.Write(ctx, func(ctx context.Context, w *repo.Writer) (err error) {
		result, err = backup.Write(ctx, w, r)
		if err != nil {
			return err
		}
		_, err = w.Commit(ctx, format.Snapshot{Time: time.Now(), Tree: result.Root, Paths: []string{sharePath}})
		return err
	})
	return backup.Parent{Root: result.Root, Path: sharePath, Subvolume: snapshot}, result, errors.Join(err, r.Source.Close())
}

func (f *fixture) store(r backup.Request) (backup.Parent, backup.Result) {
	f.Helper()
	stored, result, err := f.tryStore(f.Context(), r)
	f.check(err)
	return stored, result
}

// collector is a sink that keeps the regular files and the placeholders.
type collector struct {
	files map[string]string
	stubs []string
	last  string
}

func (c *collector) Entry(e filetree.Entry) error {
	c.last = e.Path
	if e.IsRegular() {
		c.files[e.Path] = ""
	}
	return nil
}

func (c *collector) Data(chunk filetree.Chunk) error {
	c.files[c.last] += string(chunk.Bytes)
	return nil
}

func (c *collector) Stub(path string) error {
	c.stubs = append(c.stubs, path)
	return nil
}

func (f *fixture) wantRestores(stored backup.Parent, stubs ...string) {
	f.Helper()
	got := collector{files: map[string]string{}}
	f.check(f.vault.Read(f.Context(), func(ctx context.Context, r *repo.Reader) error {
		files, err := tree.Open(ctx, r, stored.Root, sharePath)
		if err != nil {
			return err
		}
		return files.Send(ctx, ".", filetree.Position{}, &got)
	}))
	want, err := f.pool.FilesOf(stored.Subvolume)
	f.check(err)
	if !maps.Equal(got.files, want) || !slices.Equal(got.stubs, stubs) {
		f.Errorf("restored the files %q and the placeholders %q; want %q with their content, and %q",
			slices.Sorted(maps.Keys(got.files)), got.stubs, slices.Sorted(maps.Keys(want)), stubs)
	}
}

func TestWrite_Increments(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.write("a/large", randomText(2<<20))
		f.write("a/b/deleted", "soon gone")
		f.write("empty", "")
		f.write("edited", "one")
		first, result := f.store(backup.Request{})
		if result.Files != 4 || result.Bytes != 2<<20+12 {
			t.Errorf("first run: %+v, want 4 files and their sizes", result)
		}

		f.write("edited", "two")
		f.check(f.pool.RemoveFile("photos", "a/b/deleted"))
		f.check(f.pool.CreateShare("photos/c/nested"))
		f.check(f.pool.CreateShare("photos/c/nested/deeper"))
		var reported int64
		second, result := f.store(backup.Request{Parent: first, Progress: func(bytes int64) { reported = bytes }})
		if result.ReadBytes > 6 || reported != int64(len("two")) {
			t.Errorf("read %d bytes and reported %d, want only the edited file", result.ReadBytes, reported)
		}
		f.wantRestores(first)
		f.wantRestores(second, "c/nested")
	})
}

func TestWrite_DeletedParentIsOnlyAHint(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.write("file", "one")
		first, _ := f.store(backup.Request{})
		f.write("file", "two")
		first.Subvolume = btrfs.UUID{1}
		second, _ := f.store(backup.Request{Parent: first})
		f.wantRestores(second)
	})
}

func TestWrite_Failures(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.write("a/large", randomText(3<<20))

		ctx, cancel := context.WithCancel(f.Context())
		defer cancel()
		if _, _, err := f.tryStore(ctx, backup.Request{Progress: func(int64) { cancel() }}); !errors.Is(err, context.Canceled) {
			t.Errorf("cancelled run: got %v", err)
		}

		f.storage.SetCapacity(f.storage.Used() + 64<<10)
		if _, _, err := f.tryStore(f.Context(), backup.Request{}); !errors.Is(err, backend.ErrFull) {
			t.Errorf("full vault: got %v", err)
		}
		f.storage.SetCapacity(0)

		f.write("z/rotten", btrfstest.Unreadable)
		_, _, err := f.tryStore(f.Context(), backup.Request{})
		if damage, ok := errors.AsType[*btrfs.UnreadableError](err); !ok || damage.Path != "z/rotten" {
			t.Errorf("damaged file: got %v", err)
		}
		f.write("z/rotten", "replaced")
		stored, _ := f.store(backup.Request{})
		f.wantRestores(stored)
	})
}

func TestCompare_LimitsItsList(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.write("rotten", "sound")
		f.write("same", "same")
		first, _ := f.store(backup.Request{})
		for i := range 150 {
			f.write("new"+string(rune('0'+i)), "new")
		}
		f.write("rotten", btrfstest.Unreadable)
		source, err := f.pool.OpenSource(f.Context(), f.snapshot(), btrfs.UUID{})
		f.check(err)
		f.check(f.vault.Read(f.Context(), func(ctx context.Context, r *repo.Reader) error {
			found, err := backup.Compare(ctx, r, source, backup.Parent{Root: first.Root, Path: sharePath}, nil)
			if found.Count != 150 || len(found.Paths) != 100 || found.Files != 1 || !slices.Equal(found.Unreadable, []string{"rotten"}) {
				t.Errorf("found %+v", found)
			}
			return errors.Join(err, source.Close())
		}))
	})
}
