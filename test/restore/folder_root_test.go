//go:build root

package restore

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/lab"
)

// appScript defines shell functions for an application that keeps a database and a repository in the folder app.
// crash leaves its changes in the write-ahead log.
const appScript = `
export GIT_CONFIG_GLOBAL=/dev/null
sql() { sqlite3 app/db "$@"; }
crash() { sql '.dbconfig no_ckpt_on_close on' "$@"; test -s app/db-wal; }
rows() { echo "INSERT INTO t SELECT randomblob(200) FROM generate_series(1, $1)"; }
repo() { git -C app/repo -c user.name=owner -c user.email=owner@example.com "$@"; }
commit() { echo $1 >app/repo/$1; repo add .; repo commit -qm $1; }
`

// newAppLab protects an application with 1,000 rows and two commits, and returns the name of that snapshot.
func newAppLab(t *testing.T) (f *lab.FileLab, good string) {
	t.Helper()
	f = lab.NewFileLab(t, 1<<30)
	f.Shell(appScript + `mkdir -p app/repo; touch app/db app/obsolete; chattr +C app/db; repo init -q --template=; commit one; commit two
		sql 'PRAGMA journal_mode=WAL' 'CREATE TABLE t(v UNIQUE)' "$(rows 600)"; crash "$(rows 400)"`)
	f.A.Must("protect", "--keep-target", "30", "--keep-source", "1", "--every", "1h")
	return f, runTree(f.A, "photos-nas-b")
}

// wantApp checks a copy of the application, because opening a database changes its files.
func wantApp(f *lab.FileLab, rows int, commits string) {
	f.Tb.Helper()
	f.Shell(appScript + fmt.Sprintf(`cp -a app %[1]s; cd %[1]s; set -x; repo fsck --full --strict; repo diff --exit-code HEAD
		test "$(sql 'PRAGMA integrity_check' 'SELECT count(*) FROM t' | xargs)" = 'ok %d'
		test "$(repo log --reverse --format=%%s | xargs)" = '%s'`, f.Tb.TempDir(), rows, commits))
}

func wantPrinted(t *testing.T, output, pattern string) {
	t.Helper()
	if !regexp.MustCompile(pattern).MatchString(output) {
		t.Errorf("the output lacks %q:\n%s", pattern, output)
	}
}

//test:full
func TestFolder_RestoresKeepApplicationsIntact(t *testing.T) {
	f, _ := newAppLab(t)
	f.Shell(appScript + `rm app/obsolete; sql "$(rows 500)"; commit three; repo gc -q`)
	closed := runTree(f.A, "photos-nas-b")

	syncShares(f, "rm -r app/db app/repo/.git/objects/pack")
	wantPrinted(t, f.A.Must("restore", "photos/app", "--since", closed), `Deleted between .*:\n +db\n`)
	wantApp(f, 1500, "one two three")
	f.Shell("test ! -e app/obsolete; rm app/db app/repo/one")

	// The first snapshot has a journal and a branch that are outdated now.
	done := f.A.Must("restore", "photos/app")
	wantApp(f, 1500, "one two three")
	f.Shell("test -e app/obsolete; printf work >outside")
	paste(f, done)
	f.Shell("test ! -e app/obsolete")
	f.WantText("outside", "work")

	f.Shell("echo garbage | tee app/db app/repo/.git/objects/pack/*.pack app/plugin")
	wantPrinted(t, f.A.Must("restore", "photos/app", "--at", closed, "--overwrite"), `1 newer path: plugin\n`)
	wantApp(f, 1500, "one two three")

	f.Shell(appScript + `crash 'DELETE FROM t WHERE rowid > 10'; commit four`)
	refusal := wantJournalRefusal(f, "restore", "photos/app", "--at", closed, "--overwrite")
	wantPrinted(t, refusal, `newer journal .*db-wal`)
	pasteRollback(f, refusal)
	wantApp(f, 1500, "one two three")
}

//test:full
func TestFolder_RollbackAndUndoKeepApplicationsIntact(t *testing.T) {
	f, good := newAppLab(t)
	syncShares(f, appScript+`sql 'DELETE FROM t WHERE rowid > 5' VACUUM; crash "$(rows 5)"; commit three; touch app/plugin`)
	for range 3 { // until only nas-b has the good state
		syncShares(f, "echo later >>notes")
	}
	open := func(name string) *os.File {
		file, err := os.OpenFile(filepath.Join(f.Share, name), os.O_WRONLY|os.O_CREATE, 0o644)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = file.Close() })
		return file
	}
	client := open("outside")
	rollBack := func(how ...string) string {
		if _, err := client.WriteString("x"); err != nil {
			t.Fatal(err)
		}
		return f.A.Must(append([]string{"rollback", filepath.Join(f.Share, "app"), "--yes"}, how...)...)
	}

	wantPrinted(t, rollBack("--to", good), `(?s)Returned photos/app .*fetched from nas-b.*rollback photos/app --undo`)
	wantApp(f, 1000, "one two")
	f.Shell("lsattr -l app/db | grep No_COW; rm notes")
	f.A.Must("restore", "photos")
	f.Shell("test ! -e app/plugin; test -e notes")
	rollBack("--undo")
	wantApp(f, 10, "one two three")

	f.Shell("rm -r app")
	rollBack("--to", good)
	wantApp(f, 1000, "one two")
	rollBack("--undo")
	f.Shell("test ! -e app")
	rollBack("--to", good)
	f.WantText("outside", "xxxxx")
	f.A.Must("sync")
	f.Shell("diff -r . " + filepath.Join(f.B.Pool.Path(), ".btrmesh/replicas/nas-a/photos/latest/"))

	open("app/db")
	f.A.Refuses(problem.ExitConflict, "files of photos/app are open", "rollback", "photos/app", "--undo", "--yes")
}

//test:full
func TestFolder_RollbackRecreatesItsSubvolumesAndSendsLittle(t *testing.T) {
	f := lab.NewFileLab(t, 1<<30)
	f.Shell("mkdir -p srv/app; btrfs subvolume create srv/app/data; printf good | tee srv/app/data/f; head -c 4M /dev/urandom >srv/app/big")
	f.A.Must("protect", "--keep-target", "10", "--every", "1h")
	good := runTree(f.A, "photos-nas-b")
	latest := filepath.Join(f.B.Pool.Path(), ".btrmesh/replicas/nas-a/photos/latest/srv/app/big")
	first, err := filepath.EvalSymlinks(latest)
	if err != nil {
		t.Fatal(err)
	}
	f.Shell("btrfs subvolume delete srv/app/data; rm -r srv")
	f.A.Must("task", "run", "photos-nas-b", "--wait")
	f.A.Refuses(problem.ExitUsage, "rollback photos/srv/app/data", "rollback", "photos/srv/app/data/d", "--to", good, "--yes")
	f.A.Must("rollback", "photos/srv/app", "--to", good, "--yes")
	f.WantText("srv/app/data/f", "good")
	f.A.Must("sync")

	if shared, err := btrfstest.Shared(first, latest); err != nil || shared < 4<<20 {
		t.Errorf("the target reused %d bytes: %v", shared, err)
	}
}
