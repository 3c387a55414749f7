package lab

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/daemon"
	"btrmesh/test/support/distro"
	"btrmesh/test/support/journal"
)

var buildProgram = sync.OnceValues(func() (string, error) { return daemon.Build(context.Background()) })

// Program returns the path of the btrmesh binary, which is built once for all tests.
func Program(tb testing.TB) string {
	tb.Helper()
	path, err := buildProgram()
	if err != nil {
		tb.Fatal(err)
	}
	return path
}

// Lab is a test network: a bridge that connects one network namespace per appliance.
type Lab struct {
	T      testing.TB
	tag    string // makes device and namespace names unique
	bridge string
	Nodes  []*Appliance
}

// Appliance is a real daemon with its own network namespace, loop-device pool and state directory.
type Appliance struct {
	T         testing.TB
	Name      string
	Binary    string // the daemon and its client
	Namespace string
	Addr      string
	Listen    string // defaults to addr with the default port
	Wire      string // the bridge's end of eth0
	Dir       string
	Pool      *btrfs.Pool
	Mount     string         // path configured for pool "tank"; defaults to pool.Path()
	Finds     bool           // configure no pools, so that the daemon discovers them
	Shelf     string         // path of an optional second pool, "usb"
	System    *distro.System // nil: the daemon runs on the system of the test
	Config    string
	Client    *control.Client
	Process   *daemon.Process // nil while the daemon is stopped
}

// PoolSize is generous because btrfs reclaims the space of deleted subvolumes in the background.
const PoolSize = 6 << 30

// New creates an appliance for each name. The appliances are neither started nor paired.
func New(tb testing.TB, names ...string) *Lab {
	tb.Helper()
	return NewWithPoolSize(tb, PoolSize, names...)
}

// NewWithPoolSize is like New, with pools of size bytes.
func NewWithPoolSize(tb testing.TB, size int64, names ...string) *Lab {
	tb.Helper()
	l := &Lab{T: tb, tag: nextTag()}
	l.bridge = "bmb" + l.tag
	MustRun(tb, "ip", "link", "add", l.bridge, "type", "bridge")
	tb.Cleanup(func() { MustRun(tb, "ip", "link", "del", l.bridge) })
	MustRun(tb, "ip", "link", "set", l.bridge, "up")
	for i, name := range names {
		l.Nodes = append(l.Nodes, l.Add(name, i, size))
	}
	return l
}

// nextTag returns a unique suffix for a lab's devices. It is random because process IDs repeat
// across PID namespaces.
func nextTag() string { return fmt.Sprintf("%08x", rand.Uint32()) }

func (l *Lab) Add(name string, i int, size int64) *Appliance {
	l.T.Helper()
	a := l.Prepare(name, fmt.Sprintf("10.77.0.%d", i+1), size)
	a.Namespace, a.Wire = l.Namespace(name), l.Plug(name, i, a.Addr)
	return a
}

// Prepare creates an appliance without connecting it to a network.
func (l *Lab) Prepare(name, addr string, size int64) *Appliance {
	l.T.Helper()
	a := &Appliance{T: l.T, Name: name, Binary: Program(l.T), Addr: addr, Dir: l.T.TempDir()}
	a.Client = control.NewClient(a.Socket(), 10*time.Second)
	a.Pool = btrfstest.NewPool(l.T, btrfstest.PoolOptions{Size: size})
	a.Config = a.Daemon().ConfigFile()
	if err := os.WriteFile(a.Config, nil, 0o640); err != nil {
		l.T.Fatal(err)
	}
	a.T.Cleanup(func() {
		a.Kill(syscall.SIGKILL)
		journal.Show(a.T, a.Name, a.Daemon().Log())
	})
	return a
}

// space returns the name of the network namespace of an appliance or router.
func (l *Lab) space(name string) string { return "bm" + l.tag + "-" + name }

// Namespace creates a network namespace and returns its name.
func (l *Lab) Namespace(name string) string {
	l.T.Helper()
	ns := l.space(name)
	MustRun(l.T, "ip", "netns", "add", ns)
	l.T.Cleanup(func() { MustRun(l.T, "ip", "netns", "del", ns) })
	MustRun(l.T, "ip", "-n", ns, "link", "set", "lo", "up")
	return ns
}

