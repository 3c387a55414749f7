//go:build root

package guides

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

// serveNtfy stands in for an ntfy server on the appliance's loopback interface. It delivers each request as "PATH: BODY".
func serveNtfy(a *lab.Appliance) (url string, messages <-chan string) {
	a.T.Helper()
	var listener net.Listener
	err := a.Within(func() (err error) {
		listener, err = new(net.ListenConfig).Listen(a.T.Context(), "tcp", "127.0.0.1:0")
		return err
	})
	if err != nil {
		a.T.Fatal(err)
	}
	received := make(chan string, 100)
	handler := http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
		body, err := io.ReadAll(request.Body)
		if err != nil {
			a.T.Errorf("read the alert: %v", err)
		}
		received <- request.URL.Path + ": " + string(body)
	})
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler, ReadHeaderTimeout: lab.Patience}}
	server.Start()
	a.T.Cleanup(server.Close)
	return server.URL, received
}

func TestManual_SecondNASAndAlerts(t *testing.T) {
	t.Parallel()
	const page = "second-nas.md"
	r := lab.ReaderOf(lab.New(t, "nas-a", "nas-b"))
	ntfy, messages := serveNtfy(r.A)
	r.Substitute("https://ntfy.sh", ntfy)

	r.Follow(page, "Pair the machines")
	r.Follow(page, "Protect the shares")
	lab.WantShares("safe safe", r.A, r.B)
	r.Follow(startPage, "5. Delete a file and restore it")
	wantTree(r, r.A, "photos", "first")
	r.Follow("alerts.md", "Get alerts on your phone")
	select {
	case message := <-messages: // "alert test" has waited for the server's answer
		if !strings.HasPrefix(message, "/my-secret-topic: ") || !strings.Contains(message, "test") {
			t.Errorf("the server received %q", message)
		}
	default:
		t.Error("no alert has arrived")
	}
	r.Follow("alerts.md", "Notice a dead NAS")
	r.Follow("alerts.md", "Check the status")
	r.Follow("alerts.md", "Snooze alerts")
}

//test:full
func TestManual_SingleTask(t *testing.T) {
	t.Parallel()
	r := lab.ReaderOf(lab.New(t, "nas-a", "nas-b"))
	r.Follow("second-nas.md", "Pair the machines")
	r.A.InPool("btrfs subvolume create documents; echo signed >documents/letter")
	r.Follow("../README.md", "Add a task and see the mesh")
	r.A.Must("sync")
	r.B.WantInPool(".btrmesh/replicas/nas-a/documents/latest/letter", "signed")
}

//test:full
func TestManual_TwoHomes(t *testing.T) {
	t.Parallel()
	const page = "second-nas.md"
	pairAt := func(r *lab.Reader, address string) {
		r.Substitute("--at 192.168.1.10 --receive-into", "--at "+address+" --receive-into")
		r.Follow(page, "Pair the machines")
	}
	for name, connect := range map[string]func(n *lab.Internet, r *lab.Reader, routerOfA *lab.Appliance){
		"port forward": func(_ *lab.Internet, r *lab.Reader, router *lab.Appliance) {
			forwardPort(r, router)
			pairAt(r, router.Addr)
			r.Follow(page, "Forward a port")
			r.Follow(page, "Check the path")
		},
		"VPN and a move": func(n *lab.Internet, r *lab.Reader, router *lab.Appliance) {
			linkLikeTailscale(r.A, r.B)
			pairAt(r, "100.64.0.10")
			r.A.Kill(syscall.SIGTERM) // the VPN's addresses must outlast a restart of both
			r.B.Kill(syscall.SIGTERM)
			r.A.Start()
			r.B.Start()
			n.WaitForPath(control.PathDirect, r.A, r.B)
			r.Follow(page, "Check the path")

			r.B.Kill(syscall.SIGTERM)
			lab.MustRun(r.T, "ip", "-n", r.B.Namespace, "link", "del", vpnDevice)
			r.B.Start()
			forwardPort(r, router)
			r.Follow("reference/networks.md", "Move a paired appliance")
		},
		"gateway": func(n *lab.Internet, r *lab.Reader, _ *lab.Appliance) {
			server := n.AddServer("nas-c")
			server.Start()
			r.Substitute("gateway.example.org", server.Addr)
			r.Follow(page, "Use a rented server")
			pairAt(r, server.Addr)
			r.A.Must("protect", "--yes") // "Check the path" would show the gateway until the path becomes direct
			r.A.Must("sync")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := lab.NewInternet(t)
			a, router := n.AddHome("nas-a", lab.RouterKind{})
			b, _ := n.AddHome("nas-b", lab.RouterKind{})
			r := &lab.Reader{Lab: n.Lab, A: a, B: b, Parts: []string{"raw"}}
			a.MakeShares("photos", "photos/raw")
			r.Write(a, "first")

			connect(n, r, router)
			wantHealthy(r, a, "second")
		})
	}
}

