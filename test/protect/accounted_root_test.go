//go:build root

package protect

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/distro"
	"btrmesh/test/support/lab"
)

// reporter adds an alert channel to a, and returns a function that sends a report and returns its text.
func reporter(t *testing.T, a *lab.Appliance) func() string {
	t.Helper()
	reports := make(chan string, 1)
	phone := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
		if body, _ := io.ReadAll(request.Body); strings.Contains(string(body), ": report: ") {
			reports <- string(body)
		}
	}))
	err := errors.Join(phone.Listener.Close(), a.Within(func() (err error) {
		phone.Listener, err = new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
		return err
	}))
	if err != nil {
		t.Fatal(err)
	}
	phone.Start()
	t.Cleanup(phone.Close)
	a.Must("alert", "add", "ntfy", phone.URL+"/topic", "--report", "weekly")
	return func() string {
		a.Must("alert", "test", "--report")
		return <-reports
	}
}

func outputOf(a *lab.Appliance, command ...string) string {
	stdout, stderr, _ := a.Run(command...)
	return stdout + stderr
}

// wantNamed checks that protect, status and the report all have a name, or that none has.
func wantNamed(t *testing.T, a *lab.Appliance, report func() string, name string, want bool, protectFlags ...string) {
	t.Helper()
	texts := map[string]string{"protect": outputOf(a, append([]string{"protect"}, protectFlags...)...)}
	texts["status"] = outputOf(a, "status", "--verbose")
	texts["the report"] = report()
	for where, text := range texts {
		if strings.Contains(text, name) != want {
			t.Errorf("%s names %s: %t, want %t\n%s", where, name, !want, want, text)
		}
	}
}

// shellHelpers define "new NAME" for a subvolume with a file, "snap", "freeze" and "drop".
const shellHelpers = `new() { mkdir -p "$(dirname "$1")"; btrfs subvolume create "$1"; echo own > "$1/file"; }
snap() { btrfs subvolume snapshot "$@"; }
freeze() { btrfs property set -ts "$1" ro true; }
drop() { btrfs subvolume delete "$@"; }
`

//test:full
func TestPolicyForAllShares_AccountsForEverySubvolume(t *testing.T) {
	t.Parallel()
	type fate int
	const (
		copied fate = iota
		named
		silent  // it has no files of its own
		skipped // it is excluded
	)
	a, b, _ := lab.TwoPaired(t)
	a.InPool(shellHelpers + "echo one > photos/one; new scratch")
	a.Must("protect", "--exclude", "scratch")
	a.Must("sync")
	report := reporter(t, a)
	for _, c := range []struct {
		kind, name   string
		command      []string
		script, undo string
		want         fate
	}{
		{
			kind: "restored copy", name: "rescue", command: []string{"restore", "photos", "--as", "rescue"},
			undo: "drop rescue", want: named,
		},
		{
			kind: "container layer", name: "layer1", script: "new photos/docker/btrfs/subvolumes/layer1",
			undo: "drop photos/docker/btrfs/subvolumes/layer1", want: named,
		},
		{kind: "swap space", name: "@swap", script: "new @swap", undo: "drop @swap", want: named},
		{kind: "name that is not UTF-8", name: "caf", script: `new "$(printf 'caf\351')"`, undo: "drop caf*", want: named},
		{
			kind: "changed snapshot of another tool", name: "trial", undo: "drop .snapshots/trial", want: named,
			script: "mkdir .snapshots; snap photos .snapshots/trial; sync -f .; echo work > .snapshots/trial/new",
		},
		{kind: "original among snapshots", name: "stray", script: "new .snapshots/stray", undo: "drop .snapshots/stray", want: named},

		{kind: "unchanged snapshot of another tool", name: "hourly1", script: "snap photos .snapshots/hourly1", want: silent},
		{kind: "read-only snapshot", name: "daily1", script: "mkdir btrbk; snap -r photos btrbk/daily1", want: silent},
		{kind: "read-only in an excluded share", name: "y2023", script: "new scratch/y2023; freeze scratch/y2023", want: skipped},
		{kind: "wastebasket", name: ".Trash-1000", script: "mkdir .Trash-1000; echo old > .Trash-1000/file", want: silent},

		{kind: "in a folder", name: "media/films", script: "new media/films", want: copied},
		{kind: "in a share", name: "photos/2026/raw", script: "new photos/2026/raw", want: copied},
		{kind: "hidden", name: ".mail", script: "new .mail", want: copied},
		{kind: "writable snapshot", name: "clone", script: "snap media/films clone", want: copied},
		{kind: "read-only", name: "y2017", script: "new y2017; freeze y2017", want: copied},
		{kind: "read-only and hidden", name: ".y2018", script: "new .y2018; freeze .y2018", want: copied},
		{kind: "read-only in a folder", name: "old/y2019", script: "new old/y2019; freeze old/y2019", want: copied},
		{kind: "read-only in a share", name: "photos/y2020", script: "new photos/y2020; freeze photos/y2020", want: copied},
		{
			kind: "last snapshot of a deleted subvolume", name: "y2021",
			script: "new .snapshots/x; snap -r .snapshots/x y2021; drop .snapshots/x", want: copied,
		},
		{
			kind: "received", name: "y2022", want: copied,
			script: "new .snapshots/y2022; freeze .snapshots/y2022; btrfs send .snapshots/y2022 | btrfs receive .; drop .snapshots/y2022",
		},
		{kind: "file at the top", name: "_top", script: "echo own > file", want: copied},
	} {
		t.Log(c.kind)
		if c.command != nil {
			a.Must(c.command...)
		}
		a.InPool(shellHelpers + c.script + "\nsync -f .")
		switch c.want {
		case copied:
			a.Must("sync")
			b.Must("restore", c.name+"@nas-a", "--as", "check")
			b.WantInPool("check/file", "own")
			b.InPool("btrfs subvolume delete check")
		case skipped:
			wantTaskFor(a, "scratch/"+c.name, false)
		default:
			wantNamed(t, a, report, c.name, c.want == named)
		}
		a.InPool(shellHelpers + c.undo)
	}
}

