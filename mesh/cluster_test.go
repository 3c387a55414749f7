package mesh

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go/testutils/simnet"

	"btrmesh/btrfs"
	"btrmesh/btrfs/btrfstest"
	"btrmesh/certs"
	"btrmesh/internal/simtcp"
	"btrmesh/internal/vault/s3/s3test"
	"btrmesh/mesh/api"
	"btrmesh/mesh/control"
	"btrmesh/mesh/peers"
	"btrmesh/mesh/pools"
	"btrmesh/state"
	"btrmesh/test/journal"
)

// cluster is a set of complete nodes on a simulated network, with real QUIC and in-memory stores and
// pools. It runs in a synctest bubble, so time is virtual and a leaked goroutine fails the test.
type cluster struct {
	t      *testing.T
	router simnet.PerfectRouter
	nodes  []*member
	delay  atomic.Int64 // extra latency per packet, in nanoseconds
	locals atomic.Int64 // sockets that localSocket has opened

	tcp simtcp.Network // only for the members that have hasTCP

	bucket atomic.Pointer[s3test.Fake] // the only S3 server that the nodes can reach; nil if there is none

	mu     sync.Mutex
	drop   func(simnet.Packet) bool // drop filter; nil delivers every packet
	silent map[string]bool          // addresses disconnected from the network
}

// member is one simulated appliance. Its key, store and pools survive restarts.
type member struct {
	*Node
	*api.API
	t         *testing.T
	cluster   *cluster
	name      string
	fake      *btrfstest.Fake
	volume    *volume
	usb       *volume // optional second pool; set it before start
	usb2      *volume // optional third pool
	identity  *certs.Identity
	store     *state.Store
	conn      net.PacketConn
	log       *logBuffer
	stop      context.CancelFunc
	ended     chan error
	lost      bool                          // whether the database was ever lost
	autoPools bool                          // find the pools by their labels; set it before start
	skew      time.Duration                 // wall-clock offset
	zone      atomic.Pointer[time.Location] // time zone; nil means UTC
	stateDir  string                        // holds the vaults
	listen    string                        // configured address; empty means the actual one
	hasTCP    bool                          // set it before start
	configure func(*Config)                 // completes the configuration, if not nil; set it before start
}

// route passes p to its receiver, unless the test drops it.
func (f *cluster) route(p simnet.Packet) {
	f.mu.Lock()
	drop := f.drop
	silent := len(f.silent) > 0 && (f.silent[p.From.String()] || f.silent[p.To.String()])
	f.mu.Unlock()
	if silent || drop != nil && drop(p) {
		return
	}
	_ = f.router.SendPacket(p) // packets to unknown addresses are dropped
}

// dropPackets sets the drop filter. A nil filter delivers every packet.
func (f *cluster) dropPackets(drop func(simnet.Packet) bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.drop = drop
}

// cut drops all packets between a and b until the drop filter is reset.
func (f *cluster) cut(a, b *member) {
	f.dropPackets(func(p simnet.Packet) bool {
		return a.sent(p) && b.gets(p) || b.sent(p) && a.gets(p)
	})
}

// silence disconnects m from the network, or reconnects it if off is false.
func (f *cluster) silence(m *member, off bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if off {
		f.silent[m.address()] = true
	} else {
		delete(f.silent, m.address())
	}
}

// withCluster runs test on n started, unpaired nodes and then checks that their records are consistent.
func withCluster(t *testing.T, n int, test func(*cluster)) {
	t.Helper()
	withUncheckedCluster(t, n, func(f *cluster) {
		test(f)
		f.wantConsistent()
	})
}

// withUncheckedCluster runs test on n started, unpaired nodes, without a final consistency check.
func withUncheckedCluster(t *testing.T, n int, test func(*cluster)) {
	t.Helper()
	t.Parallel()
	withSerialCluster(t, n, test)
}

// withSerialCluster runs test on n started, unpaired nodes without marking it parallel. Use it for tests that
// measure process memory.
func withSerialCluster(t *testing.T, n int, test func(*cluster)) {
	t.Helper()
	var keys []*certs.Identity
	for range n {
		id, err := certs.CreateIdentity(filepath.Join(t.TempDir(), keyName))
		if err != nil {
			t.Fatal(err)
		}
		keys = append(keys, id)
	}
	synctest.Test(t, func(t *testing.T) {
		f := &cluster{t: t, silent: map[string]bool{}}
		for i, id := range keys {
			f.nodes = append(f.nodes, f.build(fmt.Sprintf("nas-%c", 'a'+i), id, f.newSocket(0, i+1)))
		}
		defer f.shutdown() // also after t.Fatal
		for _, m := range f.nodes {
			m.start()
		}
		test(f)
	})
}

// skipIfRace skips a slow test under the race detector, where it would add no coverage. test/run also runs
// all tests without the detector.
func skipIfRace(t *testing.T) {
	t.Helper()
	if raceEnabled {
		t.Skip("too slow for the race detector; test/run runs it without")
	}
}

