package browse

import (
	"io"
	"strings"
	"testing"

	"btrmesh/files/fileapi"
	"btrmesh/internal/problem"
)

// journalScript defines shell functions that write a file with the signature of a journal, and a version.
const journalScript = `wal() { printf '\067\177\006\202%s\n' $2 >$1; }; hot() { printf '\331\325\005\371\040\241\143\327%s\n' $2 >$1; }; `

// listVersions prints each file with the digits in it, without the 7 of a signature.
const listVersions = `find . -type f | sort | while read -r f; do echo "$f=$(tr -cd 0-6 <"$f")"; done`

func TestRestore_KeepsDatabaseWithItsJournal(t *testing.T) {
	const (
		closed  = "echo 1 >db"
		open    = closed + "; wal db-wal 1"
		newer   = "echo 2 >db"
		crashed = newer + "; wal db-wal 2"
		refused = "refused"
	)
	overwrite := func(path string) fileapi.RestoreFile {
		return fileapi.RestoreFile{Path: "photos/" + path, Overwrite: true}
	}
	to := func(path, to string) fileapi.RestoreFile { return fileapi.RestoreFile{Path: "photos/" + path, To: to} }
	for name, test := range map[string]struct {
		stored, live string
		req          fileapi.RestoreFile
		want         string
	}{
		"both have a journal":      {open, crashed, overwrite("db"), refused},
		"only the snapshot":        {open, newer, overwrite("db"), refused},
		"only the share":           {closed, crashed, overwrite("db"), refused},
		"only the journal differs": {open, "cp -p $SNAPSHOT/db .; wal db-wal 2", overwrite("db"), refused},
		"emptied journal":          {open, newer + "; touch db-wal", overwrite("db"), refused},
		"rollback journal":         {closed, newer + "; hot db-journal 2", overwrite("db"), refused},
		"DuckDB":                   {closed, newer + "; echo 2 >db.wal", overwrite("db"), refused},
		"orphaned journal":         {closed, "wal db-wal 2", to("db", ""), refused},
		"journal at another path":  {closed, "wal old-wal 2", to("db", "old"), refused},
		"outdated journal":         {open, newer, overwrite("db-wal"), refused},
		"folder":                   {"mkdir d; cd d; " + closed, "mkdir d; cd d; " + crashed, overwrite("."), refused},

		"same journal":        {open, newer + "; wal db-wal 1", overwrite("db"), "./db=1 ./db-wal=1"},
		"idle journals":       {closed + "; touch db-wal", newer + "; echo 2 >db-shm; head -c 9 /dev/zero >db-journal", overwrite("db"), "./db=1 ./db-journal= ./db-shm=2"},
		"no journal at all":   {closed + "; echo 1 >db-journal", newer + "; echo 2 >db-journal", overwrite("db"), "./db=1 ./db-journal=2"},
		"deleted":             {open + "; echo 1 >db-shm", "", to("db", ""), "./db=1 ./db-wal=1"},
		"deleted with folder": {"mkdir -p d/e; cd d/e; " + open, "", to("d/e/db", ""), "./d/e/db=1 ./d/e/db-wal=1"},
		"beside":              {closed + "; hot db-journal 1", crashed, to("db", "old"), "./db=2 ./db-wal=2 ./old=1 ./old-journal=1"},
		"interrupted":         {open, "wal db-wal 1", to("db", ""), "./db=1 ./db-wal=1"},
		"journal came along":  {open, open, to("db-wal", ""), "./db=1 ./db-wal=1"},
		"journal first":       {open, newer, fileapi.RestoreFile{Path: "photos/db-wal", Force: true}, "./db=2 ./db-wal=1"},
		"folder with both":    {open, crashed, overwrite("."), "./db=1 ./db-wal=1"},
		"newer database":      {"echo 1 >a", crashed, overwrite("."), "./a=1 ./db=2 ./db-wal=2"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, journalScript+test.stored)
			f.withSaves("true")
			f.shell(f.share, "SNAPSHOT="+f.dirs[f.local.snapshots[0].Origin]+"; "+journalScript+test.live)
			before := f.shell(f.share, listVersions)
			if test.req.To != "" {
				test.req.To = f.share + "/" + test.req.To
			}
			for _, isDry := range []bool{true, false} {
				test.req.DryRun = isDry
				err := f.restore(t.Context(), test.req)
				got := f.shell(f.share, listVersions)
				switch {
				case test.want == refused && (err == nil || problem.AsError(err).Code != problem.CodeJournalMismatch || got != before):
					t.Errorf("dry run %t: ended with %v and left %s, want a refusal", isDry, err, got)
				case test.want != refused && (err != nil || (isDry && got != before) || (!isDry && got != test.want)):
					t.Errorf("dry run %t: ended with %v and left %s, want %s", isDry, err, got, test.want)
				}
			}
		})
	}
}

func TestRestore_BatchReplacesDatabaseAndJournal(t *testing.T) {
	f := newFixture(t, journalScript+"echo 1 >db; wal db-wal 1")
	f.withSaves("true")
	for _, order := range [][]string{{"db", "db-wal"}, {"db-wal", "db"}} {
		f.shell(f.share, journalScript+"echo 2 >db; wal db-wal 2")
		f.Batch = nil
		for _, name := range order {
			f.Batch = append(f.Batch, fileapi.RestoreFile{Path: "photos/" + name, At: "latest", Overwrite: true})
		}
		for _, req := range f.Batch {
			if err := f.restore(t.Context(), req); err != nil {
				t.Fatal(err)
			}
		}
		if got := f.shell(f.share, listVersions); got != "./db=1 ./db-wal=1" {
			t.Errorf("after %q, the share has %s", order, got)
		}
	}
}

func TestDownload_NamesTheJournalOfADatabase(t *testing.T) {
	f := newFixture(t, journalScript+"echo 1 >db; wal db-wal 1")
	var warnings string
	err := f.Download(t.Context(), fileapi.DownloadFile{Path: "photos/db"}, func(a fileapi.Attachment) io.Writer {
		warnings = a.WarningLines
		return io.Discard
	})
	if err != nil || !strings.Contains(warnings, "db-wal") {
		t.Errorf("the download ended with %v and the warnings %q", err, warnings)
	}
}