// Plug connects a namespace to the bridge with a veth pair. The namespace's end is eth0; plug returns
// the name of the bridge's end.
func (l *Lab) Plug(name string, i int, addr string) string {
	l.T.Helper()
	ns, wire := l.space(name), fmt.Sprintf("bm%s-%d", l.tag, i)
	MustRun(l.T, "ip", "link", "add", wire, "type", "veth", "peer", "name", "eth0", "netns", ns)
	MustRun(l.T, "ip", "link", "set", wire, "master", l.bridge, "up")
	MustRun(l.T, "ip", "-n", ns, "addr", "add", addr+"/24", "dev", "eth0")
	MustRun(l.T, "ip", "-n", ns, "link", "set", "eth0", "up")
	return wire
}

// Daemon describes the appliance's daemon.
func (a *Appliance) Daemon() daemon.Config {
	c := daemon.Config{
		Program: a.Binary, Name: a.Name, Dir: a.Dir, Listen: cmp.Or(a.Listen, a.Addr+":7945"),
		Wrapper: []string{"nsenter", "--net=/run/netns/" + a.Namespace},
	}
	if a.System != nil {
		return a.System.Run(c)
	}
	if a.Finds {
		return c
	}
	if a.Shelf != "" {
		c.Pools = append(c.Pools, "usb="+a.Shelf)
	}
	c.Pools = append(c.Pools, "tank="+cmp.Or(a.Mount, a.Pool.Path()))
	return c
}

// Install gives a stopped appliance a system disk. Its daemon then finds its pools, and has tank at /mnt2/tank.
func (a *Appliance) Install(layout distro.Layout) {
	a.T.Helper()
	a.System = distro.Install(a.T, layout, a.Daemon())
	a.T.Cleanup(func() { a.Kill(syscall.SIGKILL) }) // before its system is unmounted
	MustRun(a.T, "btrfs", "filesystem", "label", a.Pool.Path(), "tank")
	a.System.MountPool("tank", a.Pool.Path())
}

// Start starts the daemon with the privileges of the shipped unit and waits until it answers.
func (a *Appliance) Start() {
	a.T.Helper()
	a.StartWith(a.Daemon())
}

// StartWith is like Start, for a daemon that differs from the usual one.
func (a *Appliance) StartWith(c daemon.Config) {
	a.T.Helper()
	process, err := daemon.Start(a.T.Context(), c)
	if err != nil {
		a.T.Fatal(err)
	}
	a.Process = process
	a.Must("status", "--json")
}

// The IDs of the groups btrmesh and btrmesh-admin after StartWithGroups.
const (
	ReadGroup  = 61001
	AdminGroup = 61002
)

// StartWithGroups is like Start, with the groups of the package. Only the daemon sees them, in a mount namespace of its own.
// All users can reach the socket, and the returned copy of the client.
func (a *Appliance) StartWithGroups() (client string) {
	a.T.Helper()
	groups := filepath.Join(a.Dir, "group")
	if err := os.WriteFile(groups, fmt.Appendf(nil, "btrmesh:x:%d:\nbtrmesh-admin:x:%d:\n", ReadGroup, AdminGroup), 0o644); err != nil {
		a.T.Fatal(err)
	}
	client = filepath.Join(a.Dir, "btrmesh")
	MustRun(a.T, "cp", a.Binary, client)
	MustRun(a.T, "chmod", "755", filepath.Dir(a.Dir), a.Dir, client)
	config := a.Daemon()
	config.Wrapper = append(config.Wrapper, "unshare", "--mount", "sh", "-c", `mount --bind "$0" /etc/group && exec "$@"`, groups)
	a.StartWith(config)
	return client
}

func (a *Appliance) Socket() string { return daemon.Config{Dir: a.Dir}.Socket() }

// Inside returns a command that runs in the appliance's network namespace.
func (a *Appliance) Inside(name string, args ...string) *exec.Cmd {
	return exec.Command("nsenter", append([]string{"--net=/run/netns/" + a.Namespace, name}, args...)...)
}

// Kill sends sig to the daemon and waits for it to exit.
func (a *Appliance) Kill(sig syscall.Signal) {
	if a.Process == nil {
		return
	}
	a.Process.Stop(sig)
	a.Process = nil
}

