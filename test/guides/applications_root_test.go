//go:build root

package guides

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"btrmesh/test/support/lab"
)

// applications are three databases in the share apps that keep writing.
type applications struct {
	postgres      *postgres
	wal, rollback *sqliteWriter
	stopTransfers func()
}

// transferCounts has the committed transfers of each database.
type transferCounts struct{ postgres, wal, rollback int64 }

func startApplications(t *testing.T, share string) applications {
	t.Helper()
	data := filepath.Join(share, "postgres")
	lab.MustRun(t, "install", "-d", "--owner=postgres", data)
	apps := applications{postgres: postgresIn(t, data)}
	apps.postgres.run("initdb", "--auth=trust", "--data-checksums", "--no-sync", "--wal-segsize=1")
	apps.postgres.start()
	apps.stopTransfers = apps.postgres.startTransfers()
	apps.wal = startSQLite(t, filepath.Join(share, "app.db"), "WAL")
	apps.rollback = startSQLite(t, filepath.Join(share, "classic.db"), "DELETE")
	return apps
}

// awaitWrites returns the counts once each database has committed more than before.
func (apps applications) awaitWrites(a *lab.Appliance, before transferCounts) (now transferCounts) {
	a.T.Helper()
	a.Eventually(lab.Patience, "all databases write", func() bool {
		now = transferCounts{apps.postgres.transfers(), apps.wal.committed.Load(), apps.rollback.committed.Load()}
		return now.postgres > before.postgres && now.wal > before.wal && now.rollback > before.rollback
	})
	return now
}

func (apps applications) stop() {
	apps.stopTransfers()
	apps.wal.stop()
	apps.rollback.stop()
	apps.postgres.run("pg_ctl", "--mode=immediate", "--wait", "stop")
}

// installHooks installs the hook of applications.md and the packaged example. Only the addresses of the databases differ.
func (apps applications) installHooks(t *testing.T, a *lab.Appliance, share string) {
	t.Helper()
	page := lab.ReadText(t, "../../docs/applications.md")
	printed := regexp.MustCompile("(?s)`/etc/btrmesh/hooks/([\\w-]+)`.*?```sh\n(#!.*?)```").FindStringSubmatch(page)
	if printed == nil {
		t.Fatal("the page has no hook")
	}
	here := strings.NewReplacer("#!/bin/sh\n", "#!/bin/sh\nexport PGHOST="+apps.postgres.socket+"\n", "/var/lib/notes", share,
		"= postgres ]", "= apps ]")
	a.Hook(printed[1], here.Replace(printed[2]))
	a.Hook("before-snapshot-postgres", here.Replace(lab.ReadText(t, "../../package/hooks/before-snapshot-postgres")))
}

// wantRecovered starts the databases in a pool, runs their own checks, and loads the dumps.
func wantRecovered(t *testing.T, pool string, atLeast transferCounts) {
	t.Helper()
	wantSQLiteBalanced(t, filepath.Join(pool, "apps/app.db"), atLeast.wal)
	wantSQLiteBalanced(t, filepath.Join(pool, "apps/classic.db"), atLeast.rollback)
	wantSQLiteBalanced(t, filepath.Join(pool, "dumps/notes.db"), atLeast.wal)

	server := postgresIn(t, filepath.Join(pool, "apps/postgres"))
	server.start()
	server.wantBalanced(atLeast.postgres)
	server.run("pg_amcheck", "--install-missing", "--heapallindexed", "--parent-check", "bank")
	server.run("pg_ctl", "--wait", "stop")
	server.run("pg_checksums", "--check")

	server.start()
	server.run("dropdb", "bank")
	dump, err := os.Open(filepath.Join(pool, "dumps/postgres.sql"))
	if err != nil {
		t.Fatal(err)
	}
	defer dump.Close() //nolint:errcheck // opened for reading
	load := server.command("psql", "--quiet", "--dbname=postgres")
	load.Stdin = dump
	outputOf(t, load)
	server.wantBalanced(atLeast.postgres)
	server.run("pg_ctl", "--mode=immediate", "--wait", "stop")
}

//test:long
func TestApplications_BusyDatabasesSurviveARecovery(t *testing.T) {
	l := lab.NewWithPoolSize(t, 1<<30, "nas-a", "nas-b", "nas-c", "nas-d")
	a, b, fromVault, fromPool := l.Nodes[0], l.Nodes[1], l.Nodes[2], l.Nodes[3]
	a.Start()
	b.Start()
	lab.Pair(a, b)
	a.Share("dumps")
	share := a.Share("apps")
	apps := startApplications(t, share)
	apps.installHooks(t, a, share)
	vault, key := filepath.Join(t.TempDir(), "vault"), filepath.Join(a.Dir, "key")
	a.Must("vault", "add", "usb", vault, "--key-file", key)
	a.Must("protect", "--to", "nas-b", "--to", "usb", "--every", "1h", "--yes")
	var copied transferCounts
	for round := range 3 {
		if round == 2 { // the last copy has no recent checkpoint, so PostgreSQL must replay its log
			lab.MustRun(t, "rm", filepath.Join(a.Dir, "hooks/before-snapshot-postgres"))
		}
		copied = apps.awaitWrites(a, copied)
		a.Must("sync")
	}
	apps.awaitWrites(a, apps.awaitWrites(a, copied)) // no writer has ended early
	apps.stop()
	a.Kill(syscall.SIGTERM)

	fromVault.Start()
	fromVault.Must("recover", "--from", vault, "--key-file", key, "--yes")
	wantRecovered(t, fromVault.Pool.Path(), copied)

	fromPool.Start()
	code := regexp.MustCompile(`bm1-\w+`).FindString(b.Must("appliance", "replace", "nas-a", "--no-wait", "--yes"))
	fromPool.Must("recover", "--from", code, "--at", b.Addr, "--yes")
	wantRecovered(t, fromPool.Pool.Path(), copied)
}
