package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"

	"btrmesh/test/support/daemon"
)

// diskCosts has the samples of each job.
type diskCosts map[string][]diskCost

func benchDisks(ctx context.Context, o options, stdout, stderr io.Writer) (err error) {
	sets := slices.DeleteFunc(households(o.scale), func(h household) bool { return o.only != "" && o.only != h.name })
	if len(sets) == 0 {
		return fmt.Errorf("unknown data set %q: use household or many-files", o.only)
	}
	if _, err := findTool("restic"); err != nil {
		return fmt.Errorf("restic not found: %w", err)
	}
	machine, err := describeMachine(ctx)
	if err != nil {
		return err
	}
	program, err := programOf(ctx, o.release)
	if err != nil {
		return err
	}
	site, err := newWorkspace(o.dir, o.scale/2)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, site.close()) }()
	t := &table{w: stdout}
	t.line("%s; modelled disks, cold caches; medians of %d interleaved runs (min to max)", machine, o.runs)
	for _, h := range sets {
		costs, err := h.measure(ctx, filepath.Join(site.dir, h.name), program, o.runs, stderr)
		if err != nil {
			return fmt.Errorf("%s: %w", h.name, err)
		}
		costs.print(t, h.name)
	}
	return t.err
}

// programOf builds a commit, or the working tree for "".
func programOf(ctx context.Context, commit string) (string, error) {
	if commit == "" {
		return daemon.Build(ctx)
	}
	return daemon.BuildRelease(ctx, commit)
}

func (h household) measure(ctx context.Context, image, program string, runs int, log io.Writer) (diskCosts, error) {
	if err := h.createImage(ctx, image); err != nil {
		return nil, err
	}
	costs := diskCosts{}
	record := func(job string, cost diskCost) {
		costs[job] = append(costs[job], cost)
		_, _ = fmt.Fprintf(log, "%s: %s: %.1f s, %d seeks\n", h.name, job, cost.took.Seconds(), cost.seeks) // progress only
	}
	for range runs {
		for _, c := range diskCases() {
			if err := withDiskRig(ctx, diskRig{household: h, hasViewer: c.hasViewer, record: record}, image, program, c.run); err != nil {
				return nil, err
			}
		}
	}
	return costs, nil
}

func (costs diskCosts) seconds(job string) spread {
	var times []time.Duration
	for _, c := range costs[job] {
		times = append(times, c.took)
	}
	return spreadOf(times)
}

func (costs diskCosts) print(t *table, name string) {
	const format = "%-30s %24s %7s %9s  %s"
	t.line("\n"+format, name, "SECONDS", "SEEKS", "PEAK MIB", "RESULT")
	for _, row := range []struct {
		job     string
		against []string // the jobs with whose total time it is compared
		label   string
	}{
		{job: resticFirst},
		{vaultFirst, []string{resticFirst}, "restic"},
		{job: resticIncrement},
		{vaultIncrement, []string{resticIncrement}, "restic"},
		{job: nasFirst},
		{job: nasIncrement},
		{job: scrubJob},
		{verifyJob, []string{scrubJob}, "scrub"},
		{bothFirst, []string{nasFirst, vaultFirst}, "one after the other"},
		{twoVaultsFirst, []string{vaultFirst, vaultFirst}, "one after the other"},
		{job: limitedFirst},
		{job: vaultFirst + withViewer},
		{job: nasFirst + withViewer},
		{job: verifyJob + withViewer},
		{job: bothFirst + withViewer},
	} {
		var other spread
		for _, job := range row.against {
			other.median += costs.seconds(job).median
		}
		worst := worstOf(costs[row.job])
		var result string
		switch {
		case len(row.against) > 0:
			result = ratio(costs.seconds(row.job), other) + " of " + row.label
		case worst.longestRead > 0:
			result = fmt.Sprintf("%.1f MB/s, longest read %.2f s", worst.bytesPerSecond/1e6, worst.longestRead.Seconds())
		}
		t.line(format, row.job, costs.seconds(row.job), fmt.Sprint(worst.seeks), fmt.Sprint(worst.peakMemory>>20), result)
	}
}

// worstOf returns the worst value of each figure but the time.
func worstOf(samples []diskCost) diskCost {
	worst := samples[0]
	for _, c := range samples {
		worst.seeks = max(worst.seeks, c.seeks)
		worst.peakMemory = max(worst.peakMemory, c.peakMemory)
		worst.bytesPerSecond = min(worst.bytesPerSecond, c.bytesPerSecond)
		worst.longestRead = max(worst.longestRead, c.longestRead)
	}
	return worst
}
