package main

import (
	"fmt"
	"slices"
)

const wanFormat = "%-8s  %-14s %24s  %10s  %10s  %10s"

func (t *table) wanHead(machine, tools string, size, runs int) {
	t.line("%s; %s", machine, tools)
	t.line("%.1f MB of incompressible data over %d Mbit/s, round trip %v, queue %v: "+
		"medians of %d interleaved runs (min to max)\n",
		float64(size)/1e6, wanRate/1_000_000, 2*wanDelay, wanQueue, runs)
	t.line(wanFormat, "LOSS", "METHOD", "SECONDS", "MB/S", "OF LINE", "WIRE/DATA")
}

func (t *table) wanRow(loss float64, way string, size int, r wanResult) {
	times := spreadOf(r.times)
	if times.median == 0 {
		return
	}
	rate := float64(size) / times.median.Seconds()
	wire := slices.Sorted(slices.Values(r.wire))[len(r.wire)/2]
	t.line(wanFormat, fmt.Sprintf("%.1f %%", 100*loss), way, times, fmt.Sprintf("%.2f", rate/1e6),
		fmt.Sprintf("%.1f %%", 100*rate*8/wanRate), fmt.Sprintf("%.3f", float64(wire)/float64(size)))
}

func (t *table) wanLegend() {
	t.line("\nSECONDS runs from the start of `task run --wait` or `btrfs send | ssh | btrfs receive` until data is on disk.")
	t.line("OF LINE is throughput over that whole time, relative to the IP line rate; headers limit TCP to 96 %%.")
	t.line("WIRE/DATA includes the source's headers and retransmissions. LOSS is random packet loss in both directions.")
}
