//go:build root

package test

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

// reader follows the manual on three appliances. Each test starts after the quick start, with a
// subvolume nested in photos.
type reader struct {
	*lab
	a, b, c *appliance
	parts   []string // the subvolumes inside photos, outermost first
	key     string   // the recovery key that was printed last
	invite  string   // the code that was printed last
}

// newReader runs the quick start. deeper names further subvolumes inside photos/raw.
func newReader(t *testing.T, deeper ...string) *reader {
	t.Helper()
	l := newLab(t, "nas-a", "nas-b", "nas-c")
	r := &reader{lab: l, a: l.nodes[0], b: l.nodes[1], c: l.nodes[2], parts: append([]string{"raw"}, deeper...)}
	for _, a := range l.nodes {
		a.start()
	}
	r.a.share("photos")
	for _, part := range r.parts {
		mustRun(t, "btrfs", "subvolume", "create", filepath.Join(r.a.pool.Path(), "photos", part))
	}
	r.write(r.a, "first")
	r.follow("../README.md", "Quick start")
	return r
}

// reconcile lets every enabled policy check its shares, as it would while a person reads the next command.
// Enabling such a policy changes nothing else.
func (r *reader) reconcile() {
	r.t.Helper()
	for _, a := range r.nodes {
		if a.cmd == nil {
			continue
		}
		for _, p := range items[control.Policy](a, "policy", "list") {
			if p.Enabled {
				a.must("policy", "enable", p.Name)
			}
		}
	}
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
		line := strings.NewReplacer("/tank", a.pool.Path(), "192.168.1.10", r.a.addr, "192.168.1.11", r.b.addr, "CODE", r.invite,
			"gateway.example.org", r.c.addr, "/mnt/usb", r.usb()).
			Replace(command[2])
		cmd := exec.Command("bash", "-c", prelude+line, program)
		cmd.Env = append(os.Environ(), "BTRMESH_SOCKET="+a.socket())
		cmd.Dir = a.dir
		cmd.Stdin = strings.NewReader(r.key + "\n")
		out, err := cmd.CombinedOutput()
		if err != nil {
			r.t.Fatalf("%s, %s: %s: %v\n%s", page, heading, command[0], err, out)
		}
		r.invite = cmp.Or(string(regexp.MustCompile(`b[mgv]1-[\w-]+`).Find(out)), r.invite)
		if key := recoveryKey.Find(out); key != nil { // the owner types it back
			r.key = string(key)
			r.confirmVault(a, strings.Fields(line)[4])
		}
		r.reconcile()
	}
}

// write gives the photo in the share and those in its nested subvolumes a new content.
func (r *reader) write(a *appliance, content string) {
	r.t.Helper()
	for _, dir := range append([]string{"."}, r.parts...) {
		if err := os.WriteFile(filepath.Join(a.pool.Path(), "photos", dir, "beach.jpg"), []byte(content), 0o600); err != nil {
			r.t.Fatal(err)
		}
	}
}

func (r *reader) wantPhoto(a *appliance, dir, want string) {
	r.t.Helper()
	if got := readText(r.t, filepath.Join(a.pool.Path(), dir, "beach.jpg")); got != want {
		r.t.Errorf("%s: the photo in %s contains %q, want %q", a.name, dir, got, want)
	}
}

func (r *reader) wantTree(a *appliance, share, want string) {
	r.t.Helper()
	r.wantPhoto(a, share, want)
	for _, part := range r.parts {
		r.wantPhoto(a, share+"/"+part, want)
	}
}

// deleteTree deletes a writable copy of photos that is no longer needed.
func (r *reader) deleteTree(a *appliance, share string) {
	r.t.Helper()
	root := filepath.Join(a.pool.Path(), share)
	for _, part := range slices.Backward(r.parts) {
		mustRun(r.t, "btrfs", "subvolume", "delete", filepath.Join(root, part))
	}
	mustRun(r.t, "btrfs", "subvolume", "delete", root)
	r.reconcile()
}

// wantHealthy checks that new work on source reaches the replicas of nas-b, that it has no others, and that neither side warns.
func (r *reader) wantHealthy(source *appliance, content string) {
	r.t.Helper()
	r.write(source, content)
	source.must("task", "run", "photos-nas-b", "--wait")
	r.b.must("replica", "restore", "photos@"+source.name, "--as", "check")
	r.wantTree(r.b, "check", content)
	r.deleteTree(r.b, "check")
	if replicas := items[control.Replica](r.b, "replica", "list"); len(replicas) != 1+len(r.parts) {
		r.t.Errorf("nas-b has the replicas %+v", replicas)
	}
	wantShares("safe"+strings.Repeat(" safe", len(r.parts)), source, r.b)
}

func TestManual_Settings(t *testing.T) {
	t.Parallel()
	r := newReader(t)
	r.follow("networks.md", "Pair an appliance")
	r.follow("networks.md", "Grants")
	r.follow("policies.md", "Add a policy")
	r.follow("policies.md", "Trusted holders")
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
	r.wantHealthy(r.a, "second")
	r.follow("tasks.md", "Rename, stop or archive a task")
	if left := items[control.Replica](r.b, "replica", "list"); len(left) != 1 || left[0].Share != "photos/raw" {
		t.Errorf("replicas are left: %+v", left)
	}
}

