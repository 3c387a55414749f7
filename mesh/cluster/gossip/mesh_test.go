package gossip

import (
	"flag"
	"fmt"
	"math"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/test/support/testtier"
)

var large = flag.Bool("mesh.large", false, "also measure a mesh of 1000 members, which takes about 40 minutes")

// measurement holds the results for one mesh size.
type measurement struct {
	members          int
	converged, known time.Duration
	packetBytes      float64 // per second and node, idle
	packets          float64
	streamBytes      float64
	wall, cpuTime    time.Duration
}

//test:full
func TestGossip_CostScalesLogarithmically(t *testing.T) {
	sizes := []int{4, 16, 64}
	switch {
	case *large:
		sizes = append(sizes, 256, 1000)
	case testing.Short() || raceEnabled:
		sizes = sizes[:2]
	case testtier.IsLong():
		sizes = append(sizes, 256)
	}
	var table strings.Builder
	fmt.Fprintln(&table, "members | converged | record known to all | "+
		"idle per node: packet B/s | packets/s | stream B/s | wall | processor")
	measured := make(map[int]measurement)
	for _, size := range sizes {
		begin, used := time.Now(), cpuTime(t)
		var r measurement
		inBubble(t, func(t *testing.T) {
			t.Helper()
			r = measure(t, size)
		})
		r.wall, r.cpuTime = time.Since(begin), cpuTime(t)-used
		measured[size] = r
		fmt.Fprintf(&table, "%7d | %9s | %19s | %25.0f | %9.2f | %10.0f | %s | %s\n", r.members, r.converged, r.known,
			r.packetBytes, r.packets, r.streamBytes, r.wall.Round(time.Millisecond), r.cpuTime.Round(time.Millisecond))
	}
	t.Logf("\n%s", table.String())
	for size, r := range measured {
		if r.known > 5*time.Second {
			t.Errorf("%d members: a record took %s to reach all", size, r.known)
		}
		base := measured[16]
		limit := base.packetBytes * math.Log2(float64(size)) / math.Log2(16) * 1.25
		if size > 16 && r.packetBytes > limit {
			t.Errorf("%d members: %.0f packet bytes/s per node, 16 members: %.0f", size, r.packetBytes, base.packetBytes)
		}
	}
}

// cpuTime returns the CPU time that this process has used.
func cpuTime(t *testing.T) time.Duration {
	t.Helper()
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		t.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

func measure(t *testing.T, size int) measurement {
	t.Helper()
	const idle = 2 * time.Minute
	s := newMesh(t, size)
	r := measurement{members: size}
	r.converged = s.until(2*time.Minute, s.converged)
	// Let the initial burst of liveness messages drain; they take priority over records. Each member
	// passes on the arrival of every other one, which takes about one round of gossip for each.
	time.Sleep(max(20*time.Second, time.Duration(size)*gossipInterval*5/4))
	r.known = s.spread(size/2, "a record", time.Minute)
	time.Sleep(10 * time.Second)
	packets, packetBytes, streamBytes := s.sent()
	time.Sleep(idle)
	p, pb, sb := s.sent()
	per := func(n int64) float64 { return float64(n) / idle.Seconds() / float64(size) }
	r.packets, r.packetBytes, r.streamBytes = per(p-packets), per(pb-packetBytes), per(sb-streamBytes)
	return r
}

func (s *sim) sent() (packets, packetBytes, streamBytes int64) {
	for _, n := range s.all() {
		packets += n.packets.Load()
		packetBytes += n.packetBytes.Load()
		streamBytes += n.streamBytes.Load()
	}
	return packets, packetBytes, streamBytes
}
