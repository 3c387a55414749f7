package meshtest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go/testutils/simnet"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/problem"
	"btrmesh/mesh"
	"btrmesh/mesh/api"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/platform"
	"btrmesh/mesh/core/pools"
	"btrmesh/state"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/journal"
	"btrmesh/test/support/s3test"
	"btrmesh/test/support/simtcp"
)

// Cluster is a set of complete nodes on a simulated network, with real QUIC and in-memory stores and
// pools. It runs in a synctest bubble, so time is virtual and a leaked goroutine fails the test.
type Cluster struct {
	T      *testing.T
	router simnet.PerfectRouter
	Nodes  []*Member
	Delay  atomic.Int64 // extra latency per packet, in nanoseconds
	locals atomic.Int64 // sockets that localSocket has opened
	seeds  atomic.Int64 // see nextSeed

	skipped atomic.Int64 // nanoseconds; see Advance

	TCP simtcp.Network // only for the members that have hasTCP

	bucket atomic.Pointer[s3test.Fake] // the only S3 server that the nodes can reach; nil if there is none

	mu     sync.Mutex
	drop   func(simnet.Packet) bool // drop filter; nil delivers every packet
	silent map[string]bool          // addresses disconnected from the network

	announced func() map[certs.ID][]string // see Announce
}

// Member is one simulated appliance. Its key, store and pools survive restarts.
type Member struct {
	*api.API
	Daemon    *mesh.Assembly // replaced by every start
	T         *testing.T
	Cluster   *Cluster
	Name      string
	Fake      *btrfstest.Fake
	Volume    *Volume
	USB       *Volume // optional second pool; set it before start
	usb2      *Volume // optional third pool
	Identity  *certs.Identity
	Store     *state.Store
	Conn      net.PacketConn
	Log       *LogBuffer
	Stop      context.CancelFunc
	ended     chan error
	Lost      bool                          // whether the database was ever lost
	AutoPools bool                          // find the pools by their labels; set it before start
	skew      atomic.Int64                  // see Skew
	lag       atomic.Int64                  // see Starve
	Zone      atomic.Pointer[time.Location] // time zone; nil means UTC
	StateDir  string                        // holds the vaults
	Listen    string                        // configured address; empty means the actual one
	hasTCP    bool                          // set it before start
	Configure func(*mesh.Config)            // completes the configuration, if not nil; set it before start

	plainDisks sync.Map // the mount points of the PlainDisks that are plugged in
}

// route passes p to its receiver, unless the test drops it.
func (f *Cluster) route(p simnet.Packet) {
	f.mu.Lock()
	drop := f.drop
	silent := len(f.silent) > 0 && (f.silent[p.From.String()] || f.silent[p.To.String()])
	f.mu.Unlock()
	if silent || drop != nil && drop(p) {
		return
	}
	_ = f.router.SendPacket(p) // packets to unknown addresses are dropped
}

// DropPackets sets the drop filter. A nil filter delivers every packet.
func (f *Cluster) DropPackets(drop func(simnet.Packet) bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.drop = drop
}

// Cut drops all packets between a and b until the drop filter is reset.
func (f *Cluster) Cut(a, b *Member) {
	f.DropPackets(func(p simnet.Packet) bool {
		return a.Sent(p) && b.Gets(p) || b.Sent(p) && a.Gets(p)
	})
}

// Silence disconnects m from the network, or reconnects it if off is false.
func (f *Cluster) Silence(m *Member, off bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if off {
		f.silent[m.Addr()] = true
	} else {
		delete(f.silent, m.Addr())
	}
}

// WithCluster runs test on n started, unpaired nodes and then checks that their records are consistent.
func WithCluster(t *testing.T, n int, test func(*Cluster)) {
	t.Helper()
	WithUncheckedCluster(t, n, func(f *Cluster) {
		test(f)
		f.WantConsistent()
	})
}

// WithUncheckedCluster runs test on n started, unpaired nodes, without a final consistency check.
func WithUncheckedCluster(t *testing.T, n int, test func(*Cluster)) {
	t.Helper()
	t.Parallel()
	WithSerialCluster(t, n, test)
}

// WithSerialCluster runs test on n started, unpaired nodes without marking it parallel. Use it for tests that
// measure process memory.
func WithSerialCluster(t *testing.T, n int, test func(*Cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		f := &Cluster{T: t, silent: map[string]bool{}}
		for i := range n {
			f.Nodes = append(f.Nodes, f.Build(fmt.Sprintf("nas-%c", 'a'+i), f.NewIdentity(), f.NewSocket(0, i+1)))
		}
		defer f.shutdown() // also after t.Fatal
		for _, m := range f.Nodes {
			m.Start()
		}
		test(f)
	})
}

// SkipIfRace skips a slow test under the race detector, where it would add no coverage. test/run also runs
// all tests without the detector.
func SkipIfRace(t *testing.T) {
	t.Helper()
	if RaceEnabled {
		t.Skip("too slow for the race detector; test/run runs it without")
	}
}

// NewSocket opens a simulated socket at 10.0.net4.host, which must be unused.
func (f *Cluster) NewSocket(net4, host int) net.PacketConn {
	addr := &net.UDPAddr{IP: net.IPv4(10, 0, byte(net4), byte(host)).To4(), Port: peers.DefaultPort}
	s := &socket{cluster: f, addr: addr, due: time.NewTimer(0), changed: make(chan struct{}, 1)}
	f.router.AddNode(addr, s)
	return s
}