func TestManual_Restoring(t *testing.T) {
	t.Parallel()
	r := newReader(t)
	r.write(r.a, "overwritten")
	r.follow("files.md", "Restore a file")
	r.wantPhoto(r.a, ".", "first")
	r.wantPhoto(r.a, "photos", "first")
	r.write(r.a, "first") // the restore took snapshots, which have the overwritten photos of the nested subvolumes
	r.follow("tasks.md", "Copy now")
	r.follow("policies.md", "Protect shares")
	r.follow("files.md", "Restore a folder")
	r.follow("files.md", "Find a file")
	r.follow("files.md", "When the source is down")
	r.wantPhoto(r.b, ".", "first")
	r.write(r.a, "overwritten")
	r.follow("restoring.md", "Restore a share")
	r.wantTree(r.a, "photos", "first")
	r.wantTree(r.a, "photos-old", "overwritten")
	r.wantTree(r.b, "photos-restored", "first")
	r.deleteTree(r.a, "photos-old")
	r.wantHealthy(r.a, "second")
	r.follow("restoring.md", "Restore from the backup disk alone")
	r.wantTree(r.b, "rescued", "second")
	r.wantPhoto(r.b, "by-hand", "second")
	r.follow("restoring.md", "Verify a replica")
	r.follow("restoring.md", "Repair a replica")

	r.a.kill(syscall.SIGTERM)
	r.a.pool = btrfstest.NewPool(t, btrfstest.PoolOptions{Size: poolSize})
	r.a.start()
	r.follow("restoring.md", "Replace a failed source disk")
	r.wantTree(r.a, "photos", "second")
	r.wantHealthy(r.a, "third")

	r.a.kill(syscall.SIGKILL)
	r.follow("restoring.md", "Replace a lost appliance")
	r.wantTree(r.c, "photos", "third")
	r.wantHealthy(r.c, "fourth")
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
			r := newReader(t, "raw/2026")
			failOver(r)
			r.wantTree(r.b, "photos", "first")
			r.write(r.b, "second")
			r.follow("failover.md", "Fail back")
			r.wantTree(r.a, "photos", "second")
			r.follow("failover.md", "Clean up")
			r.wantGone(r.b, "photos")
			r.wantHealthy(r.a, "third")

			r.follow("failover.md", "Planned move") // also works after the clean-up
			r.wantTree(r.b, "photos", "third")
			r.follow("failover.md", "Fail back")
			r.wantHealthy(r.a, "fourth")
		})
	}
}

// The commands for single replicas swap subvolumes. After the first round, the parts of the share are themselves
// made from snapshots.
func TestPromote_NoticeDeletesOldShare(t *testing.T) {
	t.Parallel()
	r := newReader(t, "raw/2026")
	r.a.must("pool", "allow", "tank", "nas-b")
	for range 2 {
		r.a.must("task", "handover", "photos-nas-b")
		r.b.must("replica", "promote", "photos@nas-a", "--reverse-every", "5m", "--yes")
		r.b.must("task", "handover", "photos-nas-a")
		mustRun(t, "mv", filepath.Join(r.a.pool.Path(), "photos"), filepath.Join(r.a.pool.Path(), "photos.old"))
		r.a.must("replica", "promote", "photos@nas-b", "--reverse-every", "5m", "--yes")
		r.a.must("task", "run", "photos-nas-b", "--wait")
		r.reconcile()
		mustRun(t, "bash", "-c", `sudo() { "$@"; }; `+r.deleteHint(r.a))
		r.wantGone(r.a, "photos.old")
		r.wantTree(r.a, "photos", "first")
		r.follow("failover.md", "Clean up")
	}
}

func TestManual_Rollback(t *testing.T) {
	t.Parallel()
	r := newReader(t)
	r.write(r.a, "mistake")
	r.follow("rollback.md", "Roll back a share")
	r.wantTree(r.a, "photos", "first")
	r.follow("rollback.md", "Undo a rollback")
	r.wantTree(r.a, "photos", "mistake")

	share := filepath.Join(r.a.pool.Path(), "photos")
	fillDocuments(t, share, "")
	r.a.must("sync")
	fillDocuments(t, share, ".locked")
	r.write(r.a, "encrypted")
	r.a.must("sync")
	r.a.awaitWarning("guard.mass_change")
	r.follow("rollback.md", "After ransomware")
	r.wantTree(r.a, "photos", "mistake")
	r.wantHealthy(r.a, "second")
}

// deleteHint returns the command with which status offers to delete photos.old.
func (r *reader) deleteHint(a *appliance) string {
	r.t.Helper()
	status := a.must("status")
	found := regexp.MustCompile(`when you no longer need it: (.*photos\.old)\n`).FindStringSubmatch(status)
	if found == nil {
		r.t.Fatalf("status does not say how to delete photos.old:\n%s", status)
	}
	return found[1]
}

func (r *reader) wantGone(a *appliance, share string) {
	r.t.Helper()
	if _, err := os.Stat(filepath.Join(a.pool.Path(), share)); !os.IsNotExist(err) {
		r.t.Errorf("%s still has %s: %v", a.name, share, err)
	}
}
