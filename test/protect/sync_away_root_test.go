//go:build root

package protect

import (
	"strings"
	"syscall"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/test/support/lab"
)

func wantIncomplete(a *lab.Appliance, reason string, command ...string) {
	a.T.Helper()
	_, stderr, exit := a.Run(command...)
	if exit != problem.Errorf(problem.CodeSyncIncomplete, "").Exit || !strings.Contains(stderr, reason) {
		a.T.Errorf("%s exits with %d, want a failure with %q: %s", command, exit, reason, stderr)
	}
}

//test:full
func TestSync_KnowsWhatASleepingPlaceHasAfterARestart(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b", "nas-c")
	source, a, sleeper := l.Nodes[0], l.Nodes[1], l.Nodes[2]
	for _, node := range l.Nodes {
		node.Start()
	}
	lab.Pair(source, a)
	lab.Pair(a, sleeper)
	l.WaitUntilOnline()
	source.MakeShares("music")
	source.Must("task", "add", "music", "--to", a.Name, "--every", "1d")
	source.Must("sync")
	a.MakeShares("docs", "photos")
	a.InPool("echo first >docs/note; mkdir photos/films; echo first >photos/films/old")
	for _, share := range []string{"docs", "photos", "music@nas-a"} {
		a.Must("task", "add", share, "--to", sleeper.Name, "--pool", "tank", "--every", "1d", "--away", "7d")
	}
	a.Must("vault", "add", "box", lab.MountExt4(t, "200M")+"/vault", "--key-file", a.Dir+"/key")
	a.Must("task", "add", "photos", "--to", "box", "--every", "1d", "--ignore", "/films")
	a.Must("sync")

	sleeper.Kill(syscall.SIGTERM)
	a.Kill(syscall.SIGTERM)
	a.Start()
	a.InPool("cat docs/note photos/films/old >photos/kept")
	a.Must("sync")

	a.InPool("echo second >photos/films/new")
	wantIncomplete(a, "leave files out", "sync")
	a.Must("sync", "--to", "box")
	a.Must("sync", "docs")
	a.InPool("echo second >docs/note")
	wantIncomplete(a, "nas-c is off", "sync", "docs")

	source.Eventually(lab.Patience, "the relay is back", func() bool { return source.Pings(a) == nil })
	source.InPool("echo second >music/song")
	source.Must("sync")
	wantIncomplete(a, "music", "sync")
}
