package gossip

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"btrmesh/certs"
)

// sim is a mesh in memory, for one synctest bubble.
type sim struct {
	t       *testing.T
	latency time.Duration
	ids     []certs.ID // all appliances; each is a member unless removed

	mu     sync.Mutex
	nodes  map[certs.ID]*node // running nodes
	member map[certs.ID]bool
	cut    func(from, to certs.ID) bool          // reports whether the link drops all traffic
	delay  func(from, to certs.ID) time.Duration // added to latency
	loss   float64                               // packet loss probability, 0 to 1
	random *rand.Rand
}

func testID(i int) certs.ID {
	return sha256.Sum256(binary.BigEndian.AppendUint64([]byte("member"), uint64(i)))
}

func newSim(t *testing.T, size int) *sim {
	t.Helper()
	s := &sim{
		t: t, latency: 5 * time.Millisecond, nodes: make(map[certs.ID]*node), member: make(map[certs.ID]bool),
		random: rand.New(rand.NewPCG(1, uint64(size))),
	}
	for i := range size {
		s.ids = append(s.ids, testID(i))
		s.member[s.ids[i]] = true
	}
	return s
}

// newMesh starts a mesh of size members within a second and stops it at the end
// of the test.
func newMesh(t *testing.T, size int) *sim {
	t.Helper()
	s := newSim(t, size)
	t.Cleanup(s.stopAll)
	for i := range size {
		s.start(i)
		time.Sleep(time.Second / time.Duration(size))
	}
	return s
}

// newConverged starts a mesh and waits until all members see each other.
func newConverged(t *testing.T, size int) *sim {
	t.Helper()
	s := newMesh(t, size)
	s.until(time.Minute, s.converged)
	return s
}

func (s *sim) start(i int) *node {
	s.t.Helper()
	ctx, cancel := context.WithCancel(s.t.Context())
	n := &node{
		sim: s, id: s.ids[i], stop: cancel, ended: make(chan struct{}), ctx: ctx,
		changes: make(map[certs.ID][]bool),
	}
	n.records = &records{node: n, raw: make(map[string]time.Time)}
	g := New(Config{
		Self: n.id, Mesh: func() certs.MeshID { return certs.MeshID{1, 2, 3} }, Members: n.others,
		IsMember: s.isMember, Network: n, Records: n.records,
		Changed: n.changed, Log: slog.New(slog.DiscardHandler), Random: s.float,
	})
	n.g = g
	s.mu.Lock()
	s.nodes[n.id] = n
	s.mu.Unlock()
	go func() {
		defer close(n.ended)
		if err := g.Run(ctx); err != nil {
			s.t.Error(err)
		}
	}()
	return n
}

func (s *sim) node(i int) *node { return s.at(s.ids[i]) }

func (s *sim) at(id certs.ID) *node {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.nodes[id]
}

func (s *sim) all() []*node {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []*node
	for _, id := range s.ids {
		if n := s.nodes[id]; n != nil {
			out = append(out, n)
		}
	}
	return out
}

// kill disconnects nodes and then stops them, so that their shutdown announcements are
// lost. It takes leaveTimeout.
func (s *sim) kill(which ...int) {
	var gone []*node
	for _, i := range which {
		gone = append(gone, s.node(i))
	}
	s.mu.Lock()
	for _, n := range gone {
		delete(s.nodes, n.id)
	}
	s.mu.Unlock()
	for _, n := range gone {
		n.stop()
	}
	for _, n := range gone {
		<-n.ended
	}
}

// leave shuts a node down gracefully.
func (s *sim) leave(i int) {
	n := s.node(i)
	n.stop()
	<-n.ended
	s.mu.Lock()
	delete(s.nodes, n.id)
	s.mu.Unlock()
}

func (s *sim) stopAll() {
	s.mu.Lock()
	nodes := maps.Clone(s.nodes)
	clear(s.nodes)
	s.mu.Unlock()
	for _, n := range nodes {
		n.stop()
	}
	for _, n := range nodes {
		<-n.ended
	}
	time.Sleep(Linger)
}

func (s *sim) remove(i int) {
	s.mu.Lock()
	s.member[s.ids[i]] = false
	s.mu.Unlock()
}

func (s *sim) setCut(cut func(from, to certs.ID) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cut = cut
}

func (s *sim) setDelay(delay func(from, to certs.ID) time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.delay = delay
}

func (s *sim) setLoss(loss float64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.loss = loss
}

func (s *sim) isMember(id certs.ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.member[id]
}

func (s *sim) float() float64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.random.Float64()
}

// route returns the latency between two nodes and reports whether they are connected.
func (s *sim) route(from, to certs.ID) (time.Duration, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.nodes[from] == nil || s.nodes[to] == nil || s.cut != nil && s.cut(from, to) {
		return 0, false
	}
	d := s.latency
	if s.delay != nil {
		d += s.delay(from, to)
	}
	return d, true
}

func (s *sim) lost() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.loss > 0 && s.random.Float64() < s.loss
}

// until waits until cond holds for all running nodes, and returns how long that took.
func (s *sim) until(limit time.Duration, cond func(*node) bool) time.Duration {
	s.t.Helper()
	return s.wait(limit, func() bool {
		return !slices.ContainsFunc(s.all(), func(n *node) bool { return !cond(n) })
	})
}

func (s *sim) wait(limit time.Duration, cond func() bool) time.Duration {
	s.t.Helper()
	begin := time.Now()
	for !cond() {
		if time.Since(begin) > limit {
			s.t.Fatalf("condition not met after %s", limit)
		}
		time.Sleep(50 * time.Millisecond)
	}
	return time.Since(begin)
}

// converged reports whether n considers exactly the running peers reachable.
func (s *sim) converged(n *node) bool {
	return n.answering(func(id certs.ID) bool { return s.at(id) != nil })
}

// spread adds a record to node i and returns how long it took to reach all nodes.
func (s *sim) spread(i int, record string, limit time.Duration) time.Duration {
	s.t.Helper()
	s.addRecord(i, record)
	return s.until(limit, func(n *node) bool { return n.records.has(record) })
}

// syncs returns the total number of synchronisations that the running nodes started.
func (s *sim) syncs() (n int) {
	for _, node := range s.all() {
		n += int(node.syncs.Load())
	}
	return n
}

// addRecord adds a record to node i, which broadcasts it.
func (s *sim) addRecord(i int, record string) {
	s.t.Helper()
	if err := s.node(i).records.Merge(s.t.Context(), s.ids[i], [][]byte{[]byte(record)}); err != nil {
		s.t.Fatal(err)
	}
}

// inBubble runs f in virtual time.
func inBubble(t *testing.T, f func(t *testing.T)) {
	t.Helper()
	synctest.Test(t, f)
}

func (s *sim) readmit(i int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.member[s.ids[i]] = true
}
