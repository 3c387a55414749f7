//go:build root

package replicate

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"btrmesh/mesh/control"
	"btrmesh/test/internal/lab"
)

//test:full
func TestHooks_RunAroundSnapshotAndRun(t *testing.T) {
	l := lab.New(t, "nas-a", "nas-b")
	a, b := l.Nodes[0], l.Nodes[1]
	a.Start()
	b.Start()
	lab.Pair(a, b)
	photos, hookLog := a.Share("photos"), filepath.Join(a.Dir, "heard")
	a.Hook("before-snapshot", "#!/bin/sh\necho quiet >$BTRMESH_PATH/state\n")
	a.Hook("after-snapshot", "#!/bin/sh\necho busy >$BTRMESH_PATH/state\n")
	a.Hook("after-success", "#!/bin/sh\necho $BTRMESH_TASK $BTRMESH_TARGET $BTRMESH_SNAPSHOT >>"+hookLog+"\n")
	a.Hook("after-failure", "#!/bin/sh\necho $BTRMESH_TASK $BTRMESH_ERROR >>"+hookLog+"\n")
	a.Must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600")
	a.Must("task", "run", "photos-nas-b", "--wait")
	for path, want := range map[string]string{
		filepath.Join(photos, "state"): "busy\n",
		filepath.Join(strings.TrimSpace(b.Must("replica", "path", "photos@nas-a")), "state"): "quiet\n",
	} {
		if got, err := os.ReadFile(path); err != nil || string(got) != want {
			t.Errorf("%s is %q, %v, want %q", path, got, err, want)
		}
	}
	a.Hook("before-snapshot", "#!/bin/sh\necho the server is down >&2\nexit 1\n")
	a.Refuses(control.ExitTransfer, "before-snapshot failed: exit status 1. No snapshot was taken.", "task", "run",
		"photos-nas-b", "--wait")
	l.WaitFor("the hooks have logged both runs", func() string { // they start after a run has ended
		logged, err := os.ReadFile(hookLog)
		// Expect the first run, possibly a run for the hook's own write, and the failed run.
		lines := strings.Split(string(logged), "\n")
		if err != nil || len(lines) < 3 || !strings.HasPrefix(lines[0], "photos-nas-b nas-b 20") ||
			!strings.HasPrefix(lines[len(lines)-2], "photos-nas-b "+a.Dir) {
			return fmt.Sprintf("hook log = %q, %v", lines, err)
		}
		return ""
	})
}

// This test requires an installed PostgreSQL server.
//
//test:long
func TestHooks_PostgreSQLReplicaHasCommittedRows(t *testing.T) {
	t.Parallel()
	found, err := filepath.Glob("/usr/lib/postgresql/*/bin/postgres")
	if err != nil || found == nil {
		t.Fatal("PostgreSQL is not installed")
	}
	bin := filepath.Dir(found[0])
	l := lab.New(t, "nas-a", "nas-b")
	a, b := l.Nodes[0], l.Nodes[1]
	a.Start()
	b.Start()
	lab.Pair(a, b)
	at := func(dir string) *postgresServer {
		allowTraversal(t, dir)
		return &postgresServer{t: t, bin: bin, dir: dir}
	}
	live := at(a.Share("postgres"))
	lab.MustRun(t, "chown", "postgres:", live.dir)
	live.run("initdb", "--pgdata="+live.dir, "--auth=trust")
	live.start()
	example, err := os.ReadFile("../../package/hooks/before-snapshot-postgres")
	if err != nil {
		t.Fatal(err)
	}
	a.Hook("before-snapshot-postgres", strings.Replace(string(example), "psql ", "psql --host="+live.socket+" ", 1))
	live.query("CREATE TABLE photos (n int); INSERT INTO photos SELECT generate_series(1, 100000)")
	a.Must("task", "add", "postgres", "--to", "nas-b", "--pool", "tank", "--every", "3600")
	a.Must("task", "run", "postgres-nas-b", "--wait")
	live.query("INSERT INTO photos VALUES (0)")
	b.Must("replica", "restore", "postgres@nas-a", "--as", "postgres")
	copied := at(filepath.Join(b.Pool.Path(), "postgres"))
	lab.MustRun(t, "rm", "-f", filepath.Join(copied.dir, "postmaster.pid"))
	copied.start()
	if n := copied.query("SELECT count(*) FROM photos"); n != "100000" {
		t.Errorf("the copy has %q rows", n)
	}
}

// allowTraversal lets all users traverse the directories between os.TempDir and path.
func allowTraversal(t *testing.T, path string) {
	t.Helper()
	for above := filepath.Dir(path); above != filepath.Clean(os.TempDir()); above = filepath.Dir(above) {
		lab.MustRun(t, "chmod", "a+x", above)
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
	lab.MustRun(s.t, "chown", "postgres:", s.socket)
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
