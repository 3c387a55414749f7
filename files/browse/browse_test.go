package browse

import (
	"context"
	"errors"
	"io"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/files/fileapi"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

// fixture is a share whose snapshots are plain directories, taken at noon from 1 December on.
type fixture struct {
	*Browser
	t          *testing.T
	dir, share string
	local      *Local
	dirs       map[btrfs.UUID]string
	stores     []Store
}

func newFixture(t *testing.T, snapshotScripts ...string) *fixture {
	t.Helper()
	f := &fixture{t: t, dir: t.TempDir(), dirs: map[btrfs.UUID]string{}}
	f.share = f.dir + "/tank/photos"
	f.shell(f.dir, "mkdir -p tank/photos outside; echo private >outside/file")
	f.local = &Local{Open: func(id btrfs.UUID) (*os.File, error) { return os.Open(f.dirs[id]) }}
	f.stores = []Store{f.local}
	for _, script := range snapshotScripts {
		dir := t.TempDir()
		f.shell(dir, script)
		f.addSnapshot(dir)
	}
	share := Share{Name: "photos", Dir: f.share, Addresses: []string{"photos", f.share}}
	share.Locations = func(context.Context) (list []Location) {
		for i, store := range f.stores {
			list = append(list, Location{Appliance: "nas-" + "ab"[i:i+1], Pool: "tank", Store: store})
		}
		return list
	}
	f.Browser = &Browser{Shares: []Share{share}, Pools: []string{f.dir + "/tank"}, Now: december(3)}
	return f
}

func december(day int) time.Time { return time.Date(2026, 12, day, 12, 0, 0, 0, time.UTC) }

func (f *fixture) addSnapshot(dir string) {
	n := len(f.dirs) + 1
	id := btrfs.UUID{byte(n), byte(n >> 8)}
	f.dirs[id] = dir
	f.local.Add(Snapshot{Origin: id, Name: btrfs.SnapshotName(december(n)), Taken: december(n)}, id)
}

// shell runs a script in dir and returns its output on one line. $OUTSIDE is outside the pool.
func (f *fixture) shell(dir, script string) string {
	f.t.Helper()
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "OUTSIDE="+f.dir+"/outside")
	out, err := cmd.CombinedOutput()
	if err != nil {
		f.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return strings.Join(strings.Fields(string(out)), " ")
}

func (f *fixture) state() string {
	return f.shell(f.dir, "find . | sort; find . -type f | sort | xargs cat")
}

func (f *fixture) restore(ctx context.Context, req fileapi.RestoreFile) error {
	return f.Restore(ctx, req, func(fileapi.FileRestore) error { return nil })
}

// faulty counts Stat queries, fails searches, and calls midway after each chunk of a read.
type faulty struct {
	Store
	stats  int
	midway func() error
}

func (s *faulty) Stat(ctx context.Context, q StatQuery) ([]Match, error) {
	s.stats++
	return s.Store.Stat(ctx, q)
}

func (s *faulty) Search(context.Context, SearchQuery) ([]Match, error) { return nil, io.ErrClosedPipe }

func (s *faulty) Read(ctx context.Context, q ReadQuery, sink filetree.Sink) error {
	return s.Store.Read(ctx, q, faultySink{sink, s.midway})
}

type faultySink struct {
	filetree.Sink
	midway func() error
}

func (s faultySink) Data(c filetree.Chunk) error { return errors.Join(s.Sink.Data(c), s.midway()) }

func TestRestore_RefusalsChangeNothing(t *testing.T) {
	f := newFixture(t, `mkdir -p dir tree/sub; touch file dir/file tree/a tree/sub/file $(seq -f tree/z%g 50)
		ln -s "$OUTSIDE" exit`)
	f.shell(f.share, `mkdir tree ../.btrmesh; echo live | tee file tree/a
		ln -s "$OUTSIDE" dir; ln -s "$OUTSIDE" tree/sub; ln -s tank/photos ../../alias`)
	before := f.state()
	for name, c := range map[string]struct{ path, at, to, code string }{
		"link in the snapshot":    {path: "photos/exit/file", code: problem.CodeFileNotFound},
		"path leaves the share":   {path: "photos/../../outside/file", code: problem.CodeShareNotFound},
		"NUL":                     {path: `photos/a\x00`, code: problem.CodeUsage},
		"link in the share":       {path: "photos/dir/file", code: problem.CodeBadDestination},
		"link replaced directory": {path: "photos/dir", code: problem.CodeBadDestination},
		"link in a merged tree":   {path: "photos/tree", code: problem.CodeBadDestination},
		"link behind an alias":    {path: "photos/file", to: f.dir + "/alias/dir/", code: problem.CodeBadDestination},
		"outside the pool":        {path: "photos/file", to: f.share + "/../../outside/", code: problem.CodeNeedsRoot},
		"private directory":       {path: "photos/file", to: f.dir + "/tank/.btrmesh/", code: problem.CodeBadDestination},
		"missing parent":          {path: "photos/file", to: f.share + "/no/file", code: problem.CodeBadDestination},
		"unknown snapshot":        {path: "photos/file", at: "20261202T120000Z", code: problem.CodeSnapshotNotFound},
		"too early":               {path: "photos/file", at: "2026-11-30", code: problem.CodeSnapshotNotFound},
		"bad time":                {path: "photos/file", at: "soon", code: problem.CodeUsage},
	} {
		err := f.restore(t.Context(), fileapi.RestoreFile{Path: c.path, At: c.at, To: c.to, Overwrite: true, Force: true})
		if err == nil || problem.AsError(err).Code != c.code {
			t.Errorf("%s: error is %v, want %s", name, err, c.code)
		}
	}
	if after := f.state(); after != before {
		t.Errorf("the files changed from\n%s\nto\n%s", before, after)
	}
}

func TestRestore_ChoosesSnapshotAndReplacesLink(t *testing.T) {
	f := newFixture(t, "echo 1 >file", "echo 2 >file", "echo 3 >file", "true")
	f.shell(f.share, `ln -s "$OUTSIDE/file" file`)
	for at, want := range map[string]string{"": "3", "yesterday": "2", "2026-12-02 11:00": "1", "20261202T120000Z": "2"} {
		err := f.restore(t.Context(), fileapi.RestoreFile{Path: "file", Cwd: f.share, At: at, Overwrite: true, Force: true})
		if got := f.shell(f.share, `cat file "$OUTSIDE/file"`); err != nil || got != want+" private" {
			t.Errorf("at %q: read %q, %v; want version %s", at, got, err, want)
		}
	}
}

func TestRestore_InterruptionLeavesNothing(t *testing.T) {
	f := newFixture(t, "mkdir dir; echo old >dir/file")
	f.shell(f.share, "mkdir dir; echo live >dir/file")
	before := f.state()
	for _, path := range []string{"photos/dir", "photos/dir/file"} {
		ctx, cancel := context.WithCancel(t.Context())
		f.stores = []Store{&faulty{Store: f.local, midway: func() error { cancel(); return nil }}}
		err := f.restore(ctx, fileapi.RestoreFile{Path: path, Overwrite: true, Force: true})
		if after := f.state(); !errors.Is(err, context.Canceled) || after != before {
			t.Errorf("%s: %v, with the files %s", path, err, after)
		}
	}
}

func TestRestore_KeepsFileCreatedMeanwhile(t *testing.T) {
	f := newFixture(t, "echo old >file")
	create := func() error { return os.WriteFile(f.share+"/file", []byte("new"), 0o600) }
	f.stores = []Store{&faulty{Store: f.local, midway: create}}
	err := f.restore(t.Context(), fileapi.RestoreFile{Path: "photos/file"})
	if got := f.shell(f.share, "ls -A; cat file"); err == nil || got != "file new" {
		t.Errorf("the share has %q, error %v", got, err)
	}
}

func TestBrowser_ContinuesWithNextCopy(t *testing.T) {
	f := newFixture(t, "seq 400000 >file; truncate -s 4M file")
	f.stores = []Store{&faulty{Store: f.local, midway: func() error { return io.ErrClosedPipe }}, f.local}
	want, err := os.ReadFile(f.dirs[btrfs.UUID{1}] + "/file")
	got := httptest.NewRecorder()
	err = errors.Join(err, control.ServeDownload(got, get(t), fileapi.DownloadFile{Path: "photos/file"}, f.Download))
	if err != nil || got.Body.String() != string(want) {
		t.Errorf("the download has %d bytes and differs, %v", got.Body.Len(), err)
	}
	ctx, silent := problem.WithSilences(t.Context())
	if list, err := f.List(ctx, fileapi.ListFiles{Path: "photos"}); err != nil || len(list.Entries) != 1 || len(silent()) != 1 {
		t.Errorf("listed %+v with gaps %v, %v", list, silent(), err)
	}
}

func TestVersions_NeedsOneQueryForManySnapshots(t *testing.T) {
	f := newFixture(t, "echo same >file")
	for range 499 {
		f.addSnapshot(f.dirs[btrfs.UUID{1}])
	}
	store := &faulty{Store: f.local}
	f.stores = []Store{store}
	list, err := f.Versions(t.Context(), fileapi.FileRequest{Path: "photos/file"})
	if err != nil || len(list) != 1 || list[0].Snapshots != 500 || store.stats != 1 {
		t.Errorf("%d queries returned %+v, %v", store.stats, list, err)
	}
}

func TestBrowser_PagesHaveEveryPathOnce(t *testing.T) {
	f := newFixture(t, `mkdir -p a/b; touch a/b/c a-b "$(printf 'x\377')"`, "mkdir a .btrmesh-restore-X; touch a/d a.txt z")
	f.shell(f.share, "touch a-b")
	paths := func(list fileapi.FileList, err error) (names []string, next string, _ error) {
		for _, e := range list.Entries {
			names = append(names, e.Path)
		}
		return names, list.Next, err
	}
	for want, page := range map[string]func(after string, limit int) ([]string, string, error){
		"a a.txt z": func(after string, limit int) ([]string, string, error) {
			return paths(f.List(t.Context(), fileapi.ListFiles{Path: "photos", After: after, Limit: limit}))
		},
		`a a.txt x\xff z`: func(after string, limit int) ([]string, string, error) {
			return paths(f.List(t.Context(), fileapi.ListFiles{Path: "photos", Deleted: true, After: after, Limit: limit}))
		},
		`a a/b a/b/c a/d a-b a.txt x\xff z`: func(after string, limit int) ([]string, string, error) {
			return paths(f.Find(t.Context(), fileapi.FindFiles{Path: "photos", Pattern: "*", After: after, Limit: limit}))
		},
		`a/b a/b/c a/d a-b a.txt x\xff z`: func(after string, limit int) (names []string, _ string, _ error) {
			req := fileapi.DiffSnapshots{Path: "photos", From: "2026-12-01", To: "latest", After: after, Limit: limit}
			diff, err := f.Diff(t.Context(), req)
			for _, c := range diff.Changes {
				names = append(names, c.Path)
			}
			return names, diff.Next, err
		},
	} {
		for limit := range 4 {
			got, next, err := page("", limit)
			for err == nil && next != "" {
				var more []string
				more, next, err = page(next, limit)
				got = append(got, more...)
			}
			if err != nil || !slices.Equal(got, strings.Fields(want)) {
				t.Errorf("pages of %d have %q, %v; want %s", limit, got, err, want)
			}
		}
	}
}

func TestList_ExplainsShareWithoutSnapshots(t *testing.T) {
	_, err := newFixture(t).List(t.Context(), fileapi.ListFiles{Path: "photos"})
	if err == nil || problem.AsError(err).Code != problem.CodeSnapshotNotFound {
		t.Errorf("error is %v", err)
	}
}

func TestResolve_PrefersLongestAddress(t *testing.T) {
	b := &Browser{Shares: []Share{
		{Name: "home", Addresses: []string{"home"}},
		{Name: "home/media", Addresses: []string{"home/media"}},
		{Name: "home@a", Addresses: []string{"home@a"}, Nickname: "home"},
		{Name: "docs@a", Addresses: []string{"docs@a"}, Nickname: "docs"},
		{Name: "docs@b", Addresses: []string{"docs@b"}, Nickname: "docs"},
	}}
	for given, want := range map[string]string{
		"home/": "home .", "home/media/x": "home/media x", "home/media2": "home media2", "home@a/x": "home@a x",
		"docs/x": problem.CodeAmbiguous, "hom/x": problem.CodeShareNotFound,
	} {
		var got string
		if places, err := b.resolve(given, ""); err != nil {
			got = problem.AsError(err).Code
		} else {
			got = places[0].share.Name + " " + places[0].path
		}
		if got != want {
			t.Errorf("%s resolves to %q, want %q", given, got, want)
		}
	}
}

func TestList_FindsDeletedFilesInAllFolders(t *testing.T) {
	f := newFixture(t, "mkdir -p a/b/gone c; touch a/b/gone/1 a/b/gone/2 a/b/one a/b/stays c/two")
	f.shell(f.share, "mkdir -p a/b c; touch a/b/stays")
	for _, limit := range []int{0, 1} {
		req := fileapi.ListFiles{Path: "photos", Deleted: true, Recursive: true, Limit: limit}
		var got []string
		for isFirst := true; isFirst || req.After != ""; isFirst = false {
			list, err := f.List(t.Context(), req)
			if err != nil {
				t.Fatal(err)
			}
			for _, e := range list.Entries {
				got = append(got, e.Path)
			}
			req.After = list.Next
		}
		if want := []string{"a/b/gone", "a/b/one", "c/two"}; !slices.Equal(got, want) {
			t.Errorf("pages of %d have %q, want %q", limit, got, want)
		}
	}
}
