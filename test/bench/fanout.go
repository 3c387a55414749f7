package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"
)

// maxTargets is the largest number of targets measured.
const maxTargets = 3

// fanout holds the measurements for one number of targets.
type fanout struct {
	times     []time.Duration // elapsed time until all targets have the snapshot
	processor []time.Duration // CPU time of the source daemon
}

// benchFanout measures one data set, "tree" unless another is named.
func benchFanout(ctx context.Context, o options, stdout, stderr io.Writer) error {
	if o.only == "" {
		o.only = "tree"
	}
	return overDatasets(ctx, o, func(g *workspace, sets []dataset, machine string) (err error) {
		set := &sets[0]
		if set.change != nil {
			return fmt.Errorf("data set %s is incremental; fanout needs a full one", set.name)
		}
		w := &transfer{workspace: g}
		defer func() { err = errors.Join(err, w.close(ctx)) }()
		if err := w.open(ctx, options{}); err != nil {
			return err
		}
		results, err := w.fanOut(ctx, set, o.runs, stderr)
		if err != nil {
			return err
		}
		t := table{w: stdout}
		t.fanoutRows(machine, set, o.runs, results)
		return t.err
	})
}

// fanOut measures one, two and three targets in each of the given number of runs.
func (w *transfer) fanOut(
	ctx context.Context, set *dataset, runs int, log io.Writer,
) (results [maxTargets]fanout, err error) {
	s, err := newSource(ctx, w.workspace, set)
	if err != nil {
		return results, err
	}
	defer func() { err = errors.Join(err, s.close()) }()
	for n := range runs {
		for i := range results {
			_, _ = fmt.Fprintf(log, "%s: run %d of %d, targets: %d\n", set.name, n+1, runs, i+1) // progress only
			if err := w.toTargets(ctx, s, i+1, &results[i]); err != nil {
				return results, err
			}
		}
	}
	return results, nil
}

// toTargets measures one run to n targets, all fresh.
func (w *transfer) toTargets(ctx context.Context, s *source, n int, r *fanout) (err error) {
	var targets []*volume
	defer func() {
		for _, f := range targets {
			err = errors.Join(err, f.close())
		}
	}()
	for range n {
		f, err := w.workspace.newVolume(s.set.mount)
		if err != nil {
			return err
		}
		targets = append(targets, f)
	}
	f, err := w.workspace.newCluster(ctx, w.program, w.netns.loopbacks(n+1), s.volume, targets...)
	defer func() { err = errors.Join(err, f.stop(ctx)) }()
	if err != nil {
		return err
	}
	if err := errors.Join(f.hold(ctx), s.pool.SyncFS()); err != nil {
		return err
	}
	return r.measure(ctx, f)
}

func (r *fanout) measure(ctx context.Context, f *cluster) error {
	before, err := timeOf(f.from.pid())
	if err != nil {
		return err
	}
	began := time.Now()
	if err := f.release(ctx); err != nil {
		return err
	}
	took := time.Since(began)
	after, err := timeOf(f.from.pid())
	r.times, r.processor = append(r.times, took), append(r.processor, after-before)
	return err
}

const fanoutFormat = "%-8s %22s %22s  %s"

func (t *table) fanoutRows(machine string, set *dataset, runs int, results [maxTargets]fanout) {
	t.line("%s", machine)
	t.line("one share, concurrent tasks: medians of %d runs (min to max); %s: %s\n", runs, set.name, set.description)
	t.line(fanoutFormat, "TARGETS", "SECONDS", "SOURCE CPU", "PER EXTRA TARGET")
	first := spreadOf(results[0].processor).median
	for i, r := range results {
		cpu, share := spreadOf(r.processor), "-"
		if i > 0 && first > 0 {
			share = fmt.Sprintf("%.0f %%", 100*float64(cpu.median-first)/float64(i)/float64(first))
		}
		t.line(fanoutFormat, fmt.Sprint(i+1), spreadOf(r.times), cpu, share)
	}
	t.line("\nSOURCE CPU is the source daemon's user and system time in seconds, excluding kernel threads.")
	t.line("PER EXTRA TARGET is the CPU time that each additional target adds, relative to the first.")
}
