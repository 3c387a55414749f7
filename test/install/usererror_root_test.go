//go:build root

package install

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

//test:full
func TestCLI_ReportsUserErrors(t *testing.T) {
	l := lab.New(t, "nas-a", "nas-b", "nas-c")
	a, b, c := l.Nodes[0], l.Nodes[1], l.Nodes[2]
	for _, n := range l.Nodes {
		n.Start()
	}
	a.Share("photos")
	if err := os.Mkdir(filepath.Join(a.Pool.Path(), "music"), 0o755); err != nil {
		t.Fatal(err)
	}

	first, second := inviteOf(t, a), inviteOf(t, a)
	c.Refuses(4, "10.77.0.2 has no open invite", "pair", "join", first, "--at", b.Addr)
	inviteOf(t, b)
	c.Refuses(4, "is not the appliance that made this invite", "pair", "join", first, "--at", b.Addr)
	c.Refuses(2, "invite", "pair", "join", first[:len(first)-1]+flip(first[len(first)-1]), "--at", a.Addr)
	b.Must("pair", "join", first, "--at", a.Addr)
	c.Refuses(4, "this invite was used by", "pair", "join", first, "--at", a.Addr)
	c.Refuses(7, "did not answer at 10.77.0.99:7945", "pair", "join", second, "--at", "10.77.0.99")

	add := func(args ...string) []string { return append([]string{"task", "add"}, args...) }
	a.Refuses(4, "nas-b does not let nas-a write into pool tank",
		add("photos", "--to", "nas-b", "--pool", "tank", "--every", "300")...)
	b.Must("pool", "allow", "tank", "nas-a")
	a.Refuses(5, `nas-b has no pool "tonk"`, add("photos", "--to", "nas-b", "--pool", "tonk", "--every", "300")...)
	a.Refuses(6, "music is a directory, not a btrfs subvolume",
		add("music", "--to", "nas-b", "--pool", "tank", "--every", "300")...)
	a.Refuses(5, `no share "photo" on nas-a. Did you mean photos?`,
		add("photo", "--to", "nas-b", "--pool", "tank", "--every", "300")...)
	a.Refuses(2, "the interval is 30 s; the minimum is 60 s",
		add("photos", "--to", "nas-b", "--pool", "tank", "--every", "30")...)
	a.Refuses(5, "nas-d is not a known appliance", add("photos", "--to", "nas-d", "--pool", "tank", "--every", "300")...)
	a.Refuses(2, "photos is already in pool tank; choose a different target pool",
		add("photos", "--to", "nas-a", "--pool", "tank", "--every", "300")...)
	a.Refuses(2, "", add("photos", "--to", "nas-b", "--pool", "tank", "--every", "often")...)
	if tasks := lab.Items[control.Task](a, "task", "list"); len(tasks) != 0 {
		t.Errorf("a refused command left a task: %+v", tasks)
	}

	b.Kill(syscall.SIGTERM)
	a.Refuses(7, "nas-b did not answer", add("photos", "--to", "nas-b", "--pool", "tank", "--every", "300")...)
	b.Start()
	a.Eventually(lab.Patience, "nas-b answers", func() bool { // an earlier dial may still be about to fail
		_, _, code := a.Run("ping", "nas-b")
		return code == 0
	})
	a.Must(add("photos", "--to", "nas-b", "--pool", "tank", "--every", "300")...)
	a.Refuses(6, "photos already replicates to nas-b:tank",
		add("photos", "--to", "nas-b", "--pool", "tank", "--every", "300")...)
	a.Refuses(2, "tasks cannot be deleted", "task", "delete", "photos-nas-b")
	a.Must("task", "run", "photos-nas-b", "--wait")
	a.Must("service", "off")
	a.Refuses(6, "the replication service is off on nas-a", "task", "run", "photos-nas-b")
	a.Must("service", "on")
	b.Must("service", "off")
	a.Refuses(8, "the replication service is off on nas-b", "task", "run", "photos-nas-b", "--wait")
	b.Must("service", "on")
	a.Must("task", "run", "photos-nas-b", "--wait")
	a.Must("task", "disable", "photos-nas-b")
	a.Refuses(6, "photos-nas-b is disabled", "task", "run", "photos-nas-b")

	daemonMistakes(t, a, b)
}

// flip returns a character of the invite code alphabet that differs from c.
func flip(c byte) string {
	if c == 'A' {
		return "B"
	}
	return "A"
}

func inviteOf(t *testing.T, a *lab.Appliance) string {
	t.Helper()
	return lab.JSONOf[control.Invite](t, a.Must("pair", "invite", "--no-wait", "--json")).Code
}

// daemonMistakes checks that a daemon refuses to start if its state is locked, or if its key is missing
// or readable by others.
func daemonMistakes(t *testing.T, a, b *lab.Appliance) {
	t.Helper()
	wantStartFailure(t, a, 6, "another btrmesh daemon uses")
	b.Kill(syscall.SIGTERM)
	key := filepath.Join(b.Dir, "state/identity.key")
	if err := os.Rename(key, key+".away"); err != nil {
		t.Fatal(err)
	}
	wantStartFailure(t, b, 6, "holds the state of appliance")
	if err := os.Rename(key+".away", key); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(key, 0o644); err != nil {
		t.Fatal(err)
	}
	wantStartFailure(t, b, 6, "which gives other users access")
	if err := os.Chmod(key, 0o600); err != nil {
		t.Fatal(err)
	}
	b.Start()
	b.Refuses(3, "cannot reach the daemon at /nowhere", "task", "list", "--socket", "/nowhere")
}

func wantStartFailure(t *testing.T, a *lab.Appliance, code int, text string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), lab.Patience)
	defer cancel()
	cmd, err := a.Daemon().Command(ctx)
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.CombinedOutput()
	var exit *exec.ExitError
	if !errors.As(err, &exit) || exit.ExitCode() != code || !strings.Contains(string(out), text) {
		t.Errorf("%s: %v, want exit %d with %q; got\n%s", cmd, err, code, text, out)
	}
}

//test:full
func TestRun_FullTargetRefusesWithoutLeftovers(t *testing.T) {
	l := lab.NewWithPoolSize(t, 512<<20, "nas-b")
	small := l.Nodes[0]
	big := l.Add("nas-a", 1, lab.PoolSize)
	small.Start()
	big.Start()
	lab.Pair(big, small)
	lab.Fill(t, big.Share("photos"), "big", 700<<20)
	big.Must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600")
	big.Eventually(lab.Patience, "the first run has ended", func() bool { return lab.Progress(big, "photos-nas-b") == nil })
	big.Refuses(8, "free, the run needs ~70", "task", "run", "photos-nas-b", "--wait")
	if left := small.Staged(); len(left) != 0 {
		t.Errorf("staging after a refusal: %q", left)
	}
	for _, r := range lab.Items[control.Run](big, "task", "history", "photos-nas-b") {
		if r.Result != control.ResultFailed {
			t.Errorf("run %d is %s", r.Number, r.Result)
		}
	}
	if events, _, _ := small.Run("events", "--type", "run"); !strings.Contains(events, "run.refused") {
		t.Errorf("the target's events lack run.refused:\n%s", events)
	}
}