//test:full
func TestPolicyForAllShares_NamesSubvolumesOutsideThePool(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b")
	a, b := l.Nodes[0], l.Nodes[1]
	a.InPool(shellHelpers + "btrfs subvolume create @data; new @data/photos; new @films; new @home; new @home/ann")
	a.Mount = a.Dir + "/data"
	for dir, subvolume := range map[string]string{a.Mount: "@data", a.Dir + "/home": "@home"} {
		if err := os.Mkdir(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		lab.MustRun(t, "mount", "--bind", a.Pool.Path()+"/"+subvolume, dir)
		t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) })
	}
	a.Start()
	b.Start()
	lab.Pair(a, b)
	report := reporter(t, a)
	wantNamed(t, a, report, "unmounted subvolume tank:@films", true)
	wantNamed(t, a, report, "ann", true)
}

//test:full
func TestPolicyForAllShares_NamesTheSystemAndCopiesAPromotedShare(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b")
	a, b := l.Nodes[0], l.Nodes[1]
	a.Install(distro.OpenSUSE)
	b.Share("music")
	a.Start()
	b.Start()
	lab.Pair(a, b)
	a.Must("pool", "allow", "tank", "nas-b")
	b.Must("protect")
	b.Must("sync")
	b.Kill(syscall.SIGTERM)
	report := reporter(t, a)
	a.Must("protect", "--to", "nas-b:tank", "--yes")
	a.Must("failover", "music@nas-b", "--yes")
	for _, name := range []string{"operating system", "keys of btrmesh"} {
		wantNamed(t, a, report, name, true, "--to", "nas-b:tank")
	}
	if shown := a.Must("task", "show", "music-nas-b"); !strings.Contains(shown, "nas-b:tank") {
		t.Errorf("the promoted share has no task to nas-b:\n%s", shown)
	}
	wantNamed(t, a, report, "in no share", false, "--to", "nas-b:tank")
}

//test:full
func TestByProduct_IsCopiedOncePeopleWorkInIt(t *testing.T) {
	t.Parallel()
	restore := func(a *lab.Appliance) { a.Must("restore", "photos", "--as", "kept") }
	retireOriginal := func(a *lab.Appliance) {
		a.InPool("btrfs subvolume delete photos")
		a.Must("task", "archive", "photos")
	}
	for name, c := range map[string]struct {
		leave func(*lab.Appliance) // makes the by-product "kept"
		work  string
	}{
		"restored": {restore, "echo work >> kept/one"},
		"restored, and the original is gone": {func(a *lab.Appliance) {
			restore(a)
			retireOriginal(a)
		}, "echo work > kept/two"},
		"new subvolume in a restored copy": {restore, shellHelpers + "new kept/part"},
		"replaced, and its successor is gone": {func(a *lab.Appliance) {
			a.InPool("mv photos kept; btrfs subvolume snapshot kept photos; echo two > photos/two")
			a.Must("sync")
			retireOriginal(a)
		}, "echo work > kept/three"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, b, _ := lab.TwoPaired(t)
			a.InPool("echo one > photos/one")
			a.Must("protect")
			a.Must("sync")
			c.leave(a)
			a.Must("protect")
			a.InPool("cat kept/one")
			wantTaskFor(a, "kept", false)

			a.InPool(c.work)
			wantTaskFor(a, "kept", true)

			a.InPool("echo later > kept/later")
			a.Must("sync")
			if got := lab.ReadText(t, b.Newest("nas-a", "kept")+"/later"); got != "later\n" {
				t.Errorf("the copy has %q", got)
			}
		})
	}
}

//test:full
func TestByProduct_StaysExcluded(t *testing.T) {
	t.Parallel()
	a, _, _ := lab.TwoPaired(t)
	a.Must("protect")
	a.Must("sync")
	a.Must("restore", "photos", "--as", "trial")
	a.Must("protect", "--exclude", "trial")
	a.InPool("echo work > trial/file")
	wantTaskFor(a, "trial", false)
}

// wantTaskFor applies the policies, and checks whether a share then has a task.
func wantTaskFor(a *lab.Appliance, share string, want bool) {
	a.T.Helper()
	a.Must("protect")
	got := slices.ContainsFunc(lab.Items[control.Task](a, "task", "list"), func(t control.Task) bool { return t.Share == share })
	if got != want {
		a.T.Fatalf("%s has a task: %t, want %t", share, got, want)
	}
}
