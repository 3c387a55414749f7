//go:build root

package guides

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"btrmesh/test/support/lab"
)

// outputOf runs a program and returns its trimmed output.
func outputOf(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	var errors strings.Builder
	cmd.Stderr = &errors
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", cmd, err, out, &errors)
	}
	return strings.TrimSpace(string(out))
}

// allowTraversal lets all users traverse the directories between os.TempDir and path.
func allowTraversal(t *testing.T, path string) {
	t.Helper()
	for above := filepath.Dir(path); above != filepath.Clean(os.TempDir()) && above != "/"; above = filepath.Dir(above) {
		lab.MustRun(t, "chmod", "a+x", above)
	}
}

// postgres is a PostgreSQL server that listens only on a private Unix socket.
type postgres struct {
	t                *testing.T
	bin, dir, socket string
}

func postgresIn(t *testing.T, dir string) *postgres {
	t.Helper()
	found, err := filepath.Glob("/usr/lib/postgresql/*/bin/postgres")
	if err != nil || found == nil {
		t.Fatal("PostgreSQL is not installed; run sudo test/setup full")
	}
	socket, err := os.MkdirTemp("", "pg") //nolint:usetesting // the path of a socket must be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(socket) })
	lab.MustRun(t, "chown", "postgres:", socket)
	allowTraversal(t, dir)
	return &postgres{t: t, bin: filepath.Dir(found[0]), dir: dir, socket: socket}
}

// command returns a program of PostgreSQL that runs as its user.
func (p *postgres) command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command("setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups", filepath.Join(p.bin, name))
	cmd.Args = append(cmd.Args, args...)
	cmd.Dir = "/"
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "PGHOST=" + p.socket, "PGDATA=" + p.dir}
	return cmd
}

func (p *postgres) run(name string, args ...string) string {
	p.t.Helper()
	return outputOf(p.t, p.command(name, args...))
}

func (p *postgres) start() {
	p.t.Helper()
	p.t.Cleanup(func() { _ = p.command("pg_ctl", "--mode=immediate", "stop").Run() }) // it may have been stopped
	p.run("pg_ctl", "--wait", "--log="+filepath.Join(p.socket, "log"), "--options=-c listen_addresses= -k "+p.socket, "start")
}

func (p *postgres) query(database, sql string) string {
	p.t.Helper()
	return p.run("psql", "--dbname="+database, "--no-align", "--tuples-only", "--command="+sql)
}

// startTransfers creates pgbench's accounts in the database bank, and moves money until stop is called.
func (p *postgres) startTransfers() (stop func()) {
	p.t.Helper()
	p.run("createdb", "bank")
	p.run("pgbench", "--initialize", "--quiet", "bank")
	bench := p.command("pgbench", "--client=2", "--rate=100", "--time=600", "--no-vacuum", "bank")
	if err := bench.Start(); err != nil {
		p.t.Fatal(err)
	}
	stop = sync.OnceFunc(func() {
		_ = bench.Process.Kill()
		_ = bench.Wait() // it was killed
	})
	p.t.Cleanup(stop)
	return stop
}

func (p *postgres) transfers() int64 {
	p.t.Helper()
	return lab.Number(p.t, p.query("bank", "SELECT count(*) FROM pgbench_history"))
}

// wantBalanced checks that each transfer is in all four tables, and that there are at least so many.
func (p *postgres) wantBalanced(atLeast int64) {
	p.t.Helper()
	const sums = `SELECT sum(abalance) FROM pgbench_accounts UNION SELECT sum(tbalance) FROM pgbench_tellers
		UNION SELECT sum(bbalance) FROM pgbench_branches UNION SELECT sum(delta) FROM pgbench_history`
	if distinct := strings.Split(p.query("bank", sums), "\n"); len(distinct) != 1 {
		p.t.Errorf("%s: the sums differ: %q", p.dir, distinct)
	}
	if got := p.transfers(); got < atLeast {
		p.t.Errorf("%s has %d transfers, want at least %d", p.dir, got, atLeast)
	}
}

// sqliteWriter moves money between the accounts of an SQLite database, whose sum is zero.
type sqliteWriter struct {
	committed atomic.Int64
	stop      func()
}

func startSQLite(t *testing.T, path, journalMode string) *sqliteWriter {
	t.Helper()
	lab.MustRun(t, "sqlite3", path, "PRAGMA journal_mode="+journalMode, `CREATE TABLE log(note UNIQUE);
		CREATE TABLE accounts(id INTEGER PRIMARY KEY, balance, padding); CREATE INDEX by_balance ON accounts(balance);
		INSERT INTO accounts SELECT value, 0, randomblob(500) FROM generate_series(0, 999)`)
	cmd := exec.Command("sqlite3", "-bail", "-cmd", ".timeout 10000", path)
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	w := new(sqliteWriter)
	var writing sync.WaitGroup
	writing.Go(func() { w.transfer(in, bufio.NewScanner(out)) })
	w.stop = sync.OnceFunc(func() {
		_ = cmd.Process.Kill()
		writing.Wait()
		_ = cmd.Wait() // it was killed
	})
	t.Cleanup(w.stop)
	return w
}

// transfer returns when sqlite3 has ended.
func (w *sqliteWriter) transfer(in io.Writer, answers *bufio.Scanner) {
	for n := 0; ; n++ {
		_, err := fmt.Fprintf(in, `BEGIN; UPDATE accounts SET balance = balance + 7 WHERE id %% 50 = %d;
			UPDATE accounts SET balance = balance - 7 WHERE id %% 50 = %d;
			INSERT INTO log VALUES (randomblob(100)); COMMIT; SELECT 'committed';`+"\n", n%50, n*n%50)
		if err != nil || !answers.Scan() {
			return
		}
		w.committed.Add(1)
	}
}

// wantSQLiteBalanced checks a database of a sqliteWriter, which must have at least so many transfers.
func wantSQLiteBalanced(t *testing.T, path string, atLeast int64) {
	t.Helper()
	enough := fmt.Sprintf("SELECT count(*) >= %d FROM log", atLeast)
	got := outputOf(t, exec.Command("sqlite3", path, "PRAGMA integrity_check", "SELECT sum(balance) FROM accounts", enough))
	if got != "ok\n0\n1" {
		t.Errorf("%s: the integrity, the sum and whether it has %d transfers are %q", path, atLeast, got)
	}
}
