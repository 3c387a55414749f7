package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
)

// benchReceive measures all data sets, or one, and prints the table.
func benchReceive(ctx context.Context, o options, stdout, stderr io.Writer) error {
	return overDatasets(ctx, o, func(g *workspace, sets []dataset, machine string) error {
		t := table{w: stdout}
		t.head(machine, g.dir, o.runs)
		for i := range sets {
			r := comparison{workspace: g, set: &sets[i], candidates: methods(), runs: o.runs, log: stderr}
			if err := r.all(ctx); err != nil {
				return fmt.Errorf("%s: %w", sets[i].name, err)
			}
			t.rows(&r)
		}
		t.legend(sets)
		return t.err
	})
}

// overDatasets calls measure with the selected data sets and a temporary workspace.
func overDatasets(
	ctx context.Context, o options, measure func(g *workspace, sets []dataset, machine string) error,
) (err error) {
	machine, err := describeMachine(ctx)
	if err != nil {
		return err
	}
	if o.tree == "" {
		if o.tree, err = goTree(ctx); err != nil {
			return err
		}
	}
	sets, err := selectDatasets(datasets(o.scale, o.tree), o.only)
	if err != nil {
		return err
	}
	g, err := newWorkspace(o.dir, o.scale)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, g.close()) }()
	return measure(g, sets, machine)
}

// comparison measures several methods on one data set.
type comparison struct {
	workspace  *workspace
	set        *dataset
	candidates []method
	runs       int
	log        io.Writer

	bytes  int64     // stream size
	usages [][]usage // indexed like candidates, then by run
}

// all measures every method once per round. Each round starts with a different method to reduce
// ordering effects.
func (r *comparison) all(ctx context.Context) (err error) {
	r.logf("filling")
	s, err := newSource(ctx, r.workspace, r.set)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.close()) }()
	r.bytes = s.bytes
	r.usages = make([][]usage, len(r.candidates))
	for n := range r.runs {
		r.logf("run %d of %d", n+1, r.runs)
		for i := range r.candidates {
			i = (i + n) % len(r.candidates)
			b, err := r.one(ctx, s, r.candidates[i])
			if err != nil {
				return fmt.Errorf("%s: %w", cmp.Or(r.candidates[i].name, string(r.candidates[i].part)), err)
			}
			r.usages[i] = append(r.usages[i], b)
		}
	}
	return nil
}

// one measures a method once on a fresh file system. For an incremental data set, that file system
// receives the parent snapshot first.
func (r *comparison) one(ctx context.Context, s *source, c method) (b usage, err error) {
	target, err := r.workspace.newVolume(r.set.mount)
	if err != nil {
		return b, err
	}
	defer func() { err = errors.Join(err, target.close()) }()
	e, err := c.ready(ctx, s, target)
	if e != nil && e.end != nil {
		defer func() { err = errors.Join(err, e.end()) }()
	}
	if err != nil {
		return b, err
	}
	if err := errors.Join(s.finishCleanup(ctx), target.pool.SyncFS()); err != nil {
		return b, err
	}
	return e.measure(ctx)
}

// finishCleanup makes the kernel free the snapshots of the previous run now, not during the next one.
// Waiting for the cleaner's timer would skew the result in a virtual machine, which returns its free memory
// to the host meanwhile.
func (s *source) finishCleanup(ctx context.Context) error {
	if err := runTool(ctx, "btrfs", "-q", "filesystem", "sync", s.pool.Path()); err != nil { // wakes the cleaner
		return err
	}
	return errors.Join(s.pool.AwaitFreed(ctx), s.pool.SyncFS())
}

func (r *comparison) logf(format string, args ...any) {
	_, _ = fmt.Fprintf(r.log, "%s: %s\n", r.set.name, fmt.Sprintf(format, args...)) // progress only
}
