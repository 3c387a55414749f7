package browse

import (
	"archive/zip"
	"bytes"
	"context"
	"io"
	"slices"
	"strings"
	"testing"

	"btrmesh/btrfs/filetree"
	"btrmesh/files/fileapi"
	"btrmesh/internal/problem"
)

// zipOf downloads a path, or some entries of it at any time.
func (f *fixture) zipOf(dir string, only ...string) ([]byte, error) {
	req := fileapi.DownloadZip{Path: dir}
	for _, name := range only {
		req.Only = append(req.Only, fileapi.SelectedFile{Path: name})
	}
	var archive bytes.Buffer
	err := f.DownloadZip(f.t.Context(), req, func(fileapi.Attachment) io.Writer { return &archive })
	return archive.Bytes(), err
}

// filesInZip is like zipOf, and lists the files as NAME=CONTENT.
func (f *fixture) filesInZip(dir string, only ...string) string {
	f.t.Helper()
	archive, err := f.zipOf(dir, only...)
	if err != nil {
		f.t.Fatal(err)
	}
	r, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	if err != nil {
		f.t.Fatal(err)
	}
	var files []string
	for _, file := range r.File {
		member, err := file.Open()
		if err != nil {
			f.t.Fatal(err)
		}
		content, err := io.ReadAll(member)
		if err != nil {
			f.t.Fatal(err)
		}
		if !file.Mode().IsDir() {
			files = append(files, file.Name+"="+strings.TrimSpace(string(content)))
		}
	}
	slices.Sort(files)
	return strings.Join(files, " ")
}

func TestDownloadZip_DeletedFolderHasAllItsFiles(t *testing.T) {
	const want = "d/a=2 d/kept/z=2 d/old=1 d/shape=2 d/sub/deep/y=1 d/sub/x=2"
	f := newFixture(t, halfDeleted...)
	if got := f.filesInZip("photos/d"); got != want {
		t.Errorf("the folder has %s", got)
	}
	if got := f.filesInZip("photos", "d/a", "d"); strings.ReplaceAll(got, "photos/", "") != want {
		t.Errorf("the selection has %s", got)
	}
}

func TestDownloadZip_GivesEachHardLinkItsData(t *testing.T) {
	f := newFixture(t, "mkdir -p d/sub; echo 1 >d/a; ln d/a d/old; ln d/a d/sub/b", "mkdir -p d/sub; echo 2 >d/a; ln d/a d/sub/b")
	if got := f.filesInZip("photos/d"); got != "d/a=2 d/old=1 d/sub/b=2" {
		t.Errorf("the archive has %s", got)
	}
}

// countedReads counts the streams of a store.
type countedReads struct {
	Store
	reads int
}

func (s *countedReads) Read(ctx context.Context, q ReadQuery, sink filetree.Sink) error {
	s.reads++
	return s.Store.Read(ctx, q, sink)
}

func TestDownloadZip_SelectionReadsEachSnapshotOnce(t *testing.T) {
	f := newFixture(t, "mkdir -p d/sub; echo 1 | tee d/a d/b d/._b d/sub/c d/other", "mkdir -p d/sub; echo 2 | tee d/a d/sub/e", "true")
	store := &countedReads{Store: f.local}
	f.stores = []Store{store}
	if got := f.filesInZip("photos/d", "a", "b", "sub/c", "sub/e"); got != "d/._b=1 d/a=2 d/b=1 d/sub/c=1 d/sub/e=2" || store.reads != 2 {
		t.Errorf("%d streams brought %s", store.reads, got)
	}
}

func TestDownloadZip_SelectionHasTheVersionsOfARestore(t *testing.T) {
	f := newFixture(t, "echo good | tee a b db db-wal", "echo locked | tee a b db", "true")
	got := f.filesInZip("photos", "db", "db-wal")
	if !strings.Contains(got, "db-wal is left out") || strings.Contains(got, "db-wal=") || !strings.Contains(got, "photos/db=locked") {
		t.Errorf("with a stale journal, the archive has %s", got)
	}
	f.Shares[0].BeforeAttack = f.local.snapshots[0].Name
	if got := f.filesInZip("photos", "a", "b"); !strings.HasSuffix(got, "photos/a=good photos/b=good") {
		t.Errorf("after an attack, the archive has %s", got)
	}
}

func TestDownloadZip_RefusesABadSelectionBeforeItStarts(t *testing.T) {
	f := newFixture(t, "touch a")
	for name, code := range map[string]string{"never": problem.CodeFileNotFound, "../outside": problem.CodeUsage, ".": problem.CodeUsage} {
		if archive, err := f.zipOf("photos", "a", name); err == nil || problem.AsError(err).Code != code || len(archive) > 0 {
			t.Errorf("%s: wrote %d bytes, %v", name, len(archive), err)
		}
	}
}

func TestDownloadZip_FailureLeavesNoValidArchive(t *testing.T) {
	f := newFixture(t, "mkdir d; seq 400000 >d/a; echo 1 >d/b")
	f.shell(f.share, "mkdir d")
	f.stores = []Store{&brokenAt{Store: f.local, path: "d/b"}}
	archive, err := f.zipOf("photos/d")
	if _, invalid := zip.NewReader(bytes.NewReader(archive), int64(len(archive))); err == nil || len(archive) == 0 || invalid == nil {
		t.Errorf("wrote %d bytes, %v; reading them returns %v", len(archive), err, invalid)
	}
}

// brokenAt is a store whose reads end at a path.
type brokenAt struct {
	Store
	filetree.Sink
	path string
}

func (s *brokenAt) Read(ctx context.Context, q ReadQuery, sink filetree.Sink) error {
	s.Sink = sink
	return s.Store.Read(ctx, q, s)
}

func (s *brokenAt) Entry(e filetree.Entry) error {
	if e.Path == s.path {
		return io.ErrUnexpectedEOF
	}
	return s.Sink.Entry(e)
}
