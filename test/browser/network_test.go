//go:build root

package browser

import (
	"crypto/rand"
	"net"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"
)

// host is a network namespace with one address.
type host struct{ namespace, address string }

// newHomeNetwork creates two hosts that a cable joins. They reach nothing else.
func newHomeNetwork(t *testing.T) (nas, laptop host) {
	t.Helper()
	nas = newHost(t, "192.168.1.10")
	laptop = newHost(t, "192.168.1.20")
	connect(t, "eth0", nas, laptop)
	return nas, laptop
}

// newNetworkWithNAT creates a server, and a host that reaches it through a router that lets nothing in.
func newNetworkWithNAT(t *testing.T) (server, hidden host) {
	t.Helper()
	server = newHost(t, "198.18.0.10")
	hidden = newHost(t, "192.168.1.10")
	router := newHost(t, "192.168.1.1")
	connect(t, "eth0", hidden, router)
	connect(t, "wan", server, host{router.namespace, "198.18.0.1"})
	command(t, "ip", "-n", hidden.namespace, "route", "add", "default", "via", router.address)
	command(t, "ip", "netns", "exec", router.namespace, "sysctl", "-q", "-w", "net.ipv4.ip_forward=1")
	command(t, "ip", "netns", "exec", router.namespace, "nft", `table ip router {
		chain out { type nat hook postrouting priority 100; oifname "wan" masquerade random; }
		chain in { type filter hook input priority 0; iifname "wan" ct state new drop; }
	}`)
	return server, hidden
}

func newHost(t *testing.T, address string) host {
	t.Helper()
	h := host{"bm" + rand.Text()[:8], address}
	command(t, "ip", "netns", "add", h.namespace)
	t.Cleanup(func() { command(t, "ip", "netns", "del", h.namespace) })
	command(t, "ip", "-n", h.namespace, "link", "set", "lo", "up")
	return h
}

// connect joins two hosts with a cable, whose ends have the same name.
func connect(t *testing.T, device string, a, b host) {
	t.Helper()
	command(t, "ip", "-n", a.namespace, "link", "add", device, "type", "veth", "peer", "name", device, "netns", b.namespace)
	for _, h := range []host{a, b} {
		// Chromium aborts its requests when an IPv6 address appears later.
		command(t, "ip", "-n", h.namespace, "link", "set", device, "addrgenmode", "none")
		command(t, "ip", "-n", h.namespace, "addr", "add", h.address+"/24", "dev", device)
		command(t, "ip", "-n", h.namespace, "link", "set", device, "up")
	}
}

// enter returns a command that runs its further arguments on h.
func (h host) enter() []string { return []string{"nsenter", "--net=/run/netns/" + h.namespace} }

// start runs an appliance on h, with the default addresses of a new installation.
func (h host) start(t *testing.T, name string) *appliance {
	t.Helper()
	return h.startWith(t, name, ":7945")
}

// startWith is like start, with a listen address and the lines of a configuration file.
func (h host) startWith(t *testing.T, name, listen string, settings ...string) *appliance {
	t.Helper()
	a := prepare(t, name, strings.Join(settings, "\n"))
	a.Wrapper = h.enter()
	a.Listen = listen
	a.launchUntilCleanup(t)
	return a
}

// reaches reports whether h can connect to a TCP port of other.
func (h host) reaches(other host, port string) bool {
	line := append(h.enter(), "bash", "-c", `: <>"/dev/tcp/$0/$1"`, other.address, port)
	return exec.Command(line[0], line[1:]...).Run() == nil
}

// openSetupLink runs "web setup" on an appliance on nas, and opens the link in a Chromium on h. See openBrowser for expected.
func (h host) openSetupLink(t *testing.T, nas host, a *appliance, expected ...string) *tab {
	t.Helper()
	const port = "8485"
	eventually(t, "the web UI listens on loopback", func() bool { return nas.reaches(host{address: "127.0.0.1"}, port) })
	if h.reaches(nas, port) {
		t.Fatal("the web UI is open to the network before web setup")
	}
	link := a.setupLink(t)
	if link.Host != net.JoinHostPort(nas.address, port) {
		t.Fatalf("the link leads to %s", link.Host)
	}
	page := startBrowser(t, h.chromiumOptions(t, nas.address), a.Name, expected...)
	page.visit(link)
	return page
}

// chromiumOptions returns the options of a Chromium on h that reaches only one address.
func (h host) chromiumOptions(t *testing.T, address string) []chromedp.ExecAllocatorOption {
	t.Helper()
	nsenter, err := exec.LookPath("nsenter")
	if err != nil {
		t.Fatal(err)
	}
	return append(chromiumOptions("BackForwardCache"),
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE "+address),
		chromedp.ModifyCmdFunc(func(cmd *exec.Cmd) {
			cmd.Args = slices.Concat(h.enter(), []string{cmd.Path}, cmd.Args[1:])
			cmd.Path = nsenter
			cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		}))
}