// localSocket opens a simulated socket for replication between two pools of one appliance.
func (f *Cluster) localSocket(context.Context) (net.PacketConn, error) {
	n := int(f.locals.Add(1))
	return f.NewSocket(1+n/250, 1+n%250), nil
}

// dialBucket connects to the simulated S3 server, whatever the address.
func (f *Cluster) dialBucket(ctx context.Context, network, address string) (net.Conn, error) {
	server := f.bucket.Load()
	if server == nil {
		return nil, syscall.ENETUNREACH
	}
	return server.Dial(ctx, network, address)
}

// shutdown stops all nodes.
func (f *Cluster) shutdown() {
	for _, m := range f.Nodes {
		m.Halt()
		journal.Show(f.T, m.Name, m.Log.String())
		if err := m.Store.Close(); err != nil {
			f.T.Error(err)
		}
	}
	time.Sleep(time.Minute) // drain pending packets and timers
}

func (f *Cluster) Build(name string, id *certs.Identity, conn net.PacketConn) *Member {
	f.T.Helper()
	store, err := state.OpenMemory()
	if err != nil {
		f.T.Fatal(err)
	}
	fake := f.NewFake("tank")
	return &Member{
		T: f.T, Cluster: f, Name: name, Fake: fake, Volume: f.NewVolume(fake), Identity: id, Store: store, Conn: conn,
		Log: &LogBuffer{}, StateDir: f.T.TempDir(),
	}
}

// LogBuffer is an in-memory log. It is safe for concurrent use.
type LogBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (d *LogBuffer) Write(p []byte) (int, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.text.Write(p)
}

func (d *LogBuffer) String() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.text.String()
}

func (m *Member) Start() {
	m.T.Helper()
	log := slog.New(slog.NewTextHandler(m.Log, nil))
	volumes := map[string]*Volume{m.Fake.Path(): m.Volume}
	want := []pools.Place{{Name: "tank", Path: m.Fake.Path()}}
	for _, usb := range []*Volume{m.USB, m.usb2} {
		if usb != nil {
			volumes[usb.Fake.Path()] = usb
			want = append(want, pools.Place{Name: usb.Fake.Label(), Path: usb.Fake.Path()})
		}
	}
	for _, v := range volumes {
		v.Fake.SetClock(m.wallClock)
	}
	found := pools.New(want, log)
	if m.AutoPools {
		found.Want = nil
	}
	found.Open = func(at pools.Place) (*pools.Pool, error) { return volumes[at.Path].Open(at) }
	found.See = func([]pools.Place) (mounts []btrfs.Mount, err error) {
		for _, at := range want {
			if mount := volumes[at.Path].Mount(at.Path); mount.Err == nil || !m.AutoPools {
				mounts = append(mounts, mount)
			}
		}
		return mounts, nil
	}
	found.Fstab = func() []string { return nil }
	found.Disks = m.mountedDisks
	found.Mounts.Probe = func(path string) {
		if v := volumes[path]; v != nil {
			v.awaitResponse()
		}
	}
	found.Watch = pollMounts
	cfg := mesh.Config{
		Name: m.Name, Listen: cmp.Or(m.Listen, m.Addr()), Version: "test", Log: log, StateDir: m.StateDir,
		Zone: func() *time.Location { return cmp.Or(m.Zone.Load(), time.UTC) },
	}
	if m.Configure != nil {
		m.Configure(&cfg)
	}
	p := platform.Resources{
		Identity: m.Identity, Loopback: m.Cluster.localSocket, Store: m.Store, Pools: found, Conn: m.Conn, StreamVersion: 1,
		Clock: m.wallClock, DialBucket: m.Cluster.dialBucket, Locate: m.Cluster.locate,
	}
	if m.hasTCP {
		p.TCP = m.Cluster.TCP.Listen(netip.MustParseAddrPort(m.Addr()))
		p.DialTCP = m.Cluster.TCP.Dialer(m.Host())
	}
	node, err := mesh.Assemble(cfg, p)
	if err != nil {
		m.T.Fatal(err)
	}
	m.Daemon = node
	m.API = node.API
	m.delayPolls()
	m.Cluster.Silence(m, false)
	ctx, stop := context.WithCancel(context.Background())
	m.Stop, m.ended = stop, make(chan error, 1)
	go func() { m.ended <- node.Run(ctx) }()
	synctest.Wait()
}

// Fault returns a fault that fails the next call of op with EIO.
func Fault(op btrfstest.Op) btrfstest.Fault { return btrfstest.Fault{Op: op, Err: syscall.EIO} }

// WantCode checks that err is a *problem.Error with the given code.
func WantCode(t *testing.T, err error, code string) {
	t.Helper()
	if e, ok := errors.AsType[*problem.Error](err); !ok || e.Code != code {
		t.Errorf("error is %v, want %s", err, code)
	}
}

// pollMounts stands in for the kernel's notifications of changed mounts.
func pollMounts(ctx context.Context, changed func()) error {
	tick := time.NewTicker(10 * time.Second)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			changed()
		}
	}
}

// MuteWhen drops all packets from m once done returns true.
func (f *Cluster) MuteWhen(m *Member, done func() bool) {
	f.DropPackets(func(p simnet.Packet) bool { return m.Sent(p) && done() })
}
