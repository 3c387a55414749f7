//go:build root

package connect

import (
	"path/filepath"
	"testing"
	"time"

	"btrmesh/test/support/lab"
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

// BenchmarkIdleMesh measures the busiest of five idle appliances: its traffic, and its CPU time beside that of the previous release.
func BenchmarkIdleMesh(b *testing.B) {
	const maxBytesPerSecond = 700
	previous := startIdleMesh(b, lab.PreviousRelease().Binary(b))
	current := startIdleMesh(b, lab.Program(b))
	time.Sleep(2 * time.Second) // exclude the cleanup after the first runs
	previousPeak := meterBusiest(previous)
	currentPeak := meterBusiest(current)
	for b.Loop() {
		time.Sleep(4 * time.Minute) // Go collects the garbage of an idle process every two minutes
	}
	used := currentPeak()
	lab.CompareCPU(b, used.processor, previousPeak().processor)
	sent := float64(used.sent) / b.Elapsed().Seconds()
	b.ReportMetric(sent, "B/s")
	if sent > maxBytesPerSecond {
		b.Errorf("idle: %.0f B/s, want at most %d", sent, maxBytesPerSecond)
	}
}

func startIdleMesh(b *testing.B, program string) *lab.Lab {
	b.Helper()
	l := lab.NewMeshOf(b, program, 5)
	for i, a := range l.Nodes[:4] {
		a.Replicates("share-"+a.Name, l.Nodes[i+1])
	}
	return l
}

// meterBusiest returns a function that gives the most that any appliance has used of each resource since this call.
func meterBusiest(l *lab.Lab) func() usage {
	var before []usage
	for _, a := range l.Nodes {
		before = append(before, usageOf(a))
	}
	return func() usage {
		var most usage
		for i, a := range l.Nodes {
			after := usageOf(a)
			most.sent = max(most.sent, after.sent-before[i].sent)
			most.processor = max(most.processor, after.processor-before[i].processor)
		}
		return most
	}
}
