//go:build root

package test

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

// reader follows the manual on three appliances. Each test starts after the quick start.
type reader struct {
	*lab
	a, b, c *appliance
	invite  string // the code that was printed last
}

func newReader(t *testing.T) *reader {
	t.Helper()
	l := newLab(t, "nas-a", "nas-b", "nas-c")
	r := &reader{lab: l, a: l.nodes[0], b: l.nodes[1], c: l.nodes[2]}
	for _, a := range l.nodes {
		a.start()
	}
	r.a.share("photos")
	r.write(r.a, "first")
	r.follow("../README.md", "Quick start")
	return r
}

// withoutPolicy keeps the shares that a test restores or moves aside from getting tasks of their own.
func (r *reader) withoutPolicy() *reader {
	r.a.must("policy", "remove", "everything", "--keep-tasks")
	return r
}

// follow runs the console commands of a section. It substitutes only what a user
// would: addresses, the pool's path, the invite code, and the answer to a prompt.
func (r *reader) follow(page, heading string) {
	r.t.Helper()
	_, section, _ := strings.Cut(readText(r.t, filepath.Join("../docs", page)), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	commands := regexp.MustCompile(`(?m)^nas-([abc])\$ (.*)`).FindAllStringSubmatch(section, -1)
	if len(commands) == 0 {
		r.t.Fatalf("%s has no commands under %q", page, heading)
	}
	const prelude = `sudo() { "$@"; }; btrmesh() { timeout 180 "$0" --yes "$@"; }; `
	for _, command := range commands {
		a := r.nodes[command[1][0]-'a']
		line := strings.NewReplacer("/tank", a.pool.Path(), "192.168.1.10", r.a.addr, "192.168.1.11", r.b.addr, "CODE", r.invite).
			Replace(command[2])
		cmd := exec.Command("bash", "-c", prelude+line, program)
		cmd.Env = append(os.Environ(), "BTRMESH_SOCKET="+a.socket())
		cmd.Dir = a.dir
		out, err := cmd.CombinedOutput()
		if err != nil {
			r.t.Fatalf("%s, %s: %s: %v\n%s", page, heading, command[0], err, out)
		}
		r.invite = cmp.Or(string(regexp.MustCompile(`bm1-[\w-]+`).Find(out)), r.invite)
	}
}

func (r *reader) write(a *appliance, content string) {
	r.t.Helper()
	if err := os.WriteFile(filepath.Join(a.pool.Path(), "photos/beach.jpg"), []byte(content), 0o600); err != nil {
		r.t.Fatal(err)
	}
}

func (r *reader) wantPhoto(a *appliance, dir, want string) {
	r.t.Helper()
	if got := readText(r.t, filepath.Join(a.pool.Path(), dir, "beach.jpg")); got != want {
		r.t.Errorf("%s: the photo in %s contains %q, want %q", a.name, dir, got, want)
	}
}

func TestManual_Settings(t *testing.T) {
	t.Parallel()
	r := newReader(t)
	r.follow("networks.md", "Pair an appliance")
	r.follow("networks.md", "Grants")
	r.follow("policies.md", "Add a policy")
	r.follow("policies.md", "Retire a target")
	r.follow("policies.md", "Keep the configuration in a file")
	r.follow("policies.md", "Change or remove a policy")
	r.follow("snapshots.md", "List snapshots")
	r.follow("snapshots.md", "Retention")
	r.follow("snapshots.md", "Create, pin and delete")
	r.a.must("snapshot", "unpin", "photos", "latest")
	r.follow("snapshots.md", "The mass-change guard")
	r.follow("tasks.md", "Schedules")
	r.follow("tasks.md", "Bandwidth and time windows")
	if got := items[control.Task](r.a, "task", "list")[0]; got.KeepSourcePolicy != "last=2,daily=7" || got.OutsideBytesPerSecond != 2<<20 {
		t.Errorf("the task is %+v", got)
	}
	r.follow("tasks.md", "Rename, stop or archive a task")
	if left := items[control.Replica](r.b, "replica", "list"); len(left) != 0 {
		t.Errorf("replicas are left: %+v", left)
	}
}

func TestManual_Restoring(t *testing.T) {
	t.Parallel()
	r := newReader(t).withoutPolicy()
	r.write(r.a, "overwritten")
	r.follow("files.md", "Restore a file")
	r.wantPhoto(r.a, ".", "first")
	r.wantPhoto(r.a, "photos", "first")
	r.follow("files.md", "Find a file")
	r.follow("files.md", "When the source is down")
	r.wantPhoto(r.b, ".", "first")
	r.write(r.a, "overwritten")
	r.follow("restoring.md", "Restore a share")
	r.wantPhoto(r.a, "photos", "first")
	r.wantPhoto(r.b, "photos-restored", "first")
	r.follow("restoring.md", "Restore from the backup disk alone")
	r.wantPhoto(r.b, "rescued", "first")
	r.wantPhoto(r.b, "by-hand", "first")
	r.follow("restoring.md", "Verify a replica")
	r.follow("restoring.md", "Repair a replica")

	r.a.kill(syscall.SIGTERM)
	r.a.pool = btrfstest.NewPool(t, btrfstest.PoolOptions{Size: poolSize})
	r.a.start()
	r.follow("restoring.md", "Replace a failed source disk")
	r.wantPhoto(r.a, "photos", "first")
	wantShares("safe", r.a, r.b)

	r.a.kill(syscall.SIGKILL)
	r.follow("restoring.md", "Replace a lost appliance")
	r.wantPhoto(r.c, "photos", "first")
	wantShares("safe", r.b, r.c)
}

func TestManual_Failover(t *testing.T) {
	t.Parallel()
	for name, failOver := range map[string]func(*reader){
		"planned": func(r *reader) { r.follow("failover.md", "Planned move") },
		"unplanned": func(r *reader) {
			r.a.kill(syscall.SIGTERM)
			r.follow("failover.md", "When the source fails")
			r.a.start()
			r.follow("failover.md", "When the source returns")
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newReader(t).withoutPolicy()
			failOver(r)
			r.wantPhoto(r.b, "photos", "first")
			r.write(r.b, "second")
			r.follow("failover.md", "Fail back")
			r.wantPhoto(r.a, "photos", "second")
			wantShares("safe", r.a, r.b)
		})
	}
}
