package browse

import (
	"context"
	"reflect"
	"slices"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/files/fileapi"
	"btrmesh/test/support/backendtest"
)

// walkingStore cannot compare.
type walkingStore struct{ Store }

func (walkingStore) Compare(context.Context, CompareQuery) ([]filetree.Spot, error) {
	return nil, btrfs.ErrIncomparable
}

// recordingStore remembers the paths that its searches return.
type recordingStore struct {
	Store
	paths []string
}

func (s *recordingStore) Search(ctx context.Context, q SearchQuery) ([]Match, error) {
	found, err := s.Store.Search(ctx, q)
	for _, m := range found {
		s.paths = append(s.paths, m.Entry.Path)
	}
	return found, err
}

// changesIn returns the result of a diff, one line per path.
func (f *fixture) changesIn(req fileapi.DiffSnapshots) (lines []string) {
	f.t.Helper()
	for {
		page, err := f.Diff(f.t.Context(), req)
		f.must(err)
		for _, c := range page.Changes {
			lines = append(lines, string(c.Change)+" "+c.Path)
		}
		if page.Next == "" {
			return lines
		}
		req.After = page.Next
	}
}

// deletedIn returns the deleted paths below a folder, each with its last snapshot.
func (f *fixture) deletedIn(folder, at string) (lines []string) {
	f.t.Helper()
	list, err := f.List(f.t.Context(), fileapi.ListFiles{Path: folder, At: at, Deleted: true, Recursive: true, Limit: fileapi.MaxFilePage})
	f.must(err)
	for _, e := range list.Entries {
		lines = append(lines, e.Path+" "+e.Snapshot)
	}
	return lines
}

func nameOfDay(day int) string { return btrfs.SnapshotName(december(day)) }

//test:full
func TestScope_VaultSearchesOnlyDifferences(t *testing.T) {
	f := newVaultFixture(t)
	f.Shares[0].Dir = ""
	vault := f.vault(backendtest.NewMemory())
	answersOf := func(stores ...Store) [][]string {
		f.stores = stores
		answers := [][]string{f.deletedIn("photos", "")}
		for _, days := range [][2]int{{1, 2}, {2, 1}, {1, 3}, {3, 2}} {
			for _, folder := range []string{"photos", "photos/d"} {
				answers = append(answers, f.changesIn(fileapi.DiffSnapshots{Path: folder, From: nameOfDay(days[0]), To: nameOfDay(days[1]), Limit: 2}))
			}
		}
		return answers
	}
	want := answersOf(walkingStore{vault})
	recorded := &recordingStore{Store: vault}
	if got := answersOf(recorded); !reflect.DeepEqual(got, want) || len(want[0]) != 2 {
		t.Errorf("got %q\nwant %q", got, want)
	}
	if slices.Contains(recorded.paths, "d/same/s.txt") {
		t.Error("a search returned a file that has never changed")
	}
	// The holder that has compared fails, and one that cannot compare takes over.
	if got := answersOf(&faulty{Store: vault}, walkingStore{vault}); !reflect.DeepEqual(got, want) {
		t.Errorf("after a failure, got %q\nwant %q", got, want)
	}
}
