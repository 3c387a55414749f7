package browse

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/files/fileapi"
	"btrmesh/internal/problem"
)

const listFiles = `for f in $(find . -type f | sort); do echo "$f=$(cat "$f")"; done`

func TestRestore_MissingKeepsLiveFiles(t *testing.T) {
	for at, want := range map[string]string{
		"":           "./d/a=2 ./d/early=1 ./d/edited=mine ./d/new=mine ./d/sub/early=1 ./d/sub/x=2",
		"2026-12-01": "./d/a=1 ./d/early=1 ./d/edited=mine ./d/new=mine ./d/sub/early=1",
		"latest":     "./d/edited=mine ./d/new=mine",
	} {
		f := newFixture(t,
			"mkdir -p d/sub; echo 1 | tee d/a d/early d/edited d/sub/early elsewhere",
			"mkdir -p d/sub; echo 2 | tee d/a d/edited d/sub/x",
			"mkdir d; echo 3 >d/edited")
		f.shell(f.share, "mkdir d; echo mine | tee d/edited d/new")
		req := fileapi.RestoreFile{Path: "photos/d", At: at, DryRun: true}
		before := f.state()
		if err := f.restore(t.Context(), req); err != nil || f.state() != before {
			t.Fatalf("at %q: the dry run changed files or failed: %v", at, err)
		}
		req.DryRun = false
		for range 2 {
			if err := f.restore(t.Context(), req); err != nil {
				t.Fatal(err)
			}
			if got := f.shell(f.share, listFiles); got != want {
				t.Errorf("at %q: the share has %s, want %s", at, got, want)
			}
		}
	}
}

func TestRestore_MissingDoesNotFollowLinks(t *testing.T) {
	f := newFixture(t, "mkdir linked filed; echo old | tee linked/planted filed/inner gone")
	f.shell(f.share, `ln -s "$OUTSIDE" linked; echo mine >filed`)
	var result fileapi.FileRestore
	err := f.Restore(t.Context(), fileapi.RestoreFile{Path: "photos"}, func(r fileapi.FileRestore) error {
		result = r
		return nil
	})
	if got := f.shell(f.dir, listFiles); err != nil || got != "./outside/file=private ./tank/photos/filed=mine ./tank/photos/gone=old" {
		t.Errorf("files: %s; error: %v", got, err)
	}
	if len(result.Warnings) != 2 || result.MissingPaths != 1 {
		t.Errorf("result: %+v", result)
	}
}

func TestRestore_MissingReportsUnsearchedPlace(t *testing.T) {
	f := newFixture(t, "echo 1 >gone")
	f.addOffline(Extent{})
	err := f.restore(t.Context(), fileapi.RestoreFile{Path: "photos"})
	if got := f.shell(f.share, listFiles); err == nil || problem.AsError(err).Code != problem.CodeRestoreIncomplete || got != "./gone=1" {
		t.Errorf("files: %s; error: %v", got, err)
	}
}

func TestRestore_OffersPreviousVersionOfEqualPath(t *testing.T) {
	const damage = "echo bad >file; touch -d @1000 file"
	f := newFixture(t, "echo good >file", damage, damage)
	f.shell(f.share, damage+"; chmod --reference "+f.dirs[f.local.snapshots[2].Origin]+" .")
	for _, req := range []fileapi.RestoreFile{
		{Path: "photos/file", Overwrite: true},
		{Path: "photos/file"},
		{Path: "photos", Overwrite: true},
	} {
		err := f.restore(t.Context(), req)
		if err == nil {
			t.Fatalf("%+v succeeded", req)
		}
		if e := problem.AsError(err); e.Code != problem.CodeFileUnchanged || !strings.Contains(e.Hints[0].String(), "--at 20261201T120000Z --to") {
			t.Errorf("%+v: %s", req, e.Text())
		}
	}
	f.shell(f.share, "echo new >file; touch -d @1000 file") // the same size and time
	forced := fileapi.RestoreFile{Path: "photos/file", Overwrite: true, Force: true}
	if err := f.restore(t.Context(), forced); err != nil || f.shell(f.share, "cat file") != "bad" {
		t.Errorf("a file with other content was not restored: %v", err)
	}
}

