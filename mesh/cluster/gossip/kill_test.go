package gossip

import (
	"flag"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"
)

// medianDetection is the limit for the median time until all members detect a failure.
const medianDetection = 10 * time.Second

var kills = flag.Int("mesh.kills", 10, "members to kill in a mesh of each size, one after another")

// worstCaseDetection returns the longest time until all members detect a failure. The
// failed member may be probed first in one round and last in the next, 2n-3 probes
// later. With two members, memberlist occasionally skips a probe between rounds. The
// probe itself, the suspicion timeout and one second to notify all members are added.
func worstCaseDetection(size int) time.Duration {
	probes := float64(max(2, 2*size-3)+1) + max(1, math.Log10(float64(size)))
	return time.Duration(probes*float64(probeInterval)) + time.Second
}

//test:full
func TestGossip_FailureDetectionTime(t *testing.T) {
	sizes := []int{2, 3, 5, 8, 32}
	if testing.Short() || raceEnabled {
		sizes = sizes[:4]
	}
	for _, size := range sizes {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				t.Helper()
				wantDeadInTime(t, killSome(t, size, *kills), worstCaseDetection(size))
			})
		})
	}
}

func wantDeadInTime(t *testing.T, took []time.Duration, limit time.Duration) {
	t.Helper()
	slices.Sort(took)
	at := func(share float64) time.Duration { return took[int(share*float64(len(took)-1))] }
	t.Logf("%d kills: detected by all after %s to %s, median %s, 90 %% %s, 99 %% %s; worst case %s",
		len(took), took[0], at(1), at(.5), at(.9), at(.99), limit)
	if at(1) > limit || at(.5) > medianDetection {
		t.Errorf("median detection time %s, maximum %s; want at most %s and %s", at(.5), at(1), medianDetection, limit)
	}
}

// killSome kills and restarts random members in turn. It returns how long each failure
// took to be detected by all members.
func killSome(t *testing.T, size, times int) (took []time.Duration) {
	t.Helper()
	s := newConverged(t, size)
	for range times {
		time.Sleep(20*time.Second + time.Duration(s.float()*float64(10*time.Second)))
		gone := int(s.float() * float64(size))
		begin := time.Now()
		s.kill(gone) // this blocks, so the clock starts first
		s.until(worstCaseDetection(size)+time.Minute, func(n *node) bool { return !n.g.Answering()[s.ids[gone]] })
		took = append(took, time.Since(begin))
		s.start(gone)
		s.until(time.Minute, s.converged)
	}
	return took
}
