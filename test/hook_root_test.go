//go:build root

package test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"btrmesh/mesh/control"
)

// hook installs script as the appliance's hook with the given name.
func (a *appliance) hook(name, script string) {
	a.t.Helper()
	dir := filepath.Join(a.dir, "hooks")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		a.t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, name), []byte(script), 0o755); err != nil {
		a.t.Fatal(err)
	}
}

func TestHooks_RunAroundSnapshotAndRun(t *testing.T) {
	l := newLab(t, "nas-a", "nas-b")
	a, b := l.nodes[0], l.nodes[1]
	a.start()
	b.start()
	pair(a, b)
	photos, hookLog := a.share("photos"), filepath.Join(a.dir, "heard")
	a.hook("before-snapshot", "#!/bin/sh\necho quiet >$BTRMESH_PATH/state\n")
	a.hook("after-snapshot", "#!/bin/sh\necho busy >$BTRMESH_PATH/state\n")
	a.hook("after-success", "#!/bin/sh\necho $BTRMESH_TASK $BTRMESH_TARGET $BTRMESH_SNAPSHOT >>"+hookLog+"\n")
	a.hook("after-failure", "#!/bin/sh\necho $BTRMESH_TASK $BTRMESH_ERROR >>"+hookLog+"\n")
	a.must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600")
	a.must("task", "run", "photos-nas-b", "--wait")
	for path, want := range map[string]string{
		filepath.Join(photos, "state"): "busy\n",
		filepath.Join(strings.TrimSpace(b.must("replica", "path", "photos@nas-a")), "state"): "quiet\n",
	} {
		if got, err := os.ReadFile(path); err != nil || string(got) != want {
			t.Errorf("%s is %q, %v, want %q", path, got, err, want)
		}
	}
	a.hook("before-snapshot", "#!/bin/sh\necho the server is down >&2\nexit 1\n")
	a.refuses(control.ExitTransfer, "before-snapshot failed: exit status 1. No snapshot was taken.", "task", "run",
		"photos-nas-b", "--wait")
	l.waitFor("the hooks have logged both runs", func() string { // they start after a run has ended
		logged, err := os.ReadFile(hookLog)
		// Expect the first run, possibly a run for the hook's own write, and the failed run.
		lines := strings.Split(string(logged), "\n")
		if err != nil || len(lines) < 3 || !strings.HasPrefix(lines[0], "photos-nas-b nas-b 20") ||
			!strings.HasPrefix(lines[len(lines)-2], "photos-nas-b "+a.dir) {
			return fmt.Sprintf("hook log = %q, %v", lines, err)
		}
		return ""
	})
}

// This test requires an installed PostgreSQL server.
func TestHooks_PostgreSQLReplicaHasCommittedRows(t *testing.T) {
	requireLongForm(t)
	found, err := filepath.Glob("/usr/lib/postgresql/*/bin/postgres")
	if err != nil || found == nil {
		t.Fatal("PostgreSQL is not installed")
	}
	bin := filepath.Dir(found[0])
	l := newLab(t, "nas-a", "nas-b")
	a, b := l.nodes[0], l.nodes[1]
	a.start()
	b.start()
	pair(a, b)
	at := func(dir string) *postgresServer {
		allowTraversal(t, dir)
		return &postgresServer{t: t, bin: bin, dir: dir}
	}
	live := at(a.share("postgres"))
	mustRun(t, "chown", "postgres:", live.dir)
	live.run("initdb", "--pgdata="+live.dir, "--auth=trust")
	live.start()
	example, err := os.ReadFile("../package/hooks/before-snapshot-postgres")
	if err != nil {
		t.Fatal(err)
	}
	a.hook("before-snapshot-postgres", strings.Replace(string(example), "psql ", "psql --host="+live.socket+" ", 1))
	live.query("CREATE TABLE photos (n int); INSERT INTO photos SELECT generate_series(1, 100000)")
	a.must("task", "add", "postgres", "--to", "nas-b", "--pool", "tank", "--every", "3600")
	a.must("task", "run", "postgres-nas-b", "--wait")
	live.query("INSERT INTO photos VALUES (0)")
	b.must("replica", "restore", "postgres@nas-a", "--as", "postgres")
	copied := at(filepath.Join(b.pool.Path(), "postgres"))
	mustRun(t, "rm", "-f", filepath.Join(copied.dir, "postmaster.pid"))
	copied.start()
	if n := copied.query("SELECT count(*) FROM photos"); n != "100000" {
		t.Errorf("the copy has %q rows", n)
	}
}

// allowTraversal lets all users traverse the directories between os.TempDir and path.
func allowTraversal(t *testing.T, path string) {
	t.Helper()
	for above := filepath.Dir(path); above != filepath.Clean(os.TempDir()); above = filepath.Dir(above) {
		mustRun(t, "chmod", "a+x", above)
	}
}

// postgresServer is a PostgreSQL server that listens on a private Unix socket.
type postgresServer struct {
	t                *testing.T
	bin, dir, socket string
}

// run runs a PostgreSQL program as the postgres user and returns its output.
func (s *postgresServer) run(name string, args ...string) string {
	s.t.Helper()
	argv := append([]string{"-u", "postgres", "--", filepath.Join(s.bin, name)}, args...)
	out, err := exec.Command("runuser", argv...).Output()
	if err != nil {
		s.t.Fatalf("%s %v: %v", name, args, err)
	}
	return strings.TrimSpace(string(out))
}

func (s *postgresServer) start() {
	s.t.Helper()
	s.socket = s.t.TempDir()
	mustRun(s.t, "chown", "postgres:", s.socket)
	allowTraversal(s.t, s.socket)
	s.run("pg_ctl", "--pgdata="+s.dir, "--wait", "--log="+filepath.Join(s.socket, "log"),
		fmt.Sprintf("--options=-c listen_addresses= -c unix_socket_directories=%s", s.socket), "start")
	s.t.Cleanup(func() {
		_ = exec.Command("runuser", "-u", "postgres", "--", filepath.Join(s.bin, "pg_ctl"), "--pgdata="+s.dir,
			"--mode=immediate", "stop").Run()
	})
}

func (s *postgresServer) query(sql string) string {
	s.t.Helper()
	return s.run("psql", "--host="+s.socket, "--dbname=postgres",
		"--quiet", "--no-align", "--tuples-only", "--command="+sql)
}
