package browse

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/test/support/backendtest"
	"btrmesh/vault/backend"
	"btrmesh/vault/format"
	"btrmesh/vault/repo"
	stored "btrmesh/vault/tree"
)

// vault stores the snapshots of f, which must consist of directories and small files.
func (f *fixture) vault(storage backend.Backend) *Vault {
	f.t.Helper()
	r, err := repo.Create(f.t.Context(), storage, "test", repo.Options{CacheDir: f.t.TempDir(), Host: "test", Now: time.Now})
	f.must(err)
	f.t.Cleanup(func() { f.must(r.Close()) })
	var snapshots []VaultSnapshot
	for _, s := range f.local.snapshots {
		f.must(r.Write(f.t.Context(), func(ctx context.Context, w *repo.Writer) error {
			root, err := stored.Wrap(ctx, w, f.storeNode(w, s.Origin, "."), "/photos")
			f.must(err)
			snapshots = append(snapshots, VaultSnapshot{Snapshot: s, Root: root, Path: "/photos"})
			_, err = w.Commit(ctx, format.Snapshot{Time: s.Taken, Tree: root, Paths: []string{"/photos"}})
			return err
		}))
	}
	return NewVault(snapshots, r.Read)
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) storeNode(w *repo.Writer, origin btrfs.UUID, name string) stored.Node {
	f.t.Helper()
	found, err := f.local.Stat(f.t.Context(), StatQuery{Snapshots: []btrfs.UUID{origin}, Path: name, Xattrs: true})
	f.must(err)
	n := stored.NodeOf(withoutIdentity(found)[0].Entry)
	if n.IsRegular() {
		data, err := os.ReadFile(filepath.Join(f.dirs[origin], name))
		f.must(err)
		id, err := w.Save(f.t.Context(), format.DataBlob, data)
		f.must(err)
		n.AppendBlob(id, len(data))
		return n
	}
	children, err := os.ReadDir(filepath.Join(f.dirs[origin], name))
	f.must(err)
	var encoder stored.Encoder
	for _, child := range children {
		f.must(encoder.Add(new(f.storeNode(w, origin, path.Join(name, child.Name())))))
	}
	n.Subtree, err = w.Save(f.t.Context(), format.TreeBlob, encoder.Finish())
	f.must(err)
	return n
}

// withoutIdentity clears the fields in which copies differ.
func withoutIdentity(matches []Match) []Match {
	for i := range matches {
		matches[i].Entry.Stamp = filetree.Stamp{}
		matches[i].Entry.Accessed = filetree.Time{}
	}
	return matches
}

func newVaultFixture(t *testing.T) *fixture {
	t.Helper()
	const shared, settle = "mkdir -p d/same; echo s >d/same/s.txt; ", "; find . -exec touch -d @1000 {} +"
	return newFixture(t,
		shared+"echo 1 >d/a.txt; echo k >kind; echo z >z.txt"+settle,
		shared+"echo 2 >d/a.txt; mkdir kind; echo i >kind/in.txt; echo b >b.jpg"+settle,
		shared+"echo 2 >d/a.txt; echo n >d/new.txt; echo z >z.txt; echo a >a.txt"+settle)
}

func TestVault_AnswersLikeLocal(t *testing.T) {
	f := newVaultFixture(t)
	vault := f.vault(backendtest.NewMemory())
	origins := []btrfs.UUID{{1}, {2}, {3}}
	wantSame := func(query string, ask func(Store) ([]Match, error)) {
		t.Helper()
		want, wantErr := ask(f.local)
		got, err := ask(vault)
		if !errors.Is(err, wantErr) || !reflect.DeepEqual(withoutIdentity(got), withoutIdentity(want)) {
			t.Errorf("%s: got %+v, %v\nwant %+v, %v", query, got, err, want, wantErr)
		}
	}
	for _, name := range []string{".", "d/a.txt", "kind", "kind/in.txt", "none", ".."} {
		q := StatQuery{Snapshots: append(slices.Clone(origins), btrfs.UUID{9}), Path: name, Digest: true}
		wantSame("stat "+name, func(s Store) ([]Match, error) { return s.Stat(t.Context(), q) })
	}
	for _, r := range []filetree.Range{
		{Dir: "."}, {Dir: "kind"}, {Dir: ".", Recursive: true}, {Dir: "d", Recursive: true}, {Dir: ".", Recursive: true, After: "d/a.txt"},
	} {
		for _, limit := range []int{0, 1, 3, 100} {
			for _, pattern := range []string{"", "*.txt"} {
				q := SearchQuery{Snapshots: origins, Range: r, Pattern: pattern, Limit: limit}
				wantSame("search "+r.Dir, func(s Store) ([]Match, error) { return s.Search(t.Context(), q) })
			}
		}
	}
	var content bytes.Buffer
	f.must(vault.Read(t.Context(), ReadQuery{Snapshot: origins[1], Path: "d/a.txt"}, filetree.NewContent(&content)))
	if content.String() != "2\n" {
		t.Errorf("read %q", content.String())
	}
}

func TestVault_UnpluggedIsNotEmpty(t *testing.T) {
	storage := backendtest.NewMemory()
	vault := newVaultFixture(t).vault(storage)
	storage.Unplug()
	matches, err := vault.Stat(t.Context(), StatQuery{Snapshots: []btrfs.UUID{{1}}, Path: "z.txt"})
	if !errors.Is(err, backend.ErrUnavailable) {
		t.Errorf("got %+v, %v", matches, err)
	}
}
