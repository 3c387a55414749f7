package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"btrmesh/test/support/daemon"
)

// largeFiles is the number of files in the smaller of the two shares, at full scale.
const largeFiles = 100_000

// nestedCase is the case that varies the number of nested subvolumes instead of files.
const nestedCase = "nested"

func benchLarge(ctx context.Context, o options, stdout, stderr io.Writer) (err error) {
	cases, withNested, err := selectLargeCases(o.only)
	if err != nil {
		return err
	}
	machine, err := describeMachine(ctx)
	if err != nil {
		return err
	}
	program, err := daemon.Build(ctx)
	if err != nil {
		return err
	}
	site, err := newWorkspace(cmp.Or(o.dir, os.TempDir()), o.scale) // images in memory would never be cold
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, site.close()) }()

	if len(cases) > 0 {
		files := max(int(largeFiles*o.scale), filesPerFolder)
		small := &largeRig{size: files, log: stderr}
		large := &largeRig{size: files * growthFactor, log: stderr}
		for _, r := range []*largeRig{small, large} {
			if err := r.run(ctx, site, program, cases, o.runs); err != nil {
				return fmt.Errorf("%d files: %w", r.size, err)
			}
		}
		if err := printLarge(stdout, machine, small, large); err != nil {
			return err
		}
	}
	if !withNested {
		return nil
	}
	nested := growthCase{"nested subvolumes", 5, (*growth).nested}
	return nested.run(ctx, site, program, options{runs: o.runs, scale: 1}, stdout)
}

// selectLargeCases returns the cases in a list with commas. An empty list selects all.
func selectLargeCases(list string) (cases []largeCase, withNested bool, err error) {
	if list == "" {
		return largeCases(), true, nil
	}
	wanted := strings.Split(list, ",")
	known := []string{nestedCase}
	for _, c := range largeCases() {
		known = append(known, c.name)
		if slices.Contains(wanted, c.name) {
			cases = append(cases, c)
		}
	}
	for _, name := range wanted {
		if !slices.Contains(known, name) {
			return nil, false, fmt.Errorf("unknown case %q: use some of %s", name, strings.Join(known, ","))
		}
	}
	return cases, slices.Contains(wanted, nestedCase), nil
}

// printLarge prints a row for each job, in the order of their first samples.
func printLarge(w io.Writer, machine string, small, large *largeRig) error {
	t := &table{w: w}
	t.line("%s; cold caches; medians with %d and %d files, and their ratio\n", machine, small.size, large.size)
	t.line("%-30s %21s  %21s  %21s  %11s  %11s  %7s", "JOB", "SECONDS", "CPU SECONDS", "DISK READS", "SOURCE MiB", "TARGET MiB", "SAMPLES")
	for _, job := range small.jobs {
		a := summarizeCosts(small.costs[job])
		b := summarizeCosts(large.costs[job])
		t.line("%-30s %s  %s  %7d %7d %5.1f  %5d %5d  %5d %5d  %7d", job, secondsAndRatio(a.took, b.took), secondsAndRatio(a.cpu, b.cpu),
			a.reads, b.reads, float64(b.reads)/float64(max(a.reads, 1)),
			a.sourcePeak>>20, b.sourcePeak>>20, a.targetPeak>>20, b.targetPeak>>20, len(small.costs[job]))
	}
	return t.err
}

func secondsAndRatio(small, large time.Duration) string {
	return fmt.Sprintf("%7.2f %7.2f %5.1f", small.Seconds(), large.Seconds(), large.Seconds()/small.Seconds())
}

// summarizeCosts returns the medians of the times and reads, and the highest peaks.
func summarizeCosts(samples []jobCost) jobCost {
	var summary jobCost
	var took, cpu []time.Duration
	var reads []int64
	for _, s := range samples {
		took = append(took, s.took)
		cpu = append(cpu, s.cpu)
		reads = append(reads, s.reads)
		summary.sourcePeak = max(summary.sourcePeak, s.sourcePeak)
		summary.targetPeak = max(summary.targetPeak, s.targetPeak)
	}
	slices.Sort(reads)
	summary.reads = reads[len(reads)/2]
	summary.took = spreadOf(took).median
	summary.cpu = spreadOf(cpu).median
	return summary
}