// newSocket opens a simulated socket at 10.0.net4.host, which must be unused.
func (f *cluster) newSocket(net4, host int) net.PacketConn {
	addr := &net.UDPAddr{IP: net.IPv4(10, 0, byte(net4), byte(host)).To4(), Port: peers.DefaultPort}
	s := &socket{cluster: f, addr: addr, due: time.NewTimer(0), changed: make(chan struct{}, 1)}
	f.router.AddNode(addr, s)
	return s
}

// localSocket opens a simulated socket for replication between two pools of one appliance.
func (f *cluster) localSocket(context.Context) (net.PacketConn, error) {
	n := int(f.locals.Add(1))
	return f.newSocket(1+n/250, 1+n%250), nil
}

// dialBucket connects to the simulated S3 server, whatever the address.
func (f *cluster) dialBucket(ctx context.Context, network, address string) (net.Conn, error) {
	server := f.bucket.Load()
	if server == nil {
		return nil, syscall.ENETUNREACH
	}
	return server.Dial(ctx, network, address)
}

// shutdown stops all nodes.
func (f *cluster) shutdown() {
	for _, m := range f.nodes {
		m.halt()
		journal.Show(f.t, m.name, m.log.String())
		if err := m.store.Close(); err != nil {
			f.t.Error(err)
		}
	}
	time.Sleep(time.Minute) // drain pending packets and timers
}

func (f *cluster) build(name string, id *certs.Identity, conn net.PacketConn) *member {
	f.t.Helper()
	store, err := state.OpenMemory()
	if err != nil {
		f.t.Fatal(err)
	}
	fake := btrfstest.NewFake("tank")
	m := &member{
		t: f.t, cluster: f, name: name, fake: fake, volume: newVolume(fake), identity: id, store: store, conn: conn,
		log: &logBuffer{}, stateDir: f.t.TempDir(),
	}
	m.volume.scratch = f.t.TempDir()
	return m
}

// logBuffer is an in-memory log. It is safe for concurrent use.
type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (d *logBuffer) Write(p []byte) (int, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.text.Write(p)
}

func (d *logBuffer) String() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.text.String()
}

func (m *member) start() {
	m.t.Helper()
	log := slog.New(slog.NewTextHandler(m.log, nil))
	if err := identify(m.store, "", m.identity.ID(), m.name); err != nil {
		m.t.Fatal(err)
	}
	volumes := map[string]*volume{m.fake.Path(): m.volume}
	want := []pools.Place{{Name: "tank", Path: m.fake.Path()}}
	for _, usb := range []*volume{m.usb, m.usb2} {
		if usb != nil {
			volumes[usb.fake.Path()] = usb
			want = append(want, pools.Place{Name: usb.fake.Label(), Path: usb.fake.Path()})
		}
	}
	found := pools.New(want, log)
	if m.autoPools {
		found.Want = nil
	}
	found.Open = func(at pools.Place) (*pools.Pool, error) { return volumes[at.Path].open(at) }
	found.See = func([]pools.Place) (mounts []btrfs.Mount, err error) {
		for _, at := range want {
			if mount := volumes[at.Path].mount(at.Path); mount.Err == nil || !m.autoPools {
				mounts = append(mounts, mount)
			}
		}
		return mounts, nil
	}
	found.Fstab = func() []string { return nil }
	found.Watch = func(ctx context.Context, changed func()) error { return every(ctx, 10*time.Second, changed) }
	cfg := Config{
		Name: m.name, Listen: cmp.Or(m.listen, m.address()), Version: "test", Log: log, StateDir: m.stateDir,
		Zone: func() *time.Location { return cmp.Or(m.zone.Load(), time.UTC) },
	}
	if m.configure != nil {
		m.configure(&cfg)
	}
	p := parts{
		identity: m.identity, local: m.cluster.localSocket, store: m.store, pools: found, conn: m.conn, streamVersion: 1,
		clock: func() time.Time { return time.Now().Add(m.skew) }, dialBucket: m.cluster.dialBucket,
	}
	if m.hasTCP {
		p.tcp = m.cluster.tcp.Listen(netip.MustParseAddrPort(m.address()))
		p.dialTCP = m.cluster.tcp.Dialer(m.host())
	}
	node, err := newNode(cfg, p)
	if err != nil {
		m.t.Fatal(err)
	}
	m.Node, m.API = node, node.api
	m.cluster.silence(m, false)
	ctx, stop := context.WithCancel(context.Background())
	m.stop, m.ended = stop, make(chan error, 1)
	go func() { m.ended <- node.run(ctx) }()
	synctest.Wait()
}

// fault returns a fault that fails the next call of op with EIO.
func fault(op btrfstest.Op) btrfstest.Fault { return btrfstest.Fault{Op: op, Err: syscall.EIO} }

// wantCode checks that err is a *control.Error with the given code.
func wantCode(t *testing.T, err error, code string) {
	t.Helper()
	if e, ok := errors.AsType[*control.Error](err); !ok || e.Code != code {
		t.Errorf("error is %v, want %s", err, code)
	}
}
