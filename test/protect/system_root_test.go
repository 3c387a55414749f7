//go:build root

package protect

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/distro"
	"btrmesh/test/support/hinttest"
	"btrmesh/test/support/lab"
)

// pairOn returns two paired appliances, of which the first runs on a layout and has the share photos.
func pairOn(t *testing.T, layout distro.Layout) (a, b *lab.Appliance) {
	t.Helper()
	return pairStartedBy(t, layout, (*lab.Appliance).Start)
}

func pairStartedBy(t *testing.T, layout distro.Layout, start func(*lab.Appliance)) (a, b *lab.Appliance) {
	t.Helper()
	l := lab.New(t, "nas-a", "nas-b")
	a, b = l.Nodes[0], l.Nodes[1]
	a.Install(layout)
	a.Share("photos")
	start(a)
	b.Start()
	lab.Pair(a, b)
	return a, b
}

func wantTasksFor(a *lab.Appliance, want string) {
	a.T.Helper()
	var got []string
	for _, task := range lab.Items[control.Task](a, "task", "list") {
		got = append(got, task.Share)
	}
	slices.Sort(got)
	if strings.Join(got, " ") != want {
		a.T.Errorf("%s has tasks for %q, want %q", a.Name, got, want)
	}
}

//test:full
func TestProtect_LeavesOutSystemSubvolumes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name      string
		layout    distro.Layout
		mountsTop bool
		want      string
	}{
		{"openSUSE", distro.OpenSUSE, false, "@/home photos"},
		{"openSUSE with the top level", distro.OpenSUSE, true, "@/home photos"},
		{"Fedora", distro.Fedora, false, "home photos"},
		{"Ubuntu", distro.Ubuntu, false, "@home photos"},
		{"Ubuntu with the top level", distro.Ubuntu, true, "@home photos"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			a, b := pairOn(t, c.layout)
			if c.mountsTop {
				a.Kill(syscall.SIGTERM)
				a.System.Bind(a.System.Top(""), "/mnt/top")
				a.Start()
			}
			a.Must("protect")
			a.Must("sync")
			wantTasksFor(a, c.want)
			lab.WantShares("safe safe", a)
			if lab.HasKeyOf(a, b) {
				t.Error("nas-b has the key of nas-a")
			}
		})
	}
}

//test:full
func TestProtect_KeysNeverGoToAPool(t *testing.T) {
	t.Parallel()
	a, b := pairOn(t, distro.OpenSUSE)
	const warning = "@/var contains the keys of btrmesh"
	wantText := func(got string, want ...string) {
		t.Helper()
		for _, text := range want {
			if !strings.Contains(got, text) {
				t.Errorf("%q is missing from:\n%s", text, got)
			}
		}
	}
	status := func() string { return a.Must("status", "--json") }
	lab.MustRun(t, "btrfs", "subvolume", "delete", a.System.Top("@/var/lib/machines")) // it would need a task of its own
	lab.MustRun(t, "btrfs", "subvolume", "snapshot", a.System.Top("@/var"), a.System.Top("@/var-clone"))
	a.System.Bind(a.System.Top("@/var-clone"), "/mnt2/var-clone")

	wantText(a.Must("protect", "--share", "@/va*"), "@/var: it contains the keys", "@/var-clone: it contains the keys")
	wantText(status(), "@/var is left out: it contains the keys", "vault add --help", "notice dismiss share.holds_keys")
	a.Refuses(problem.ExitUsage, warning, "protect", "/var", "--yes")
	a.Refuses(problem.ExitUsage, warning, "task", "add", "/var", "--to", "nas-b", "--every", "1h")
	a.Refuses(problem.ExitUsage, warning, "policy", "add", "var", "--share", "@/var", "--to", "nas-b", "--every", "1h")
	file := filepath.Join(a.Dir, "apply.toml")
	for _, table := range []string{
		"[[task]]\nshare = '@/var'\nto = 'nas-b'\nevery = '1h'\n",
		"[[policy]]\nname = 'var'\nshares = ['@/var']\nto = ['nas-b']\nevery = '1h'\n",
	} {
		if err := os.WriteFile(file, []byte(table), 0o600); err != nil {
			t.Fatal(err)
		}
		a.Refuses(problem.ExitUsage, warning, "apply", file, "--yes")
	}
	wantTasksFor(a, "")
	if clone := warningOf(a, "share.holds_keys"); clone.Level != control.Degraded {
		t.Errorf("for the clone without a copy, status reports %+v", clone)
	}
	a.Must("notice", "dismiss", "share.holds_keys")
	a.Must("status", "--check")
	if lab.HasKeyOf(a, b) {
		t.Error("nas-b has the key")
	}
}