// forwardPort makes nas-a's router forward the port, and gives the router its name in the manual.
func forwardPort(r *lab.Reader, router *lab.Appliance) {
	r.T.Helper()
	router.Rules(fmt.Sprintf(`insert rule ip router through ct status dnat accept
add chain ip router forwarded { type nat hook prerouting priority -100; }
add rule ip router forwarded iifname "eth0" meta l4proto { tcp, udp } th dport 7945 dnat to %s`, r.A.Addr))
	r.Substitute("home.example.org", router.Addr)
}

const vpnDevice = "tailscale0"

// linkLikeTailscale connects two appliances with a link that has the addresses and the MTU of Tailscale.
func linkLikeTailscale(a, b *lab.Appliance) {
	a.T.Helper()
	lab.MustRun(a.T, "ip", "-n", a.Namespace, "link", "add", vpnDevice, "type", "veth", "peer", "name", vpnDevice, "netns", b.Namespace)
	for i, end := range []*lab.Appliance{a, b} {
		lab.MustRun(a.T, "ip", "-n", end.Namespace, "addr", "add", fmt.Sprintf("100.64.0.%d/32", 10+i), "dev", vpnDevice)
		lab.MustRun(a.T, "ip", "-n", end.Namespace, "link", "set", vpnDevice, "mtu", "1280", "up")
		lab.MustRun(a.T, "ip", "-n", end.Namespace, "route", "add", "100.64.0.0/10", "dev", vpnDevice)
	}
}

//test:full
func TestManual_Space(t *testing.T) {
	t.Parallel()
	const page = "schedules.md"
	r := lab.ReaderOf(lab.NewWithPoolSize(t, 512<<20, "nas-a", "nas-b"))
	lab.Pair(r.A, r.B)
	photos := filepath.Join(r.A.Pool.Path(), "photos")
	lab.Fill(t, photos, "video", 48<<20)
	r.Follow(page, "Estimate the space")
	r.A.Must("protect", "--keep-source", "1", "--keep-target", "24", "--yes")
	r.A.Must("sync")

	for range 2 {
		lab.Fill(t, photos, "video", 48<<20)
		r.A.Must("sync")
	}
	r.B.SettledFree()
	r.Follow(page, "See what uses the space")

	const left = 40 << 20 // less than the next run needs
	lab.MustRun(t, "fallocate", "--length", fmt.Sprint(r.B.SettledFree()-left), filepath.Join(r.B.Pool.Path(), "other-data"))
	r.B.SettledFree()
	lab.Fill(t, photos, "video", 48<<20)
	if _, diag, code := r.A.Run("sync"); code == problem.ExitOK {
		t.Fatalf("the run fits: %s", diag)
	}
	r.Follow("maintenance.md", "A full pool")
	_, hint, found := strings.Cut(r.B.Must("status", "--verbose"), "sudo btrmesh snapshot delete ")
	if !found {
		t.Fatal("status does not say how to make room")
	}
	hint, _, _ = strings.Cut(hint, "#")
	r.B.Must(strings.Fields("snapshot delete --yes " + hint)...)
	r.B.SettledFree()
	r.Follow("maintenance.md", "Keep it from filling up again")
	lab.MustRun(t, "cmp", filepath.Join(photos, "video"), filepath.Join(r.B.Newest("nas-a", "photos"), "video"))
}

// btrbkOf returns a function that runs btrbk with the configuration on the page. It reaches nas-b's pool without ssh.
func btrbkOf(r *lab.Reader, page string) (run func()) {
	r.T.Helper()
	_, config, _ := strings.Cut(lab.ReadText(r.T, filepath.Join("../../docs", page)), "```text\n")
	config, _, _ = strings.Cut(config, "```")
	config = strings.NewReplacer("ssh://nas-b/tank", r.B.Pool.Path(), "/tank", r.A.Pool.Path()).Replace(config)
	path := filepath.Join(r.A.Dir, "btrbk.conf")
	if err := os.WriteFile(path, []byte(config), 0o600); err != nil {
		r.T.Fatal(err)
	}
	lab.MustRun(r.T, "mkdir", filepath.Join(r.A.Pool.Path(), "btrbk_snapshots"), filepath.Join(r.B.Pool.Path(), "btrbk"))
	return func() { lab.MustRun(r.T, "btrbk", "--config", path, "run") }
}

//test:full
func TestManual_FromBtrbk(t *testing.T) {
	t.Parallel()
	const page, size = "other-tools.md", 32 << 20
	r := lab.ReaderOf(lab.New(t, "nas-a", "nas-b"))
	lab.Pair(r.A, r.B)
	lab.Fill(t, filepath.Join(r.A.Pool.Path(), "photos"), "video", size)
	btrbk := btrbkOf(r, page)
	btrbk()
	r.Write(r.A, "second")

	r.Follow(page, "Translate the configuration")
	btrbk()
	wantHealthy(r, r.A, "third")
	r.Write(r.A, "fourth")
	r.Follow(page, "Retire btrbk")
	wantPhoto(r, r.B, ".btrmesh/replicas/nas-a/photos/latest", "fourth")
	runs := lab.Items[control.Run](r.A, "task", "history", "photos-nas-b")
	if slices.ContainsFunc(runs, func(run control.Run) bool { return run.StreamBytes > size/2 }) {
		t.Errorf("a run sent the data again: %+v", runs)
	}
}
