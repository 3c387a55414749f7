//go:build root

package install

import (
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"btrmesh/internal/machine/container"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/distro"
	"btrmesh/test/support/lab"
)

// startInContainer starts a daemon that takes the root of its System for that of the image.
func startInContainer(a *lab.Appliance) {
	a.T.Helper()
	c := a.Daemon()
	c.Env = append(c.Env, container.Variable+"=btrmesh")
	a.StartWith(c)
}

func wantLocalPools(t *testing.T, a *lab.Appliance, want string) {
	t.Helper()
	var names []string
	for _, p := range lab.Items[control.Pool](a, "pool", "list") {
		names = append(names, p.Name)
	}
	if got := strings.Join(names, " "); got != want {
		t.Errorf("the pools are %q, want %q", got, want)
	}
}

//test:full
func TestContainer_RootIsNoPool(t *testing.T) {
	t.Parallel()
	a := lab.New(t, "nas-a").Nodes[0]
	a.Install(distro.Layout{Label: "host", Root: "@/var/lib/docker/btrfs/subvolumes/layer"})
	a.System.Bind(a.Share("btrmesh-state"), distro.StateDir)
	startInContainer(a)
	wantLocalPools(t, a, "tank")
}

//test:full
func TestContainer_ShareAroundItsRootIsNotTheSystem(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b")
	a, b := l.Nodes[0], l.Nodes[1]
	a.Install(distro.Layout{Label: "ssd", Origin: "apps", Root: "apps/docker/btrfs/subvolumes/layer"})
	lab.MustRun(t, "sh", "-c", `btrfs subvolume set-default 5 "$0" && echo own > "$0/apps/config" && echo own > "$0/loose"`, a.System.Top(""))
	a.System.Bind(a.System.Top(""), "/mnt/ssd")
	a.System.Bind(a.Share("btrmesh-state"), distro.StateDir)
	startInContainer(a)
	b.Start()
	lab.Pair(a, b)
	wantLocalPools(t, a, "ssd tank")
	if out := a.Must("protect"); strings.Contains(out, "operating system") || !strings.Contains(out, "_top") {
		t.Errorf("the pool is taken for the system's disk:\n%s", out)
	}
	a.Must("sync")
	a.Must("notice", "dismiss", "daemon.isolated_volume") // the test's mounts are private
	lab.WantShares("safe safe", a)
	if shares := lab.Items[control.Share](a, "share", "list"); len(shares) != 2 {
		t.Errorf("the shares are %+v, want only apps and _top", shares)
	}
	if got := lab.ReadText(t, b.Newest("nas-a", "apps")+"/config"); got != "own\n" {
		t.Errorf("the copy has %q", got)
	}
}

//test:full
func TestContainer_StateInAPoolIsNoShare(t *testing.T) {
	t.Parallel()
	// Up to 1.2.0, a policy for a vault copied the state without being asked.
	for name, hasCopy := range map[string]bool{"left out": false, "copied": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := lab.New(t, "nas-a", "nas-b")
			a, spare := l.Nodes[0], l.Nodes[1]
			usb := lab.MountExt4(t, "200M")
			for _, n := range l.Nodes {
				n.Install(distro.Layout{Root: "layer"})
				n.System.Bind(n.Share("btrmesh-state"), distro.StateDir)
				n.System.Bind(usb, "/backup")
			}
			key := usb + "/key"
			a.Share("photos")
			a.InPool("printf one > photos/one")
			startInContainer(a)
			a.Must("vault", "add", "usb", "/backup/vault", "--key-file", key)
			a.Must("vault", "confirm", "usb", "--key-file", key)
			a.Must("protect", "--to", "usb", "--yes")
			a.Must("sync")
			for _, command := range [][]string{{"status"}, {"share", "list"}, {"task", "list"}} {
				if out := a.Must(command...); strings.Contains(out, "btrmesh-state") {
					t.Errorf("%s shows the state:\n%s", command, out)
				}
			}
			if hasCopy {
				a.Must("protect", "btrmesh-state", "--to", "usb", "--yes")
				a.Must("sync")
			}
			a.Kill(syscall.SIGTERM)

			startInContainer(spare)
			for range 2 {
				spare.Must("recover", "--from", "/backup/vault", "--key-file", key, "--yes")
			}
			spare.WantInPool("photos/one", "one")
			spare.Must("sync")
			spare.Must("notice", "dismiss", "daemon.isolated_volume") // the test's mounts are private
			if out := spare.Must("status", "--check"); strings.Contains(out, "btrmesh recover") {
				t.Errorf("status hints another recovery:\n%s", out)
			}
		})
	}
}

//test:full
func TestContainer_MissingInputFileExplainsVolumes(t *testing.T) {
	t.Parallel()
	a := lab.New(t, "nas-a").Nodes[0]
	a.Start()
	for _, command := range []string{
		"vault add box s3:https://s3.example.org/nas --credentials s3.env", "vault add box sftp:me@box.example.org:nas --ssh-key key",
		"vault confirm box --key-file box.key", "protect --ignore-from patterns", "apply nas.toml", "alert add ntfy --file url",
	} {
		for _, name := range []string{"btrmesh", ""} {
			cmd := exec.CommandContext(t.Context(), a.Binary, append([]string{"--socket", a.Socket()}, strings.Fields(command)...)...)
			cmd.Dir = t.TempDir()
			cmd.Env = append(cmd.Environ(), container.Variable+"="+name)
			out, err := cmd.CombinedOutput()
			if isInside := name != ""; err == nil || strings.Contains(string(out), "volumes in compose.yaml") != isInside {
				t.Errorf("%s, in a container: %t: %v\n%s", command, isInside, err, out)
			}
		}
	}
}
