//go:build root

package replicate

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/test/support/lab"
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
	a.Refuses(problem.ExitTransfer, "before-snapshot failed: exit status 1. No snapshot was taken.", "task", "run",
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

//test:full
func TestHooks_FailedAfterSnapshotKeepsExitCodes(t *testing.T) {
	a := lab.New(t, "nas-a").Nodes[0]
	if err := os.WriteFile(a.Daemon().ConfigFile(), []byte("[hooks]\ntimeout = '2s'\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	a.Start()
	a.Share("app")
	a.Hook("after-snapshot", "#!/bin/sh\nexec sleep 50\n")
	a.Must("vault", "add", "usb", filepath.Join(t.TempDir(), "vault"), "--key-file", filepath.Join(a.Dir, "key"))
	a.Must("protect", "--to", "usb", "--every", "1h", "--yes")
	const report = "after-snapshot failed: timed out after 2s"
	for _, command := range [][]string{{"sync"}, {"sync", "--json"}, {"status"}, {"status", "--json"}, {"status", "--check"}} {
		if out := a.Must(command...); !strings.Contains(out, report) {
			t.Errorf("%v does not report the hook:\n%s", command, out)
		}
	}

	a.Hook("after-snapshot", "#!/bin/sh\n")
	hint := regexp.MustCompile(`once the hook works: sudo btrmesh (.*)`).FindStringSubmatch(a.Must("status", "app"))
	if hint == nil {
		t.Fatalf("the status of the share has no hint:\n%s", a.Must("status", "app"))
	}
	if out := a.Must(strings.Fields(hint[1])...) + a.Must("status", "--verbose"); strings.Contains(out, "after-snapshot") {
		t.Errorf("the report outlasts a success:\n%s", out)
	}
}

//test:full
func TestHooks_SyncDuringADumpGetsAnotherDump(t *testing.T) {
	a, b, share := lab.TwoPaired(t)
	lab.MustRun(t, "btrfs", "subvolume", "create", filepath.Join(share, "part"))
	database, gate := filepath.Join(a.Dir, "database"), filepath.Join(a.Dir, "gate")
	lab.MustRun(t, "sh", "-c", "echo old >"+database)
	a.Hook("before-check", "#!/bin/sh\ncat "+database+" | tee $BTRMESH_PATH/dump >>"+gate+".log\nuntil [ -e "+gate+" ]; do sleep 0.05; done\n")
	a.Must("protect", "--every", "1h")
	a.Eventually(lab.Patience, "the first dump", func() bool {
		logged, _ := os.ReadFile(gate + ".log")
		return len(logged) > 0
	})

	lab.MustRun(t, "sh", "-c", "echo new >"+database)
	a.Must("task", "run", "photos-nas-b")
	lab.MustRun(t, "touch", gate)
	a.Eventually(lab.Patience, "the copy of the second dump", func() bool {
		dump, _ := os.ReadFile(filepath.Join(b.Pool.Path(), ".btrmesh/replicas/nas-a/photos/latest/dump"))
		return string(dump) == "new\n"
	})
	a.Must("sync")
	if dumps := lab.ReadText(t, gate+".log"); dumps != "old\nnew\nnew\n" {
		t.Errorf("the hook has dumped %q", dumps)
	}
}

//test:long
func TestHooks_MayOutlastAMinute(t *testing.T) {
	for _, name := range []string{"before-check", "before-snapshot"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := lab.New(t, "nas-a", "nas-b")
			a, b := l.Nodes[0], l.Nodes[1]
			if err := os.WriteFile(a.Daemon().ConfigFile(), []byte("[hooks]\ntimeout = '10min'\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			a.Start()
			b.Start()
			lab.Pair(a, b)
			share := a.Share("app")
			a.Must("vault", "add", "usb", filepath.Join(t.TempDir(), "vault"), "--key-file", filepath.Join(a.Dir, "key"))
			a.Must("protect", "--to", "nas-b", "--to", "usb", "--every", "1h", "--yes")
			a.Must("sync")
			a.Hook(name, "#!/bin/sh\nsleep 85\necho dumped >>$BTRMESH_PATH/dump\n")
			lab.MustRun(t, "touch", filepath.Join(share, "change"))
			a.Must("sync")
			if dump := lab.ReadText(t, filepath.Join(b.Newest("nas-a", "app"), "dump")); dump != "dumped\n" {
				t.Errorf("the copy has the dump %q", dump)
			}
		})
	}
}