func TestRestore_PlainOverwriteCanBeRepeated(t *testing.T) {
	f := newFixture(t, "echo old >file", "echo newest >file")
	for range 2 {
		err := f.restore(t.Context(), fileapi.RestoreFile{Path: "photos/file", Overwrite: true, Force: true})
		if got := f.shell(f.share, "cat file"); err != nil || got != "newest" {
			t.Errorf("restored %q, %v", got, err)
		}
	}
}

func TestRestore_OverwriteNeedsSavedState(t *testing.T) {
	f := newFixture(t, "echo old >file")
	f.shell(f.share, "echo mine >file")
	req := fileapi.RestoreFile{Path: "photos/file", Overwrite: true}
	if err := f.restore(t.Context(), req); err == nil || f.shell(f.share, "cat file") != "mine" {
		t.Fatalf("the file was overwritten without a way back: %v", err)
	}
	var saved string
	f.Save = func(context.Context, string) (string, error) {
		saved = f.shell(f.share, listFiles)
		return "name", nil
	}
	f.SaveResult = func(context.Context, string) error { return nil }
	if err := f.restore(t.Context(), req); err != nil || saved != "./file=mine" || f.shell(f.share, "cat file") != "old" {
		t.Errorf("saved %q; error: %v", saved, err)
	}
}

func TestRestore_UsesUnfinishedSnapshotOnlyByName(t *testing.T) {
	f := newFixture(t, "echo whole >file", "echo mixed | tee file stray")
	f.setProvenance(1, model.Provenance{Unfinished: true})
	for at, want := range map[string]string{"": "whole", "latest": "whole", "2026-12-03": "whole", "20261202T120000Z": "mixed"} {
		err := f.restore(t.Context(), fileapi.RestoreFile{Path: "photos/file", At: at})
		if got := f.shell(f.share, "cat file; rm file"); err != nil || got != want {
			t.Errorf("at %q: restored %q, %v", at, got, err)
		}
	}
	err := f.restore(t.Context(), fileapi.RestoreFile{Path: "photos/stray"})
	if err == nil || !strings.Contains(problem.AsError(err).Text(), "--at 20261202T120000Z") {
		t.Errorf("a file that only the unfinished snapshot has: %v", err)
	}
	err = f.restore(t.Context(), fileapi.RestoreFile{Path: "photos"})
	if got := f.shell(f.share, "ls; cat file"); err != nil || got != "file whole" {
		t.Errorf("the missing files are %q, %v", got, err)
	}
}

// counting counts the queries that read files or look them up.
type counting struct {
	Store
	queries int
}

func (s *counting) Stat(ctx context.Context, q StatQuery) ([]Match, error) {
	s.queries++
	return s.Store.Stat(ctx, q)
}

func (s *counting) Read(ctx context.Context, q ReadQuery, sink filetree.Sink) error {
	s.queries++
	return s.Store.Read(ctx, q, sink)
}

func TestRestore_MissingReadsEachSnapshotOnce(t *testing.T) {
	const create = "for n in $(seq %d); do mkdir -p $((n %% 7)); echo $n >$((n %% 7))/$n; done"
	f := newFixture(t, fmt.Sprintf(create, 200), fmt.Sprintf(create, 100))
	f.shell(f.share, fmt.Sprintf(create, 3))
	store := &counting{Store: f.local}
	f.stores = []Store{store}
	err := f.restore(t.Context(), fileapi.RestoreFile{Path: "photos"})
	if got, want := f.shell(f.share, listFiles), f.shell(f.dirs[btrfs.UUID{1}], listFiles); err != nil || got != want || store.queries > 5 {
		t.Errorf("%d queries restored %s, %v", store.queries, got, err)
	}
}

