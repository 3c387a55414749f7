//go:build root

package connect

import (
	"path/filepath"
	"testing"
	"time"

	"btrmesh/test/internal/lab"
)

// usage holds the resources that a daemon has consumed since it started.
type usage struct {
	processor time.Duration
	sent      int64 // IP bytes
}

// etherHeader is the size of an Ethernet header, which the byte counters of a veth include.
const etherHeader = 14

// usageOf returns the daemon's CPU time and outgoing traffic. It reads the bridge's end of the veth pair,
// where that traffic counts as received.
func usageOf(a *lab.Appliance) usage {
	a.T.Helper()
	return usage{processor: a.ProcessorTime(), sent: counter(a, "rx_bytes") - etherHeader*counter(a, "rx_packets")}
}

func counter(a *lab.Appliance, name string) int64 {
	a.T.Helper()
	return lab.Number(a.T, lab.ReadText(a.T, filepath.Join("/sys/class/net", a.Wire, "statistics", name)))
}

// BenchmarkIdleMesh measures the traffic and CPU time of the busiest of five idle appliances.
// It needs an idle machine.
func BenchmarkIdleMesh(b *testing.B) {
	const maxBytesPerSecond, maxCPUPercent = 700, 0.45
	l := lab.NewMesh(b, 5)
	for i, a := range l.Nodes[:4] {
		a.Replicates("share-"+a.Name, l.Nodes[i+1])
	}
	time.Sleep(2 * time.Second) // exclude the cleanup after the first runs
	var before []usage
	for _, a := range l.Nodes {
		before = append(before, usageOf(a))
	}
	for b.Loop() {
		time.Sleep(time.Minute)
	}
	var sent, cpu float64
	for i, a := range l.Nodes {
		after := usageOf(a)
		sent = max(sent, float64(after.sent-before[i].sent)/b.Elapsed().Seconds())
		cpu = max(cpu, 100*float64(after.processor-before[i].processor)/float64(b.Elapsed()))
	}
	b.ReportMetric(sent, "B/s")
	b.ReportMetric(cpu, "%-CPU")
	if sent > maxBytesPerSecond || cpu > maxCPUPercent {
		b.Errorf("idle: %.0f B/s and %.2f%% CPU, want at most %d and %.2f%%", sent, cpu, maxBytesPerSecond, maxCPUPercent)
	}
}
