package gossip

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"btrmesh/certs"
)

func TestGossip_ShutdownIsAnnounced(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		t.Helper()
		s := newConverged(t, 5)
		begin := time.Now()
		s.leave(4)
		s.until(time.Second, s.converged)
		if took := time.Since(begin); took > leaveTimeout+time.Second {
			t.Errorf("leaving took %s", took)
		}
	})
}

func TestGossip_RestartedMemberRejoins(t *testing.T) {
	for _, down := range []time.Duration{100 * time.Millisecond, 15 * time.Second, 5 * time.Minute} {
		t.Run(down.String(), func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				t.Helper()
				s := newConverged(t, 5)
				s.kill(4)
				time.Sleep(down)
				s.start(4)
				took := s.until(10*time.Second, s.converged)
				time.Sleep(medianDetection)
				s.until(0, s.converged)
				t.Logf("down for %s: seen by all members after %s", down, took)
			})
		})
	}
}

//test:full
func TestGossip_PartitionHeals(t *testing.T) {
	for _, size := range []int{2, 4, 5, 16} {
		for _, cut := range []time.Duration{12 * time.Second, 90 * time.Second, 10 * time.Minute} {
			t.Run(fmt.Sprint(size, cut), func(t *testing.T) {
				inBubble(t, func(t *testing.T) {
					t.Helper()
					partition(t, size, cut)
				})
			})
		}
	}
}

func partition(t *testing.T, size int, cut time.Duration) {
	t.Helper()
	s := newConverged(t, size)
	side := func(id certs.ID) bool { return slices.Index(s.ids, id) < size/2 }
	apart := func(n *node) bool {
		return n.answering(func(id certs.ID) bool { return side(id) == side(n.id) })
	}
	s.setCut(func(from, to certs.ID) bool { return side(from) != side(to) })
	begin := time.Now()
	found := s.until(time.Minute, apart)
	time.Sleep(cut - time.Since(begin))
	s.addRecord(0, "added during the partition")
	s.setCut(nil)
	healed := s.until(time.Minute, s.converged)
	known := s.until(time.Minute, func(n *node) bool { return n.records.has("added during the partition") })
	t.Logf("%d members: other half dead after %s, healed after %s, record known after another %s", size, found,
		healed, known)
}

func TestGossip_ToleratesOneWayPartition(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		t.Helper()
		s := newConverged(t, 4)
		s.setCut(func(from, to certs.ID) bool { return from == s.ids[0] && to == s.ids[1] })
		time.Sleep(5 * time.Minute)
		s.wantNoFalseDeaths()
		s.spread(0, "around the cut", 5*time.Second)
	})
}

//test:full
func TestGossip_ToleratesSlowMember(t *testing.T) {
	for _, size := range []int{2, 3, 8} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				t.Helper()
				s := newConverged(t, size)
				s.setDelay(func(from, _ certs.ID) time.Duration {
					if from == s.ids[0] {
						return 500 * time.Millisecond
					}
					return 0
				})
				time.Sleep(10 * time.Minute)
				s.wantNoFalseDeaths()
			})
		})
	}
}

// Each stall ends a second before the earliest suspicion can expire. The refutation travels to random members, so
// it misses one in rare cases. The test therefore limits the share of stalls that count as a failure.
func TestGossip_ToleratesShortStalls(t *testing.T) {
	const stalls, maxMisjudged = 20, 2
	for _, size := range []int{5, 8} {
		inBubble(t, func(t *testing.T) {
			t.Helper()
			s := newConverged(t, size)
			misjudged := 0
			for range stalls {
				before := s.reportedDeaths()
				stall := time.Now().Add(2500 * time.Millisecond)
				s.setDelay(func(from, to certs.ID) time.Duration {
					if from == s.ids[0] || to == s.ids[0] {
						return max(0, time.Until(stall))
					}
					return 0
				})
				time.Sleep(15 * time.Second)
				s.until(time.Minute, s.converged)
				if s.reportedDeaths() > before {
					misjudged++
				}
			}
			if misjudged > maxMisjudged {
				t.Errorf("%d of %d stalls in a mesh of %d counted as a failure, want at most %d", misjudged, stalls, size, maxMisjudged)
			}
		})
	}
}

// reportedDeaths counts how often any member has reported another as dead.
func (s *sim) reportedDeaths() (deaths int) {
	for _, n := range s.all() {
		for _, other := range s.all() {
			for _, isAlive := range n.changesFor(other.id) {
				if !isAlive {
					deaths++
				}
			}
		}
	}
	return deaths
}

func TestGossip_ToleratesPacketLoss(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		t.Helper()
		s := newConverged(t, 8)
		s.setLoss(0.1)
		for i := range 20 {
			s.spread(i%8, fmt.Sprint("record ", i), 10*time.Second)
			time.Sleep(10 * time.Second)
		}
		s.wantNoFalseDeaths()
	})
}

// wantNoFalseDeaths fails the test if any node ever reported a running member as dead.
func (s *sim) wantNoFalseDeaths() {
	s.t.Helper()
	for _, n := range s.all() {
		for _, other := range s.all() {
			if slices.Contains(n.changesFor(other.id), false) {
				s.t.Errorf("%s reported %s as dead", n.id.Short(), other.id.Short())
			}
		}
	}
}
