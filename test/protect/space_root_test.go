//go:build root

package protect

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

// wantFreed runs the commands of an option and compares its estimate with the space that becomes free.
func wantFreed(a *lab.Appliance, option control.SpaceOption, action string, margin int64) {
	a.T.Helper()
	before := a.SettledFree()
	for command := range strings.SplitSeq(option.Command.String(), " && ") {
		a.Must(append(strings.Fields(strings.TrimPrefix(command, "sudo btrmesh ")), "--yes")...)
	}
	freed := a.SettledFree() - before
	a.T.Logf("%s: estimated %d, freed %d, margin %d", option.Command, option.FreesBytes, freed, margin)
	if option.Action != action || freed < 8<<20 || max(freed-option.FreesBytes, option.FreesBytes-freed) > margin {
		a.T.Errorf("%+v freed %d bytes, want %s within %d", option, freed, action, margin)
	}
}

//test:long
func TestSpace_EstimatesMatchTheSpaceThatIsFreed(t *testing.T) {
	t.Parallel()
	l := lab.NewMesh(t, 2)
	a, b := l.Nodes[0], l.Nodes[1]
	a.MakeShares(lab.Tree...)
	photos := filepath.Join(a.Pool.Path(), "photos")
	lab.Fill(t, photos, "constant", 24<<20)
	a.Must("policy", "add", "everything", "--all", "--copies", "1", "--every", "5m")
	for i := range 5 {
		lab.Fill(t, photos, "video", (12+4*i)<<20)
		a.Must("sync")
		switch i {
		case 0: // a restored share keeps this snapshot's data
			b.Must("restore", "photos@nas-a", "--as", "restored")
		case 1:
			b.Must("snapshot", "pin", "photos@nas-a", "latest")
		}
	}
	t.Logf("\n%s", a.Must("space"))
	for _, step := range []struct {
		on     *lab.Appliance
		pool   int
		action string
	}{{a, 0, "delete_old"}, {b, 1, "delete_old"}, {b, 1, "delete_pinned"}} {
		step.on.SettledFree()
		pool := lab.Items[control.PoolSpace](a, "space", "photos")[step.pool]
		wantFreed(step.on, pool.Uses[0].Options[0], step.action, pool.MarginBytes)
	}
	pool := lab.Items[control.PoolSpace](a, "space", "photos")[1]
	a.Must("task", "disable", "photos-nas-b")
	wantFreed(b, pool.Uses[0].Options[0], "delete_replica", pool.MarginBytes)
}

//test:full
func TestSpace_HintForAFullTargetMakesTheRunFit(t *testing.T) {
	t.Parallel()
	l := lab.NewWithPoolSize(t, 512<<20, "nas-a", "nas-b")
	a, b := l.Nodes[0], l.Nodes[1]
	a.Start()
	b.Start()
	lab.Pair(a, b)
	photos := a.Share("photos")
	a.Must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "1h", "--keep-source", "1", "--when-full", "stop")
	var refusal string
	for i, code := 0, 0; code == 0 && i < 20; i++ {
		lab.Fill(t, photos, "video", 48<<20)
		_, refusal, code = a.Run("task", "run", "photos-nas-b", "--wait")
		a.SettledFree()
		a.Run("status") // fetches the first report about the copy, which otherwise takes half a minute
	}
	t.Log(refusal)
	if !strings.Contains(refusal, "task edit photos-nas-b --when-full thin") || strings.Contains(refusal, "--keep-target") {
		t.Fatalf("the run ended with:\n%s", refusal)
	}
	var hint string
	b.Eventually(lab.Patience, "a deletion that makes room", func() bool {
		out, _, code := b.Run("status", "--check")
		_, hint, _ = strings.Cut(out, "hint: sudo btrmesh snapshot delete ")
		return code == problem.ExitDegraded && hint != ""
	})
	hint, _, _ = strings.Cut("snapshot delete "+hint, "  #")
	b.Must(append(strings.Fields(hint), "--yes")...)
	a.Run("task", "run", "photos-nas-b", "--wait") // it may join a retry that was refused before the deletion
	a.Must("task", "run", "photos-nas-b", "--wait")
	lab.MustRun(t, "cmp", filepath.Join(photos, "video"), filepath.Join(b.Newest("nas-a", "photos"), "video"))
}

//test:full
func TestPurge_RemovesEverythingButTheShares(t *testing.T) {
	t.Parallel()
	l := lab.NewMesh(t, 2)
	a, b := l.Nodes[0], l.Nodes[1]
	a.MakeShares(lab.Tree...)
	a.Must("policy", "add", "everything", "--all", "--copies", "1", "--every", "5m")
	for i := range 6 {
		a.Stamp(fmt.Sprint(i), lab.Tree...)
		a.Must("sync")
	}
	b.Must("restore", "photos@nas-a", "--as", "restored")
	b.Must("snapshot", "pin", "photos@nas-a", "latest", "--note", "taxes")
	if out := b.Must("purge", "--dry-run"); !strings.Contains(out, "is pinned: taxes") || strings.Contains(out, "unknown") {
		t.Errorf("the dry run printed:\n%s", out)
	}
	b.Refuses(problem.ExitUsage, "--yes", "purge")

	mounted := t.TempDir()
	b.Kill(syscall.SIGTERM)
	lab.MustRun(t, "mount", "--bind", b.Newest("nas-a", "photos"), mounted)
	t.Cleanup(func() { _ = syscall.Unmount(mounted, 0) }) // only after a failure is it still mounted
	b.Start()
	if _, diagnosis, code := b.Run("purge", "--yes"); code == 0 || !strings.Contains(diagnosis, "sudo umount "+mounted) {
		t.Errorf("purge with a mounted snapshot exits with %d:\n%s", code, diagnosis)
	}
	b.Kill(syscall.SIGTERM)
	lab.MustRun(t, "umount", mounted)
	b.Start()

	// Kill the daemon when it has deleted the first snapshot.
	first, err := filepath.EvalSymlinks(b.Newest("nas-a", "photos"))
	if err != nil {
		t.Fatal(err)
	}
	client := exec.CommandContext(t.Context(), b.Binary, "--socket", b.Socket(), "purge", "--yes")
	if err := client.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- client.Wait() }()
	for err == nil && len(ended) == 0 {
		_, err = os.Stat(first)
	}
	b.Kill(syscall.SIGKILL)
	t.Logf("the killed purge ended with: %v", <-ended)
	b.Start()

	for _, n := range []*lab.Appliance{b, a} {
		t.Logf("\n%s", n.Must("purge", "--yes"))
		n.Must("space")
		n.Kill(syscall.SIGTERM)
		n.Start()
		n.Run("status")
		if _, err := os.Lstat(filepath.Join(n.Pool.Path(), ".btrmesh")); !os.IsNotExist(err) {
			t.Errorf(".btrmesh is still there: %v", err)
		}
		if out := n.Must("purge", "--yes"); !strings.Contains(out, "nothing to remove") {
			t.Errorf("a second purge printed:\n%s", out)
		}
	}
	b.WantSameTree("restored", a)

	b.Must("pool", "allow", "tank", "nas-a")
	a.Must("policy", "add", "again", "--all", "--to", "nas-b", "--every", "5m")
	a.Must("sync")
	b.Must("restore", "photos@nas-a", "--as", "again")
	b.WantSameTree("again", a)
}
