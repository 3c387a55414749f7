package main

import (
	"fmt"
	"io"
	"slices"
	"time"
)

// table prints rows immediately and stops after the first write error.
type table struct {
	w   io.Writer
	err error // first write error
}

func (t *table) line(format string, args ...any) {
	if t.err == nil {
		_, t.err = fmt.Fprintf(t.w, format+"\n", args...)
	}
}

const rowFormat = "%-10s  %10s  %-15s %22s  %22s  %6s"

func (t *table) head(machine, dir string, runs int) {
	t.line("%s; images in %s", machine, dir)
	t.line("seconds until on disk: median of %d interleaved runs (min to max)\n", runs)
	t.line(rowFormat, "DATA SET", "STREAM", "WHAT", "BTRFS-PROGS", "BTRMESH", "RATIO")
}

// rows prints the results of a comparison.
func (t *table) rows(r *comparison) {
	name, size := r.set.name, fmt.Sprintf("%.1f MiB", float64(r.bytes)/(1<<20))
	for _, p := range []part{partPipe, partReceive, partSend} {
		var stock, ours spread
		for i, c := range r.candidates {
			switch {
			case c.part != p:
			case c.stock:
				stock = spreadOf(timesOf(r.usages[i]))
			default:
				ours = spreadOf(timesOf(r.usages[i]))
			}
		}
		t.line(rowFormat, name, size, p, stock, ours, ratio(stock, ours))
		name, size = "", ""
	}
}

// legend explains the columns and data sets.
func (t *table) legend(sets []dataset) {
	t.line("\nRATIO is the btrfs-progs median divided by the btrmesh median. BTRFS-PROGS is `btrfs send | btrfs receive`")
	t.line("and a sync. BTRMESH does the daemon's work in one process, with checkpoints and a durable commit.")
	for _, s := range sets {
		t.line("%-10s  %s", s.name, s.description)
	}
}

func timesOf(usages []usage) []time.Duration {
	var times []time.Duration
	for _, b := range usages {
		times = append(times, b.took)
	}
	return times
}

// spread summarizes repeated measurements. The zero value means there were none.
type spread struct{ minimum, median, maximum time.Duration }

// spreadOf summarizes times. The median of an even count is the mean of the middle two.
func spreadOf(times []time.Duration) spread {
	if len(times) == 0 {
		return spread{}
	}
	times = slices.Sorted(slices.Values(times))
	n := len(times)
	return spread{times[0], (times[(n-1)/2] + times[n/2]) / 2, times[n-1]}
}

// String formats s in seconds, as in "7.06 (6.50 to 14.90)".
func (s spread) String() string {
	if s.median == 0 {
		return "-"
	}
	return fmt.Sprintf("%.2f (%.2f to %.2f)", s.median.Seconds(), s.minimum.Seconds(), s.maximum.Seconds())
}

func ratio(stock, ours spread) string {
	if stock.median == 0 || ours.median == 0 {
		return "-"
	}
	return fmt.Sprintf("%.2f", stock.median.Seconds()/ours.median.Seconds())
}
