//go:build root

package upgrade

import (
	"path/filepath"
	"regexp"
	"syscall"
	"testing"

	"btrmesh/test/internal/distro"
	"btrmesh/test/internal/lab"
)

// undoRockstorNames runs the manual's script for going back to an earlier release.
func undoRockstorNames(a *lab.Appliance) {
	a.T.Helper()
	page := lab.ReadText(a.T, "../../docs/reference/compatibility.md")
	script := regexp.MustCompile(`(?s)sudo bash <<'END'\n(.*?)END\n`).FindStringSubmatch(page)
	if script == nil {
		a.T.Fatal("the manual has no such script")
	}
	lab.MustRun(a.T, "chroot", a.System.Path("/"), "bash", "-c", script[1])
}

//test:full
func TestUpgrade_RepairsNamesOnRockstor(t *testing.T) {
	t.Parallel()
	release := lab.Release{Commit: "09c29e16"}
	l := lab.New(t, "nas-a", "nas-b")
	source, target := l.Nodes[0], l.Nodes[1]
	for _, a := range l.Nodes {
		a.Install(distro.Rockstor)
		programs := filepath.Dir(release.Binary(t))
		a.System.Bind(programs, programs)
		a.StartRelease(release)
	}
	lab.Pair(source, target)
	const task, name = "family", "Family Photos"
	share := source.Share(name)
	source.Stamp("first", name)
	source.Must("task", "add", name, "--name", task, "--to", "nas-b", "--pool", "tank", "--every", "1h", "--keep-target", "5")
	source.Must("task", "run", task, "--wait")
	released := target.Newest("nas-a", name)
	if target.System.Restart() == nil {
		t.Fatal("Rockstor starts in spite of the replica")
	}

	for _, a := range l.Nodes {
		a.Upgrade()
	}
	target.Eventually(lab.Patience, "Rockstor starts", func() bool { return target.System.Restart() == nil })
	l.WaitUntilOnline()
	lab.WantIncrement(t, source, target, task, share)
	if got := lab.ReadText(t, released+"/version"); got != name+" first" {
		t.Errorf("%s has the version %q", released, got)
	}

	for _, a := range l.Nodes {
		a.Kill(syscall.SIGTERM)
		undoRockstorNames(a)
		a.StartRelease(release)
	}
	l.WaitUntilOnline()
	lab.WantIncrement(t, source, target, task, share)
}
