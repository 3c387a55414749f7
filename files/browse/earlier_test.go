package browse

import (
	"bytes"
	"io"
	"os"
	"testing"

	"btrmesh/files/fileapi"
	"btrmesh/internal/problem"
)

// halfDeleted has a folder that loses its files over three snapshots.
var halfDeleted = []string{
	"mkdir -p d/sub/deep d/kept d/shape; echo 1 | tee d/old d/a d/sub/x d/sub/deep/y d/kept/z d/shape/inner",
	"mkdir -p d/sub d/kept; echo 2 | tee d/a d/sub/x d/kept/z d/shape",
	"mkdir -p d/kept",
	"touch other",
}

func TestRestore_DeletedFolderHasAllItsFiles(t *testing.T) {
	const all = "./a=2 ./kept/z=2 ./old=1 ./shape=2 ./sub/deep/y=1 ./sub/x=2"
	for name, c := range map[string]struct {
		req       fileapi.RestoreFile
		to        string
		isReplica bool
		want      string
	}{
		"restore":        {want: all},
		"elsewhere":      {to: "copy", want: all},
		"from a copy":    {to: "copy", isReplica: true, want: all},
		"since":          {req: fileapi.RestoreFile{Since: "2026-12-02 18:00"}, want: "./a=2 ./kept/z=2 ./shape=2 ./sub/x=2"},
		"at a time":      {req: fileapi.RestoreFile{At: "2026-12-03"}},
		"with its share": {req: fileapi.RestoreFile{Path: "photos"}, want: all},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, halfDeleted...)
			f.Now = december(5)
			req, dir := c.req, f.share+"/d"
			if req.Path == "" {
				req.Path = "photos/d"
			}
			if c.to != "" {
				dir = f.share + "/" + c.to
				req.To = dir
			}
			if c.isReplica {
				f.Shares[0].Dir = ""
			}
			var results [2]fileapi.FileRestore
			for i, isDry := range []bool{true, false} {
				req.DryRun = isDry
				if err := f.Restore(t.Context(), req, func(r fileapi.FileRestore) error { results[i] = r; return nil }); err != nil {
					t.Fatal(err)
				}
			}
			if got := f.shell(dir, listFiles); got != c.want {
				t.Errorf("restored %q, want %q", got, c.want)
			}
			if dry, done := results[0], results[1]; dry.MissingPaths != done.MissingPaths || dry.EarlierPaths != done.EarlierPaths {
				t.Errorf("the dry run gave %+v, and the restore %+v", dry, done)
			}
		})
	}
}

func TestDownload_DeletedFolderHasAllItsFiles(t *testing.T) {
	f := newFixture(t, halfDeleted...)
	var archive bytes.Buffer
	if err := f.Download(t.Context(), fileapi.DownloadFile{Path: "photos/d"}, func(fileapi.Attachment) io.Writer { return &archive }); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/d.tar", archive.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := f.shell(dir, "tar xf d.tar; cd d;"+listFiles); got != "./a=2 ./kept/z=2 ./old=1 ./shape=2 ./sub/deep/y=1 ./sub/x=2" {
		t.Errorf("the archive has %s", got)
	}
}

func TestRestore_CopyOfLiveFolderHasNoDeletedFiles(t *testing.T) {
	f := newFixture(t, "mkdir d; echo 1 | tee d/old d/a", "mkdir d; echo 2 >d/a")
	f.shell(f.share, "mkdir d")
	err := f.restore(t.Context(), fileapi.RestoreFile{Path: "photos/d", To: f.share + "/copy"})
	if got := f.shell(f.share, listFiles); err != nil || got != "./copy/a=2" {
		t.Errorf("restored %s, %v", got, err)
	}
}

func TestRestore_DeletedFolderMixesNoDatabase(t *testing.T) {
	f := newFixture(t,
		"mkdir -p d/.git/refs/heads; echo 1 | tee d/db d/db-wal d/lost d/lost-wal d/.git/refs/heads/main",
		"mkdir -p d/.git/refs/heads; echo 22 | tee d/db d/lost-wal d/.git/packed-refs")
	err := f.restore(t.Context(), fileapi.RestoreFile{Path: "photos/d"})
	if got := f.shell(f.share+"/d", listFiles); got != "./.git/packed-refs=22 ./db=22 ./lost-wal=22" {
		t.Errorf("restored %s", got)
	}
	if err == nil || problem.AsError(err).Code != problem.CodeRestoreIncomplete {
		t.Errorf("the database that was left out gave the error %v", err)
	}
}

func TestRestore_DeletedFolderCountsEachPathOnce(t *testing.T) {
	f := newFixture(t, "mkdir -p d/a/b; touch d/a/b/file; ln d/a/b/file d/link", "mkdir -p d/a/b", "true")
	var result fileapi.FileRestore
	err := f.Restore(t.Context(), fileapi.RestoreFile{Path: "photos/d"}, func(r fileapi.FileRestore) error {
		result = r
		return nil
	})
	if got := f.shell(f.share, "find d | wc -l; stat -c %h d/link"); err != nil || got != "5 2" || result.Entries != 5 {
		t.Errorf("counted %d paths; paths and links are %s, %v", result.Entries, got, err)
	}
}