//test:full
func TestKeys_MovedIntoACopiedShareStayHere(t *testing.T) {
	t.Parallel()
	a, b := pairOn(t, distro.OpenSUSE)
	a.Must("protect", "photos")
	a.Must("sync")
	inShare := filepath.Join(a.Pool.Path(), "photos", "state")
	a.Kill(syscall.SIGTERM)
	lab.MustRun(t, "cp", "-a", a.System.Path(distro.StateDir), inShare)
	a.System.Bind(inShare, distro.StateDir)
	a.Start()
	if out, diag, code := a.Run("sync"); code == 0 || !strings.Contains(out+diag, "photos contains the keys of btrmesh") {
		t.Errorf("sync exits with %d:\n%s%s", code, out, diag)
	}
	moveState(a)
	lab.MustRun(t, "sh", "-ec", `rm -r "$0"/*`, inShare)
	a.Eventually(lab.Patience, "the copies continue", func() bool {
		_, _, code := a.Run("sync")
		return code == 0
	})
	if lab.HasKeyOf(a, b) {
		t.Error("nas-b has the key")
	}
}

func warningOf(a *lab.Appliance, code string) control.Condition {
	a.T.Helper()
	for _, c := range lab.JSONOf[control.Status](a.T, a.Must("status", "--json")).Warnings {
		if c.Code == code {
			return c
		}
	}
	return control.Condition{}
}

func exposure(a *lab.Appliance) control.Condition {
	a.T.Helper()
	return warningOf(a, "keys.exposed")
}

func paste(on *lab.Appliance, hint string) {
	on.T.Helper()
	_, command, _ := strings.Cut(hint, "sudo btrmesh ")
	words, _, ok := hinttest.Split(command)
	if !ok {
		on.T.Fatalf("%q is not a simple command", hint)
	}
	on.Must(append([]string{"--yes"}, words...)...)
}

// moveState copies the state directory from @/var to a subvolume of its own, and mounts that over the original.
func moveState(a *lab.Appliance) {
	a.T.Helper()
	a.Kill(syscall.SIGTERM)
	lab.MustRun(a.T, "btrfs", "subvolume", "create", a.System.Top("state"))
	lab.MustRun(a.T, "cp", "-a", a.System.Path(distro.StateDir)+"/.", a.System.Top("state"))
	a.System.Bind(a.System.Top("state"), distro.StateDir)
	a.Start()
}

//test:full
func TestKeysExposed_OutlastsAMoveOfTheStateDirectory(t *testing.T) {
	t.Parallel()
	a, b := pairStartedBy(t, distro.OpenSUSE, func(a *lab.Appliance) {
		release := lab.Release{Commit: "e39943f6"}
		programs := filepath.Dir(release.Binary(t))
		a.System.Bind(programs, programs)
		a.StartRelease(release)
	})
	lab.MustRun(t, "btrfs", "subvolume", "delete", a.System.Top("@/var/lib/machines"))
	a.Must("protect", "/var") // 1.3.0 sent the keys by name
	a.Must("sync")
	a.Upgrade()
	moveState(a)
	if hidden := exposure(a); len(hidden.Hints) != 3 {
		t.Fatalf("while the mount hides the original, status reports %+v", hidden)
	}
	lab.MustRun(t, "sh", "-ec", `rm -r "$0"/*`, a.System.Top("@"+distro.StateDir))
	a.Must("status")
	time.Sleep(time.Second) // the times of snapshots are whole seconds
	a.Must("sync")
	exposed := exposure(a)
	if exposed.Level != control.Degraded || len(exposed.Hints) != 2 || !lab.HasKeyOf(a, b) {
		t.Fatalf("while an earlier snapshot has the keys, status reports %+v", exposed)
	}
	paste(b, exposed.Hints[0].String())
	a.Eventually(lab.Patience, "the warning ends", func() bool { return exposure(a).Code == "" })
	if lab.HasKeyOf(a, b) {
		t.Error("nas-b still has the key")
	}
	lab.WantShares("safe", a)
}

//test:full
func TestKeys_ClonesGoOnlyToAVault(t *testing.T) {
	t.Parallel()
	a, b := pairOn(t, distro.OpenSUSE)
	lab.MustRun(t, "btrfs", "subvolume", "delete", a.System.Top("@/var/lib/machines"))
	lab.MustRun(t, "btrfs", "subvolume", "snapshot", a.System.Top("@/var"), a.System.Top("@/clone"))
	a.System.Bind(a.System.Top("@/clone"), "/mnt2/clone")
	moveState(a)
	a.Must("protect", "--share", "@/cl*", "--share", "photos")
	a.Must("sync")
	if lab.HasKeyOf(a, b) {
		t.Fatal("the clone was copied without being named")
	}

	disk := lab.MountExt4(t, "256M")
	a.System.Bind(disk, "/mnt/usb")
	image := filepath.Dir(filepath.Dir(disk))
	a.System.Bind(image, image) // otherwise, its path would lead to the system's own disk
	a.Must("vault", "add", "usb", "/mnt/usb/vault", "--key-file", filepath.Join(a.Dir, "sheet"))
	paste(a, warningOf(a, "share.holds_keys").Hints[0].String())
	a.Must("sync")
	a.Eventually(lab.Patience, "the note ends", func() bool { return warningOf(a, "share.holds_keys").Subject != "system:@/clone" })
	if exposed := exposure(a); exposed.Code != "" {
		t.Errorf("with a copy in a vault, status reports %+v", exposed)
	}

	a.Refuses(problem.ExitUsage, "contains the keys", "task", "add", "/mnt2/clone", "--to", "nas-b", "--every", "1h")
}
