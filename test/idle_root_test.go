//go:build root

package test

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

// usage holds the resources that a daemon has consumed since it started.
type usage struct {
	processor time.Duration
	sent      int64 // IP bytes
}

// etherHeader is the size of an Ethernet header, which the byte counters of a veth include.
const etherHeader = 14

// usage returns the daemon's CPU time and outgoing traffic. It reads the bridge's end of the veth pair,
// where that traffic counts as received.
func (a *appliance) usage() usage {
	a.t.Helper()
	return usage{processor: a.processorTime(), sent: a.counter("rx_bytes") - etherHeader*a.counter("rx_packets")}
}

func (a *appliance) counter(name string) int64 {
	a.t.Helper()
	return number(a.t, readText(a.t, filepath.Join("/sys/class/net", a.wire, "statistics", name)))
}

// tick is the unit of times in proc_pid_stat(5) on every Linux that Go runs on.
const tick = 10 * time.Millisecond

func (a *appliance) processorTime() time.Duration {
	a.t.Helper()
	text := readText(a.t, fmt.Sprintf("/proc/%d/stat", a.cmd.Process.Pid))
	fields := strings.Fields(text[strings.LastIndex(text, ")")+1:]) // starts at field 3, after the command name
	return time.Duration(number(a.t, fields[11])+number(a.t, fields[12])) * tick
}

// resident returns the resident memory of the daemon in bytes.
func (a *appliance) resident() int64 {
	a.t.Helper()
	fields := strings.Fields(readText(a.t, fmt.Sprintf("/proc/%d/statm", a.cmd.Process.Pid)))
	return number(a.t, fields[1]) * int64(os.Getpagesize())
}

func readText(tb testing.TB, path string) string {
	tb.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		tb.Fatal(err)
	}
	return string(text)
}

func number(tb testing.TB, text string) int64 {
	tb.Helper()
	n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	if err != nil {
		tb.Fatal(err)
	}
	return n
}

// BenchmarkIdleMesh measures the traffic and CPU time of the busiest of five idle appliances.
// It needs an idle machine.
func BenchmarkIdleMesh(b *testing.B) {
	const maxBytesPerSecond, maxCPUPercent = 700, 0.45
	l := newMesh(b, 5)
	for i, a := range l.nodes[:4] {
		a.replicates("share-"+a.name, l.nodes[i+1])
	}
	time.Sleep(2 * time.Second) // exclude the cleanup after the first runs
	var before []usage
	for _, a := range l.nodes {
		before = append(before, a.usage())
	}
	for b.Loop() {
		time.Sleep(time.Minute)
	}
	var sent, cpu float64
	for i, a := range l.nodes {
		after := a.usage()
		sent = max(sent, float64(after.sent-before[i].sent)/b.Elapsed().Seconds())
		cpu = max(cpu, 100*float64(after.processor-before[i].processor)/float64(b.Elapsed()))
	}
	b.ReportMetric(sent, "B/s")
	b.ReportMetric(cpu, "%-CPU")
	if sent > maxBytesPerSecond || cpu > maxCPUPercent {
		b.Errorf("idle: %.0f B/s and %.2f%% CPU, want at most %d and %.2f%%", sent, cpu, maxBytesPerSecond, maxCPUPercent)
	}
}
