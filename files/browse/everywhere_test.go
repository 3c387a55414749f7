package browse

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"btrmesh/files/fileapi"
	"btrmesh/internal/problem"
)

func TestWords_MatchInAnyOrder(t *testing.T) {
	const name = "Steuer/2025/Tax return für Zoë.pdf"
	for text, want := range map[string]bool{
		"tax 2025": true, "2025  TAX": true, "pdf return docs": true, "zoe\u0308 *.pdf": true, "2025/tax": true,
		"tax 2024": false, "steuer 2025": false, "docs": false, "*.jpg tax": false, "steuer/2025": false,
	} {
		words, err := parseWords(text)
		if got := words.below("docs").matcher()(name); err != nil || got != want {
			t.Errorf("%q: got %t, %v", text, got, err)
		}
	}
	for _, text := range []string{"", " \t", strings.Repeat("a ", maxWords+1)} {
		if _, err := parseWords(text); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}

func pathsOf(found fileapi.FoundFiles) (paths []string) {
	for _, e := range found.Entries {
		paths = append(paths, e.Path+":"+string(e.Since))
	}
	return paths
}

// awaitedStore answers only once it is released, and then fails.
type awaitedStore struct {
	Store
	released chan struct{}
}

func (s awaitedStore) Snapshots(context.Context) ([]Snapshot, error) {
	<-s.released
	return nil, errors.New("offline")
}

func TestSearch_DoesNotWaitForAPlaceThatIsAway(t *testing.T) {
	f := newFixture(t, "touch 'Tax return 2025.pdf' 'tax 2024'", "touch '2025 tax'")
	f.shell(f.share, "touch '2025 tax'")
	away := awaitedStore{released: make(chan struct{})}
	f.Shares[0].Locations = func(context.Context) []Location {
		return []Location{{Appliance: "nas-a", Store: f.local}, {Appliance: "nas-b", Pool: "tank", Store: away, Remote: true}}
	}
	f.Shares = append(f.Shares, Share{Name: "photos@nas-a", IsRedundant: true})
	ctx, silent := problem.WithSilences(t.Context())
	var answers []fileapi.FoundFiles
	err := f.Search(ctx, fileapi.SearchFiles{Words: "tax 2025"}, func(found fileapi.FoundFiles) error {
		if found.Partial {
			close(away.released)
		}
		answers = append(answers, found)
		return nil
	})
	if err != nil || len(answers) != 2 || answers[0].Pending != 1 || answers[1].Pending != 0 {
		t.Fatalf("answers: %+v, %v", answers, err)
	}
	for _, found := range answers {
		if got, want := pathsOf(found), []string{"2025 tax:", "Tax return 2025.pdf:deleted"}; !slices.Equal(got, want) {
			t.Errorf("found %q, want %q", got, want)
		}
	}
	if gaps := silent(); len(gaps) != 1 || gaps[0].Appliance != "nas-b" || !gaps[0].Incomplete {
		t.Errorf("gaps: %+v", gaps)
	}
}

func TestRecentDeletions_ListsTheNewestFirst(t *testing.T) {
	f := withThreeDeletions(t)
	for _, c := range []struct {
		day, limit int
		want       string
		hasMore    bool
	}{
		{4, 0, "c:deleted b:deleted a:deleted", false},
		{4, 2, "c:deleted b:deleted", true},
		{2 + fileapi.RecentDays, 0, "c:deleted b:deleted", false},
	} {
		f.Now = december(c.day)
		var got fileapi.FoundFiles
		err := f.RecentDeletions(t.Context(), fileapi.ListDeletions{Limit: c.limit}, func(found fileapi.FoundFiles) error {
			got = found
			return nil
		})
		if err != nil || strings.Join(pathsOf(got), " ") != c.want || got.More != c.hasMore {
			t.Errorf("%+v: got %q, more %t, %v", c, pathsOf(got), got.More, err)
		}
	}
}

func TestRecentDeletions_CountsAllButCompanions(t *testing.T) {
	f := newFixture(t, "mkdir d; touch d/._a d/a d/._b d/b d/c ._orphan")
	f.shell(f.share, "mkdir d")
	var got fileapi.FoundFiles
	err := f.RecentDeletions(t.Context(), fileapi.ListDeletions{Limit: 2}, func(found fileapi.FoundFiles) error {
		got = found
		return nil
	})
	if err != nil || len(got.Entries) != 2 || got.DeletedIn["d"] != 3 || got.DeletedIn["."] != 1 {
		t.Errorf("got %q of %v, %v", pathsOf(got), got.DeletedIn, err)
	}
	all, err := f.RecentDeletionsIn(t.Context(), "photos")
	const want = "._orphan:deleted d/a:deleted d/b:deleted d/c:deleted"
	if err != nil || strings.Join(slices.Sorted(slices.Values(pathsOf(all))), " ") != want {
		t.Errorf("got %q, %v", pathsOf(all), err)
	}
}

func TestRecentDeletions_TellsADeletedShareFromAnAbsentPool(t *testing.T) {
	f := newFixture(t, "touch file")
	f.Shares[0].Dir = ""
	for want, poolErr := range map[string]error{".:deleted": nil, "": errors.New("not mounted")} {
		f.Shares[0].Locations = func(context.Context) []Location {
			return []Location{{Appliance: "nas-a", Store: f.local, Takes: true, Err: poolErr}, {Appliance: "nas-b", Store: f.local}}
		}
		got, err := f.RecentDeletionsIn(t.Context(), "photos")
		if err != nil || strings.Join(pathsOf(got), " ") != want {
			t.Errorf("with the error %v of its pool: got %q, %v", poolErr, pathsOf(got), err)
		}
	}
}