// forgetful leaves the last entry out of each batch.
type forgetful struct{ Store }

func (s forgetful) Read(ctx context.Context, q ReadQuery, sink filetree.Sink) error {
	q.Each = q.Each[:max(0, len(q.Each)-1)]
	return s.Store.Read(ctx, q, sink)
}

func TestRestore_MissingNoticesIncompleteStream(t *testing.T) {
	f := newFixture(t, "mkdir d; echo 1 | tee a d/b d/c")
	f.stores = []Store{forgetful{f.local}}
	err := f.restore(t.Context(), fileapi.RestoreFile{Path: "photos"})
	if got := f.shell(f.share, listFiles); err != nil || got != "./a=1 ./d/b=1 ./d/c=1" {
		t.Errorf("restored %s, %v", got, err)
	}
}

func TestRestore_MissingKeepsTheTimesOfFoldersThatItCreates(t *testing.T) {
	f := newFixture(t, "mkdir -p d/e; touch d/e/old d/old", "mkdir -p d/e; touch d/e/new; touch -d @1000 d/e d")
	for _, path := range []string{"photos", "photos/d"} {
		err := f.restore(t.Context(), fileapi.RestoreFile{Path: path})
		if got := f.shell(f.share, "stat -c %Y d d/e; ls d/e; rm -r d"); err != nil || got != "1000 1000 new old" {
			t.Errorf("%s: restored %s, %v", path, got, err)
		}
	}
}

func TestRestore_SelectionBringsOnlyItsPaths(t *testing.T) {
	f := newFixture(t, "mkdir -p d/e other; echo 1 | tee a b d/c d/f d/e/g other/h present")
	f.shell(f.share, "echo mine >present")
	var result fileapi.FileRestore
	req := fileapi.RestoreFile{Path: "photos", Only: []string{"a", "d/c", "d/e", "present"}}
	err := f.Restore(t.Context(), req, func(r fileapi.FileRestore) error {
		result = r
		return nil
	})
	got := f.shell(f.share, "ls; "+listFiles)
	if err != nil || got != "a d present ./a=1 ./d/c=1 ./d/e/g=1 ./present=mine" || result.SelectedPaths != 3 {
		t.Errorf("restored %d: %s, %v", result.SelectedPaths, got, err)
	}
}

func TestRestore_FileBringsTheTagsOfAMac(t *testing.T) {
	f := newFixture(t, "mkdir trip; echo photo >trip/1.jpg; echo tags | tee trip/._1.jpg ._trip")
	for _, to := range []string{"", f.share + "/copy.jpg"} {
		if err := f.restore(t.Context(), fileapi.RestoreFile{Path: "photos/trip/1.jpg", To: to}); err != nil {
			t.Fatal(err)
		}
	}
	if got := f.shell(f.share, "cat trip/._1.jpg trip/1.jpg ._copy.jpg copy.jpg"); got != "tags photo tags photo" {
		t.Errorf("restored %s", got)
	}
	for _, req := range []fileapi.RestoreFile{{Path: "photos/trip"}, {Path: "photos", Only: []string{"trip"}}} {
		f.shell(f.share, "rm -rf trip ._trip")
		err := f.restore(t.Context(), req)
		if got := f.shell(f.share, "cat ._trip trip/._1.jpg"); err != nil || got != "tags tags" {
			t.Errorf("%+v: restored %s, %v", req, got, err)
		}
	}
}

func TestRestore_MissingPassesOverSavedVersions(t *testing.T) {
	f := newFixture(t, "echo good >file", "echo bad >file")
	f.Saved = func(origin btrfs.UUID) bool { return origin == btrfs.UUID{2} }
	f.shell(f.share, "echo bad >file; mkdir ../copy")
	err := f.restore(t.Context(), fileapi.RestoreFile{Path: "photos", To: f.dir + "/tank/copy"})
	if got := f.shell(f.share, "cat ../copy/file"); err != nil || got != "good" {
		t.Errorf("restored %s, %v", got, err)
	}
}
