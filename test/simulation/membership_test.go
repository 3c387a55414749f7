package simulation

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quic-go/quic-go/testutils/simnet"

	"btrmesh/certs"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
	"btrmesh/test/support/testtier"
)

var (
	simulationSeeds = flag.Uint64("mesh.seeds", testtier.Choose[uint64](8, 800), "number of simulations to run without the race detector")
	simulationSeed  = flag.Int("mesh.seed", -1, "run only the simulation with this seed")
)

// seeds returns the first n seeds, or the one that -mesh.seed selects.
func seeds(n uint64) []uint64 {
	if *simulationSeed >= 0 {
		return []uint64{uint64(*simulationSeed)}
	}
	return testtier.Seeds(n)
}

// Each seed applies random faults and operator actions to a mesh, which must then converge.
//
//test:full
//test:race
//test:split
func TestSimulation_MeshConverges(t *testing.T) {
	count := *simulationSeeds
	if meshtest.RaceEnabled {
		count = 2
	}
	testtier.Split(t, seeds(count), func(t *testing.T, seed uint64) {
		t.Helper()
		random := rand.New(rand.NewPCG(seed, 1))
		n := 3 + random.IntN(4)
		if seed%40 == 39 {
			n = 16
		}
		meshtest.WithUncheckedCluster(t, n, func(f *meshtest.Cluster) {
			s := &simulation{
				Cluster: f, random: random, cut: map[way]bool{}, granted: map[way][]span{},
				orphans: map[*meshtest.Member]bool{}, sponsor: map[*meshtest.Member]*meshtest.Member{},
			}
			f.T.Cleanup(func() { s.report(t) }) // t would keep the cluster in memory until all seeds have run
			s.runSteps(8 + random.IntN(12))
			s.checkConvergence()
		})
	})
}

// simulation is one seeded simulation of faults and operator actions.
type simulation struct {
	*meshtest.Cluster
	random  *rand.Rand
	log     []string
	joined  int                       // nodes[:joined] have tried to join
	orphans map[*meshtest.Member]bool // nodes admitted by a non-member
	sponsor map[*meshtest.Member]*meshtest.Member
	odd     bool // views may differ because of a held removal, an override or a partial join
	granted map[way][]span
	removed []removedIdentity

	mu  sync.Mutex
	cut map[way]bool
}

// way is a directed link between two node indexes.
type way struct{ from, to int }

// span is a time interval. A zero end means that it is still open.
type span struct{ begin, end time.Time }

// removedIdentity records a removed identity and the node that removed it.
type removedIdentity struct {
	by *meshtest.Member
	id certs.ID
}

func (s *simulation) note(format string, args ...any) {
	s.log = append(s.log, fmt.Sprintf("%s ", time.Now().Format("04:05"))+fmt.Sprintf(format, args...))
}

// report logs the actions of a failed or verbose simulation, and the command that repeats them.
func (s *simulation) report(t *testing.T) {
	t.Helper()
	if t.Failed() || testing.Verbose() {
		test, seed, _ := strings.Cut(t.Name(), "/")
		t.Logf("actions:\n%s\nReplay them: %s -run '^%s$' -mesh.seed %s", strings.Join(s.log, "\n"), testCommand, test, seed)
	}
}

// runSteps creates a mesh and performs the given number of random actions.
func (s *simulation) runSteps(steps int) {
	s.DropPackets(s.lost)
	s.join()
	acts := []func(){
		s.join, s.join, s.partition, s.oneWay, s.heal, s.heal, s.crashOne, s.crashOne, s.restartOne, s.removeOne,
		s.renameOne, s.keepOne, s.allowOne, s.addOne, s.addOne, s.denyOne,
	}
	for range steps {
		acts[s.random.IntN(len(acts))]()
		time.Sleep(time.Duration(s.random.Int64N(int64(15 * time.Second))))
	}
}

// lost reports whether p travels on a broken link.
func (s *simulation) lost(p simnet.Packet) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for w, yes := range s.cut {
		if yes && s.Nodes[w.from].Sent(p) && s.Nodes[w.to].Gets(p) {
			return true
		}
	}
	return false
}

// one returns the index of a random joined node and the node, which it starts if necessary.
func (s *simulation) one() (int, *meshtest.Member) {
	i := s.random.IntN(max(s.joined, 1))
	m := s.Nodes[i]
	if m.Stop == nil {
		m.Start()
	}
	return i, m
}

