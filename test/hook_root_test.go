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

// hook puts a program into the hooks of an appliance.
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

func TestHooksRunAroundASnapshotAndARun(t *testing.T) {
	l := newLab(t, "nas-a", "nas-b")
	a, b := l.nodes[0], l.nodes[1]
	a.start()
	b.start()
	pair(a, b)
	photos, heard := a.share("photos"), filepath.Join(a.dir, "heard")
	a.hook("before-snapshot", "#!/bin/sh\necho quiet >$BTRMESH_PATH/state\n")
	a.hook("after-snapshot", "#!/bin/sh\necho busy >$BTRMESH_PATH/state\n")
	a.hook("after-success", "#!/bin/sh\necho $BTRMESH_TASK $BTRMESH_TARGET $BTRMESH_SNAPSHOT >>"+heard+"\n")
	a.hook("after-failure", "#!/bin/sh\necho $BTRMESH_TASK $BTRMESH_ERROR >>"+heard+"\n")
	a.must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600")
	a.must("task", "run", "photos-nas-b", "--wait")
	for path, want := range map[string]string{
		filepath.Join(photos, "state"): "busy\n",
		filepath.Join(strings.TrimSpace(b.must("replica", "path", "photos@nas-a")), "state"): "quiet\n",
	} {
		if is, err := os.ReadFile(path); err != nil || string(is) != want {
			t.Errorf("%s is %q, %v, want %q", path, is, err, want)
		}
	}
	a.hook("before-snapshot", "#!/bin/sh\necho the server is down >&2\nexit 1\n")
	a.refuses(control.ExitTransfer, "before-snapshot failed: exit status 1. No snapshot was taken.", "task", "run", "photos-nas-b", "--wait")
	l.waitFor("the hooks after the runs have told of them", func() string { // they run once a run is over
		told, err := os.ReadFile(heard)
		lines := strings.Split(string(told), "\n") // the first run, perhaps one for what its hook had written, and the failed one
		if err != nil || len(lines) < 3 || !strings.HasPrefix(lines[0], "photos-nas-b nas-b 20") || !strings.HasPrefix(lines[len(lines)-2], "photos-nas-b "+a.dir) {
			return fmt.Sprintf("they have told %q, %v", lines, err)
		}
		return ""
	})
}

// Against the real server, which has to be installed.
func TestAReplicaOfPostgreSQLHasWhatWasCommitted(t *testing.T) {
	longFormAlone(t)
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
	at := func(dir string) *server {
		letIn(t, dir)
		return &server{t: t, bin: bin, dir: dir}
	}
	live := at(a.share("postgres"))
	mustRun(t, "chown", "postgres:", live.dir)
	live.as("initdb", "--pgdata="+live.dir, "--auth=trust")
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

// letIn lets everybody reach a place below the temporary directory.
func letIn(t *testing.T, path string) {
	t.Helper()
	for above := filepath.Dir(path); above != filepath.Clean(os.TempDir()); above = filepath.Dir(above) {
		mustRun(t, "chmod", "a+x", above)
	}
}

// server is a PostgreSQL server on a socket of its own.
type server struct {
	t                *testing.T
	bin, dir, socket string
}

// as runs a program of the server as the user that it needs.
func (s *server) as(name string, args ...string) string {
	s.t.Helper()
	out, err := exec.Command("runuser", append([]string{"-u", "postgres", "--", filepath.Join(s.bin, name)}, args...)...).Output()
	if err != nil {
		s.t.Fatalf("%s %v: %v", name, args, err)
	}
	return strings.TrimSpace(string(out))
}

func (s *server) start() {
	s.t.Helper()
	s.socket = s.t.TempDir()
	mustRun(s.t, "chown", "postgres:", s.socket)
	letIn(s.t, s.socket)
	s.as("pg_ctl", "--pgdata="+s.dir, "--wait", "--log="+filepath.Join(s.socket, "log"), fmt.Sprintf("--options=-c listen_addresses= -c unix_socket_directories=%s", s.socket), "start")
	s.t.Cleanup(func() {
		_ = exec.Command("runuser", "-u", "postgres", "--", filepath.Join(s.bin, "pg_ctl"), "--pgdata="+s.dir, "--mode=immediate", "stop").Run()
	})
}

func (s *server) query(sql string) string {
	s.t.Helper()
	return s.as("psql", "--host="+s.socket, "--dbname=postgres", "--quiet", "--no-align", "--tuples-only", "--command="+sql)
}
