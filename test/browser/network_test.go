//go:build root

package browser

import (
	"crypto/rand"
	"net"
	"os/exec"
	"slices"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"
)

// host is a network namespace with one address.
type host struct{ namespace, address string }

// newHomeNetwork creates two hosts that a cable joins. They reach nothing else.
func newHomeNetwork(t *testing.T) (nas, laptop host) {
	t.Helper()
	tag := "bm" + rand.Text()[:8]
	nas = host{tag + "-nas", "192.168.1.10"}
	laptop = host{tag + "-laptop", "192.168.1.20"}
	for _, h := range []host{nas, laptop} {
		command(t, "ip", "netns", "add", h.namespace)
		t.Cleanup(func() { command(t, "ip", "netns", "del", h.namespace) })
	}
	command(t, "ip", "-n", nas.namespace, "link", "add", "eth0", "type", "veth", "peer", "name", "eth0", "netns", laptop.namespace)
	for _, h := range []host{nas, laptop} {
		// Chromium aborts its requests when an IPv6 address appears later.
		command(t, "ip", "-n", h.namespace, "link", "set", "eth0", "addrgenmode", "none")
		command(t, "ip", "-n", h.namespace, "addr", "add", h.address+"/24", "dev", "eth0")
		command(t, "ip", "-n", h.namespace, "link", "set", "eth0", "up")
		command(t, "ip", "-n", h.namespace, "link", "set", "lo", "up")
	}
	return nas, laptop
}

// enter returns a command that runs its further arguments on h.
func (h host) enter() []string { return []string{"nsenter", "--net=/run/netns/" + h.namespace} }

// start runs an appliance on h, with the default addresses of a new installation.
func (h host) start(t *testing.T, name string) *appliance {
	t.Helper()
	a := prepare(t, name, "")
	a.Wrapper = h.enter()
	a.Listen = ":7945"
	a.launchUntilCleanup(t)
	return a
}

// reaches reports whether h can connect to a TCP port of other.
func (h host) reaches(other host, port string) bool {
	line := append(h.enter(), "bash", "-c", `: <>"/dev/tcp/$0/$1"`, other.address, port)
	return exec.Command(line[0], line[1:]...).Run() == nil
}

// openSetupLink runs "web setup" on an appliance on nas, and opens the link in a Chromium on h.
func (h host) openSetupLink(t *testing.T, nas host, a *appliance) *tab {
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
	nsenter, err := exec.LookPath("nsenter")
	if err != nil {
		t.Fatal(err)
	}
	options := append(chromiumOptions("BackForwardCache"),
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE "+nas.address),
		chromedp.ModifyCmdFunc(func(cmd *exec.Cmd) {
			cmd.Args = slices.Concat(h.enter(), []string{cmd.Path}, cmd.Args[1:])
			cmd.Path = nsenter
			cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		}))
	page := startBrowser(t, options, a.Name)
	page.visit(link)
	return page
}