// join adds the next node to the mesh through a random member.
func (s *simulation) join() {
	if s.joined == len(s.Nodes) {
		return
	}
	if s.joined == 0 {
		s.joined++
	}
	_, through := s.one()
	next := s.Nodes[s.joined]
	s.joined++
	code, _ := through.NewInvite(control.CreateInvite{})
	_, err := next.JoinVia(code, through)
	s.note("%s joins through %s: %v", next.Name, through.Name, err)
	s.odd = s.odd || err != nil
	s.orphans[next], s.sponsor[next] = s.isOut(through), through
}

func (s *simulation) partition() {
	side := make([]bool, len(s.Nodes))
	for i := range side {
		side[i] = s.random.IntN(2) == 0
	}
	s.note("partition %v", side)
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range side {
		for j := range side {
			s.cut[way{i, j}] = side[i] != side[j]
		}
	}
}

func (s *simulation) oneWay() {
	w := way{s.random.IntN(len(s.Nodes)), s.random.IntN(len(s.Nodes))}
	s.note("cut %v", w)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cut[w] = true
}

func (s *simulation) heal() {
	s.note("heal")
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.cut)
}

func (s *simulation) crashOne() {
	_, m := s.one()
	s.note("%s crashes", m.Name)
	m.Crash()
}

func (s *simulation) restartOne() {
	_, m := s.one()
	s.note("%s restarts", m.Name)
	m.Restart()
}

func (s *simulation) removeOne() {
	_, m := s.one()
	others := m.Peers.Others()
	if len(others) == 0 {
		return
	}
	gone := others[s.random.IntN(len(others))]
	_, err := m.RemoveAppliance(m.Ctx(), control.RemoveAppliance{Appliance: gone.ID.String()})
	s.note("%s removes %s: %v", m.Name, gone.Name, err)
	if err == nil {
		s.removed = append(s.removed, removedIdentity{m, gone.ID})
	}
}

func (s *simulation) renameOne() {
	_, m := s.one()
	name := fmt.Sprintf("%s%d", m.Name, s.random.IntN(1000))
	_, err := m.RenameAppliance(m.Ctx(), control.RenameAppliance{Name: name})
	s.note("%s is now %s: %v", m.Name, name, err)
}

func (s *simulation) keepOne() {
	_, m := s.one()
	if len(s.removed) == 0 {
		return
	}
	who := s.removed[s.random.IntN(len(s.removed))].id
	_, err := m.KeepAppliance(m.Ctx(), control.KeepAppliance{Appliance: who.String()})
	s.note("%s keeps %s: %v", m.Name, who.Short(), err)
	s.odd = true
}

// pair picks two random nodes. ok reports whether they differ and target considers source a member.
func (s *simulation) pair() (w way, source, target *meshtest.Member, ok bool) {
	w.from, source = s.one()
	w.to, target = s.one()
	return w, source, target, w.from != w.to && target.Members.Has(source.Identity.ID())
}

func (s *simulation) allowOne() {
	if w, source, target, ok := s.pair(); ok {
		_, err := target.AllowPool(target.Ctx(), control.AllowPool{Pool: "tank", Appliance: source.ID()})
		s.note("%s lets %s write: %v", target.Name, source.Name, err)
		if err == nil {
			s.granted[w] = append(s.granted[w], span{begin: time.Now()})
		}
	}
}

func (s *simulation) denyOne() {
	if w, source, target, ok := s.pair(); ok {
		_, err := target.DenyPool(target.Ctx(), control.DenyPool{Pool: "tank", Appliance: source.ID()})
		s.note("%s lets %s write no more: %v", target.Name, source.Name, err)
		for i := range s.granted[w] {
			if err == nil && s.granted[w][i].end.IsZero() {
				s.granted[w][i].end = time.Now()
			}
		}
	}
}

func (s *simulation) addOne() {
	w, source, target, ok := s.pair()
	if !ok {
		return
	}
	share := fmt.Sprintf("share-%d", len(s.log))
	source.NewShare(share, map[string]string{"one": share})
	_, err := target.AllowPool(target.Ctx(), control.AllowPool{Pool: "tank", Appliance: source.ID()})
	if err == nil {
		s.granted[w] = append(s.granted[w], span{begin: time.Now()})
	}
	_, more := source.AddTask(source.Ctx(), control.AddTask{
		Share: share, To: target.ID(), Pool: "tank", EverySeconds: 60,
	})
	s.note("%s sends %s to %s: %v, %v", source.Name, share, target.Name, err, more)
}
