package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"btrmesh/test/support/daemon"
)

// policyCost is the CPU time of a source and its two targets.
type policyCost struct{ add, edit time.Duration }

// benchPolicy compares the CPU time of a policy over few and over ten times as many shares.
func benchPolicy(ctx context.Context, o options, stdout, _ io.Writer) (err error) {
	site, err := newWorkspace(o.dir, 0.1) // the images hold little but metadata
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, site.close()) }()
	program, err := daemon.Build(ctx)
	if err != nil {
		return err
	}
	small := max(int(20*o.scale), 2)
	sizes := [2]int{small, small * growthFactor}
	var adds, edits [2][]time.Duration
	for range o.runs {
		for i, shares := range sizes {
			cost, err := samplePolicy(ctx, site, program, shares)
			if err != nil {
				return fmt.Errorf("%d shares: %w", shares, err)
			}
			adds[i] = append(adds[i], cost.add)
			edits[i] = append(edits[i], cost.edit)
		}
	}
	if _, err := fmt.Fprintf(stdout, "%-36s %10d %10d %6s %8s\n", "Median CPU ms, by shares", sizes[0], sizes[1], "ratio", "samples"); err != nil {
		return err
	}
	g := growth{out: stdout}
	if err := g.row("policy add, until all copies exist", adds); err != nil {
		return err
	}
	return g.row("policy edit", edits)
}

// samplePolicy applies and edits a policy in a new mesh.
func samplePolicy(ctx context.Context, site *workspace, program string, shares int) (cost policyCost, err error) {
	const copies, fileBytes = 2, 100
	f := new(fleet)
	defer func() { err = errors.Join(err, f.close(ctx)) }()
	if err := f.open(ctx, site, program, "policy", copies+1); err != nil {
		return cost, err
	}
	if err := f.addShares(0, shares, fileBytes); err != nil {
		return cost, err
	}
	source := f.members[0] // it trusts the others, because it invited them
	cost.add, err = f.cost(ctx, func() error {
		if err := source.run(ctx, "policy", "add", "all", "--all", "--copies", strconv.Itoa(copies), "--every", "1h"); err != nil {
			return err
		}
		return f.awaitCopies(ctx, source, shares*copies)
	})
	if err != nil {
		return cost, err
	}
	cost.edit, err = f.cost(ctx, func() error { return source.run(ctx, "policy", "edit", "all", "--keep-target", "last=3") })
	return cost, err
}

// cost returns the CPU time of work, including what the daemons do after they have answered.
func (f *fleet) cost(ctx context.Context, work func() error) (time.Duration, error) {
	before, err := f.awaitIdle(ctx)
	if err != nil {
		return 0, err
	}
	if err := work(); err != nil {
		return 0, err
	}
	after, err := f.awaitIdle(ctx)
	return after - before, err
}

// awaitIdle returns the CPU time of the daemons once they have almost stopped.
func (f *fleet) awaitIdle(ctx context.Context) (used time.Duration, err error) {
	const window = 200 * time.Millisecond
	err = pollEvery(ctx, window, "the daemons are idle", func() (bool, error) {
		last := used
		used, err = f.cpu()
		return used-last < window/100, err
	})
	return used, err
}
