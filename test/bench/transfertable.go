package main

import (
	"fmt"
	"slices"
	"time"
)

const transferFormat = "%-10s  %10s  %-18s %22s  %5s  %10s  %8s  %8s"

func (t *table) transferHead(machine, tools, dir string, o options) {
	t.line("%s; %s; images in %s", machine, tools, dir)
	t.line("end to end over %s: medians of %d interleaved runs (min to max)\n", describeLink(o.mbit), o.runs)
	t.line(transferFormat, "DATA SET", "STREAM", "METHOD", "SECONDS", "RATIO", "WIRE", "CPU", "MACHINE")
}

// transferRows prints the results of a comparison whose last method is btrmesh.
func (t *table) transferRows(r *comparison) {
	ours := spreadOf(timesOf(r.usages[len(r.usages)-1]))
	name, size := r.set.name, mebibytes(r.bytes)
	for i, c := range r.candidates {
		times := spreadOf(timesOf(r.usages[i]))
		ratio := ratio(times, ours)
		if !c.stock {
			ratio = ""
		}
		t.line(transferFormat, name, size, c.name, times, ratio, wireOf(r.usages[i]),
			seconds(r.usages[i], func(b usage) time.Duration { return b.processor }),
			seconds(r.usages[i], func(b usage) time.Duration { return b.machine }))
		name, size = "", ""
	}
}

func (t *table) transferLegend(sets []dataset) {
	t.line("\nSECONDS includes the snapshot and a sync. RATIO is the method's median divided by the btrmesh median.")
	t.line("WIRE is IP bytes in both directions. CPU is seconds used by the processes on both sides. MACHINE is the busy")
	t.line("time of all CPUs, including kernel threads (writeback, checksums, compression) and unrelated processes.")
	t.line("Methods: local `btrfs send | btrfs receive`; `btrfs send | zstd -1 | ssh | zstd -d | btrfs receive` with")
	t.line("cipher %s; and two daemons, from the start of the task until `task run --wait` returns.", cipher)
	for _, s := range sets {
		t.line("%-10s  %s", s.name, s.description)
	}
}

// smallRows prints the durations of small runs.
func (t *table) smallRows(s smallRuns) {
	t.line("\nMilliseconds, medians of %d (min to max), in a share of %d files", len(s.changed), smallFiles)
	t.line("one change of 4 KiB, `task run --wait` to its end        %s", milliseconds(s.changed))
	t.line("the same, from the task history                          %s", milliseconds(s.changedTook))
	t.line("nothing changed, `task run --wait` to its end            %s", milliseconds(s.unchanged))
	t.line("the same, from the task history                          %s", milliseconds(s.unchangedTook))
}

func mebibytes(n int64) string { return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20)) }

// wireOf formats the median number of bytes transferred.
func wireOf(usages []usage) string {
	var all []int64
	for _, b := range usages {
		all = append(all, b.wire)
	}
	slices.Sort(all)
	if len(all) == 0 || all[len(all)/2] == 0 {
		return "-"
	}
	return mebibytes(all[len(all)/2])
}

func seconds(usages []usage, of func(usage) time.Duration) string {
	var all []time.Duration
	for _, b := range usages {
		all = append(all, of(b))
	}
	return fmt.Sprintf("%.2f", spreadOf(all).median.Seconds())
}

func milliseconds(times []time.Duration) string {
	s := spreadOf(times)
	ms := func(d time.Duration) float64 { return d.Seconds() * 1000 }
	return fmt.Sprintf("%.1f (%.1f to %.1f)", ms(s.median), ms(s.minimum), ms(s.maximum))
}
