//go:build root

package test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"btrmesh/mesh/control"
)

// settledFree returns the free space once btrfs has finished deleting.
func (a *appliance) settledFree() int64 {
	a.t.Helper()
	for range 2 { // the first commits the deletions, and the second wakes the cleaner
		mustRun(a.t, "btrfs", "-q", "filesystem", "sync", a.pool.Path())
	}
	if err := a.pool.AwaitFreed(a.t.Context()); err != nil {
		a.t.Fatal(err)
	}
	space, err := a.pool.Space()
	if err != nil {
		a.t.Fatal(err)
	}
	return int64(space.Free)
}

// wantFreed runs the commands of an option and compares its estimate with the space that becomes free.
func (a *appliance) wantFreed(option control.SpaceOption, action string, margin int64) {
	a.t.Helper()
	before := a.settledFree()
	for command := range strings.SplitSeq(option.Command, " && ") {
		a.must(append(strings.Fields(strings.TrimPrefix(command, "sudo btrmesh ")), "--yes")...)
	}
	freed := a.settledFree() - before
	a.t.Logf("%s: estimated %d, freed %d, margin %d", option.Command, option.FreesBytes, freed, margin)
	if option.Action != action || freed < 8<<20 || max(freed-option.FreesBytes, option.FreesBytes-freed) > margin {
		a.t.Errorf("%+v freed %d bytes, want %s within %d", option, freed, action, margin)
	}
}

func TestSpace_EstimatesMatchTheSpaceThatIsFreed(t *testing.T) {
	t.Parallel()
	l := newMesh(t, 2)
	a, b := l.nodes[0], l.nodes[1]
	a.makeShares(tree...)
	photos := filepath.Join(a.pool.Path(), "photos")
	fill(t, photos, "constant", 24<<20)
	a.must("policy", "add", "everything", "--all", "--copies", "1", "--every", "5m")
	for i := range 5 {
		fill(t, photos, "video", (12+4*i)<<20)
		a.must("sync")
		switch i {
		case 0: // a restored share keeps this snapshot's data
			b.must("replica", "restore", "photos@nas-a", "--as", "restored")
		case 1:
			b.must("snapshot", "pin", "photos@nas-a", "latest")
		}
	}
	t.Logf("\n%s", a.must("space"))
	for _, step := range []struct {
		on     *appliance
		pool   int
		action string
	}{{a, 0, "delete_old"}, {b, 1, "delete_old"}, {b, 1, "delete_pinned"}} {
		step.on.settledFree()
		pool := items[control.PoolSpace](a, "space", "photos")[step.pool]
		step.on.wantFreed(pool.Uses[0].Options[0], step.action, pool.MarginBytes)
	}
	pool := items[control.PoolSpace](a, "space", "photos")[1]
	a.must("task", "disable", "photos-nas-b")
	b.wantFreed(pool.Uses[0].Options[0], "delete_replica", pool.MarginBytes)
}

func TestSpace_HintForAFullTargetMakesTheRunFit(t *testing.T) {
	t.Parallel()
	l := newLabOf(t, 512<<20, "nas-a", "nas-b")
	a, b := l.nodes[0], l.nodes[1]
	a.start()
	b.start()
	pair(a, b)
	photos := a.share("photos")
	a.must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "1h", "--keep-source", "1")
	var refusal string
	for i, code := 0, 0; code == 0 && i < 20; i++ {
		fill(t, photos, "video", 48<<20)
		_, refusal, code = a.run("task", "run", "photos-nas-b", "--wait")
		a.settledFree()
	}
	t.Log(refusal)
	_, hint, found := strings.Cut(refusal, "on nas-b: sudo btrmesh ")
	if !found || !strings.Contains(refusal, "--keep-target") {
		t.Fatalf("the run ended with:\n%s", refusal)
	}
	hint, _, _ = strings.Cut(hint, "\n")
	if out, _, code := b.run("status", "--check"); code != control.ExitDegraded || !strings.Contains(out, hint) {
		t.Errorf("status --check on the target exits with %d:\n%s", code, out)
	}
	b.must(append(strings.Fields(hint), "--yes")...)
	b.settledFree()
	a.must("task", "run", "photos-nas-b", "--wait")
	mustRun(t, "cmp", filepath.Join(photos, "video"), filepath.Join(b.newest("nas-a", "photos"), "video"))
}

func TestPurge_RemovesEverythingButTheShares(t *testing.T) {
	t.Parallel()
	l := newMesh(t, 2)
	a, b := l.nodes[0], l.nodes[1]
	a.makeShares(tree...)
	a.must("policy", "add", "everything", "--all", "--copies", "1", "--every", "5m")
	for i := range 6 {
		a.stamp(fmt.Sprint(i), tree...)
		a.must("sync")
	}
	b.must("replica", "restore", "photos@nas-a", "--as", "restored")
	b.must("snapshot", "pin", "photos@nas-a", "latest", "--note", "taxes")
	if out := b.must("purge", "--dry-run"); !strings.Contains(out, "is pinned: taxes") || strings.Contains(out, "unknown") {
		t.Errorf("the dry run printed:\n%s", out)
	}
	b.refuses(control.ExitUsage, "--yes", "purge")

	mounted := t.TempDir()
	b.kill(syscall.SIGTERM)
	mustRun(t, "mount", "--bind", b.newest("nas-a", "photos"), mounted)
	t.Cleanup(func() { _ = syscall.Unmount(mounted, 0) }) // only after a failure is it still mounted
	b.start()
	if _, diagnosis, code := b.run("purge", "--yes"); code == 0 || !strings.Contains(diagnosis, "sudo umount "+mounted) {
		t.Errorf("purge with a mounted snapshot exits with %d:\n%s", code, diagnosis)
	}
	b.kill(syscall.SIGTERM)
	mustRun(t, "umount", mounted)
	b.start()

	// Kill the daemon when it has deleted the first snapshot.
	first, err := filepath.EvalSymlinks(b.newest("nas-a", "photos"))
	if err != nil {
		t.Fatal(err)
	}
	client := exec.CommandContext(t.Context(), b.binary, "--socket", b.socket(), "purge", "--yes")
	if err := client.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- client.Wait() }()
	for err == nil && len(ended) == 0 {
		_, err = os.Stat(first)
	}
	b.kill(syscall.SIGKILL)
	t.Logf("the killed purge ended with: %v", <-ended)
	b.start()

	for _, n := range []*appliance{b, a} {
		t.Logf("\n%s", n.must("purge", "--yes"))
		n.must("space")
		n.kill(syscall.SIGTERM)
		n.start()
		n.run("status")
		if _, err := os.Lstat(filepath.Join(n.pool.Path(), ".btrmesh")); !os.IsNotExist(err) {
			t.Errorf(".btrmesh is still there: %v", err)
		}
		if out := n.must("purge", "--yes"); !strings.Contains(out, "nothing to remove") {
			t.Errorf("a second purge printed:\n%s", out)
		}
	}
	b.wantSameTree("restored", a)

	b.must("pool", "allow", "tank", "nas-a")
	a.must("policy", "add", "again", "--all", "--to", "nas-b", "--every", "5m")
	a.must("sync")
	b.must("replica", "restore", "photos@nas-a", "--as", "again")
	b.wantSameTree("again", a)
}
