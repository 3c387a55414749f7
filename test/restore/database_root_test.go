//go:build root

package restore

import (
	"fmt"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/test/support/lab"
)

// wantJournalRefusal checks that a command refuses and changes nothing. It returns the error.
func wantJournalRefusal(f *lab.FileLab, args ...string) string {
	f.Tb.Helper()
	before := lab.DigestOf(f.Tb, f.Share)
	_, refusal, exit := f.A.Run(args...)
	if exit != problem.ExitConflict || !strings.Contains(refusal, "journal") {
		f.Tb.Fatalf("%v exits with %d, want a refusal because of a journal:\n%s", args, exit, refusal)
	}
	lab.WantDigest(f.Tb, "the refusal", f.Share, before)
	return refusal
}

func pasteRollback(f *lab.FileLab, text string) {
	f.Tb.Helper()
	paste(f, regexp.MustCompile(`sudo btrmesh rollback [^#\n]*`).FindString(text)+" --yes")
}

// wantDatabase opens a database, which applies its journal.
func wantDatabase(f *lab.FileLab, database string, rows int) {
	f.Tb.Helper()
	f.Shell(fmt.Sprintf(`set -x; test "$(sqlite3 %s 'PRAGMA integrity_check' 'SELECT count(*) FROM t' | xargs)" = 'ok %d'`, database, rows))
}

//test:full
func TestDatabase_NoRestoreMixesJournals(t *testing.T) {
	f, good := newAppLab(t)
	for _, stop := range []string{"crash", "sql"} {
		f.Shell(appScript + `sql 'DELETE FROM t WHERE rowid > 5' VACUUM; ` + stop + ` "$(rows 50)"`)
		wantJournalRefusal(f, "restore", "photos/app/db", "--at", good, "--overwrite")
		wantJournalRefusal(f, "restore", "photos/app/db-wal", "--at", good, "--overwrite")
		refusal := wantJournalRefusal(f, "restore", "photos/app/db", "--at", good, "--overwrite")
		paste(f, regexp.MustCompile(`sudo btrmesh restore [^#\n]*`).FindString(refusal))
		wantDatabase(f, "app/db."+good, 1000)
		pasteRollback(f, refusal)
		wantApp(f, 1000, "one two")
	}

	f.Shell(appScript + `crash 'DELETE FROM t'`)
	cookie := f.A.LogIn()
	form := url.Values{"select": {good + "/app/db", good + "/app/db-wal"}, "overwrite": {"on"}}
	f.A.Submit("/shares/tank:photos?do=restore-files", cookie, form)
	f.A.Eventually(lab.Patience, "both files are restored", func() bool {
		return strings.Contains(f.A.Daemon().Log(), filepath.Join(f.Share, "app/db-wal"))
	})
	wantApp(f, 1000, "one two")

	f.Shell(appScript + `crash 'DELETE FROM t'; rm app/db`)
	_, leftOut, _ := f.A.Run("restore", "photos/app", "--at", good)
	f.Shell("test ! -e app/db; rm -f app/db.*")
	paste(f, regexp.MustCompile(`sudo btrmesh restore [^#\n]*`).FindString(leftOut))
	wantDatabase(f, "app/db."+good, 1000)
	if _, _, exit := f.A.Run("rollback", "photos/app/db", "--to", good, "--yes"); exit == 0 {
		t.Error("a rollback took the database without its folder")
	}

	f.Shell("rm -r app")
	f.A.Must("restore", "photos/app/db", "--at", good)
	wantDatabase(f, "app/db", 1000)
	onTarget := filepath.Join(f.B.Pool.Path(), "old.db")
	f.B.Must("restore", "photos@nas-a/app/db", "--at", good, "--to", onTarget)
	wantDatabase(f, onTarget, 1000)
}

//test:full
func TestDatabase_VaultWithoutDaemon(t *testing.T) {
	f, _ := newAppLab(t)
	vault, key := filepath.Join(t.TempDir(), "vault"), filepath.Join(f.A.Dir, "key")
	f.A.Must("vault", "add", "usb", vault, "--key-file", key)
	f.A.Must("protect", "--to", "usb", "--yes")
	f.A.Must("sync")
	f.Shell(appScript + `sql 'DELETE FROM t' VACUUM; crash "$(rows 50)"`)
	live := filepath.Join(f.Share, "app/db")
	refusal := wantJournalRefusal(f, "restore", "photos/app/db", "--from", vault, "--key-file", key, "--to", live, "--overwrite")
	if strings.Contains(refusal, "rollback") {
		t.Errorf("a rollback cannot read this place:\n%s", refusal)
	}
	paste(f, regexp.MustCompile(`sudo btrmesh restore [^#\n]*`).FindString(refusal))
	wantDatabase(f, "app/db.*Z", 1000)
}