// Eventually polls until is returns true. It slows down, because most polls start a process.
func (a *Appliance) Eventually(limit time.Duration, what string, is func() bool) {
	a.T.Helper()
	for start := time.Now(); time.Since(start) < limit; time.Sleep(pollInterval(start)) {
		if is() {
			return
		}
	}
	a.T.Fatalf("%s: timed out after %v waiting for: %s", a.Name, limit, what)
}

func pollInterval(start time.Time) time.Duration {
	return min(50*time.Millisecond+time.Since(start)/10, time.Second)
}

// Pair pairs b with a, and lets a write into b's pool.
func Pair(a, b *Appliance) {
	a.T.Helper()
	var invite struct{ Item struct{ Code string } }
	text := a.Must("pair", "invite", "--no-wait", "--json")
	if err := json.Unmarshal([]byte(text), &invite); err != nil || invite.Item.Code == "" {
		a.T.Fatalf("invite: %v in %s", err, text)
	}
	b.Must("pair", "join", invite.Item.Code, "--at", a.Addr, "--receive-into", "tank")
}

// Share creates a share in the appliance's pool and returns its path.
func (a *Appliance) Share(name string) string {
	a.T.Helper()
	dir, err := os.Open(a.Pool.Path())
	if err != nil {
		a.T.Fatal(err)
	}
	defer func() { _ = dir.Close() }() // opened for reading
	if err := btrfs.CreateSubvolume(dir, name); err != nil {
		a.T.Fatal(err)
	}
	return filepath.Join(a.Pool.Path(), name)
}

// Newest returns the path of a replica's newest committed snapshot.
func (a *Appliance) Newest(source, share string) string {
	a.T.Helper()
	path, err := filepath.EvalSymlinks(filepath.Join(a.Pool.Path(), ".btrmesh/replicas", source, share, "latest"))
	if err != nil {
		a.T.Fatal(err)
	}
	return path
}

// Sent returns the path of the snapshot that a task sent last.
func (a *Appliance) Sent(task string) string {
	a.T.Helper()
	shown := JSONOf[control.Task](a.T, a.Must("task", "show", task, "--json"))
	path, err := filepath.EvalSymlinks(filepath.Join(a.Pool.Path(), ".btrmesh/send", task, shown.Base))
	if err != nil {
		a.T.Fatal(err)
	}
	return path
}

// Staged lists the staging directory of the appliance's pool.
func (a *Appliance) Staged() []string {
	entries, err := os.ReadDir(filepath.Join(a.Pool.Path(), ".btrmesh/incoming"))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		a.T.Fatal(err)
	}
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

// WaitForCheckpoint waits until the run that the appliance is receiving can be resumed.
func (a *Appliance) WaitForCheckpoint() {
	a.T.Helper()
	a.Eventually(2*Patience, "the target has a checkpoint", func() bool {
		found, err := filepath.Glob(filepath.Join(a.Pool.Path(), ".btrmesh/incoming/*/ck-*"))
		return err == nil && len(found) > 0
	})
}

// Within calls open in the appliance's network namespace. The sockets that it opens stay there.
func (a *Appliance) Within(open func() error) error {
	var thread errgroup.Group
	thread.Go(func() error {
		runtime.LockOSThread() // the thread ends with the goroutine, so nothing else runs in the namespace
		ns, err := os.Open(filepath.Join("/run/netns", a.Namespace))
		if err != nil {
			return err
		}
		defer ns.Close() //nolint:errcheck // opened for reading
		if err := unix.Setns(int(ns.Fd()), unix.CLONE_NEWNET); err != nil {
			return err
		}
		return open()
	})
	return thread.Wait()
}

// Forward makes a loopback address of the test reachable under the same address on the appliance.
func (a *Appliance) Forward(address string) {
	a.T.Helper()
	var listener net.Listener
	err := a.Within(func() (err error) {
		listener, err = new(net.ListenConfig).Listen(a.T.Context(), "tcp", address)
		return err
	})
	if err != nil {
		a.T.Fatal(err)
	}
	server := &httptest.Server{Listener: listener, Config: &http.Server{ReadHeaderTimeout: Patience}}
	server.Config.Handler = httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address})
	server.Start()
	a.T.Cleanup(server.Close)
}
