package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"btrmesh/test/support/daemon"
)

// growthFactor is the size of the large case relative to the small one.
const growthFactor = 10

// growth compares the CPU time of the same work on a small and a large rig.
type growth struct {
	rigs [2]*rig // small, large
	runs int
	out  io.Writer
}

// growthCase measures how costs depend on one quantity.
type growthCase struct {
	name    string
	small   int
	measure func(*growth, context.Context) error
}

func benchGrowth(ctx context.Context, o options, stdout, _ io.Writer) (err error) {
	var cases []growthCase
	for _, c := range []growthCase{
		{"snapshots", 35, (*growth).snapshots},
		{"tasks", 20, (*growth).tasks},
		{"files", 30_000, (*growth).files},
		{"shares", 20, (*growth).shares},
	} {
		if o.only == "" || o.only == c.name {
			cases = append(cases, c)
		}
	}
	if len(cases) == 0 {
		return fmt.Errorf("unknown data set %q: use snapshots, tasks, files or shares", o.only)
	}
	site, err := newWorkspace(o.dir, o.scale/4) // the images hold little but metadata
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, site.close()) }()
	program, err := daemon.Build(ctx)
	if err != nil {
		return err
	}
	for _, c := range cases {
		if err := c.run(ctx, site, program, o, stdout); err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
	}
	return nil
}

func (c growthCase) run(ctx context.Context, site *workspace, program string, o options, out io.Writer) (err error) {
	small := max(int(float64(c.small)*o.scale), 2)
	g := &growth{rigs: [2]*rig{{size: small}, {size: small * growthFactor}}, runs: o.runs, out: out}
	defer func() { err = errors.Join(err, g.rigs[0].close(ctx), g.rigs[1].close(ctx)) }()
	if err := g.each(func(r *rig) error { return r.open(ctx, site, program) }); err != nil {
		return err
	}
	_, err = fmt.Fprintf(out, "\n%-36s %10d %10d %6s %8s\n",
		"Median CPU ms, by "+c.name, g.rigs[0].size, g.rigs[1].size, "ratio", "samples")
	if err != nil {
		return err
	}
	return c.measure(g, ctx)
}

func (g *growth) each(do func(*rig) error) error {
	for _, r := range g.rigs {
		if err := do(r); err != nil {
			return err
		}
	}
	return nil
}

// compare samples the rigs in turn and prints a row for the source, the target and their sum.
func (g *growth) compare(name string, samples int, sample func(*rig) (cpuTimes, error)) error {
	var source, target, both [2][]time.Duration
	for range samples {
		for i, r := range g.rigs {
			t, err := sample(r)
			if err != nil {
				return fmt.Errorf("%s at size %d: %w", name, r.size, err)
			}
			source[i] = append(source[i], t.source)
			target[i] = append(target[i], t.target)
			both[i] = append(both[i], t.source+t.target)
		}
	}
	return errors.Join(g.row(name, both), g.row("  source", source), g.row("  target", target))
}

func (g *growth) row(name string, times [2][]time.Duration) error {
	small, large := spreadOf(times[0]).median.Seconds(), spreadOf(times[1]).median.Seconds()
	_, err := fmt.Fprintf(g.out, "%-36s %10.1f %10.1f %6.2f %8d\n", name, small*1e3, large*1e3, large/small,
		len(times[0]))
	return err
}
