package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"btrmesh/test/support/daemon"
)

// ownVault is the repository that the source appliance writes.
const ownVault = "vault"

// vaultRig is an appliance with a vault on a distant server.
type vaultRig struct {
	*workspace
	options
	program string
	netns   *netns
	server  *distantServer
	source  *volume
	owner   *appliance
	table   *table
}

func benchVault(ctx context.Context, o options, stdout, stderr io.Writer) error {
	cases := vaultCases()
	names := slices.Sorted(maps.Keys(cases))
	if o.only != "" {
		if cases[o.only] == nil {
			return fmt.Errorf("unknown data set %q: use one of %v", o.only, names)
		}
		names = []string{o.only}
	}
	for _, tool := range []string{"restic", "rclone"} {
		if _, err := findTool(tool); err != nil {
			return fmt.Errorf("%s not found: %w", tool, err)
		}
	}
	machine, err := describeMachine(ctx)
	if err != nil {
		return err
	}
	program, err := daemon.Build(ctx)
	if err != nil {
		return err
	}
	t := &table{w: stdout}
	t.line("%s; %v per request; medians of %d interleaved runs (min to max)\n", machine, requestDelay, o.runs)
	t.line(vaultRowFormat, "WORK", "TOOL", "SECONDS", "REQUESTS", "MB DOWN", "% OF NEEDED", "PEAK MB")
	for _, name := range names {
		_, _ = fmt.Fprintln(stderr, "preparing", name) // progress only
		r := &vaultRig{options: o, program: program, table: t}
		if err := r.run(ctx, cases[name]); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return t.err
}

// run sets up the rig for one case, and removes it again.
func (r *vaultRig) run(ctx context.Context, measure vaultCase) (err error) {
	if r.workspace, err = newWorkspace(r.options.dir, r.scale); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.close()) }()

	if r.netns, err = newNetns(ctx, ""); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.netns.close(ctx)) }()
	if r.server, err = startDistantServer(ctx, r.netns, r.path("served")); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.server.stop()) }()
	return r.withAppliance(ctx, "owner", "127.0.0.2", func(a *appliance, pool *volume) error {
		r.owner = a
		r.source = pool
		if err := a.run(ctx, "vault", "add", "cloud", vaultLocation(ownVault), "--key-file", r.path("key")); err != nil {
			return err
		}
		return measure(ctx, r)
	})
}

func (r *vaultRig) path(name string) string { return filepath.Join(r.workspace.dir, name) }

// withAppliance calls use with a new appliance and its empty pool.
func (r *vaultRig) withAppliance(ctx context.Context, name, address string, use func(*appliance, *volume) error) (err error) {
	pool, err := r.newVolume("")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, pool.close()) }()
	a, err := r.startAppliance(ctx, name, r.program, endpoint{r.netns, address}, pool)
	if err != nil {
		return err
	}
	return errors.Join(use(a, pool), a.stop())
}

// protect makes the first copies of all shares. Later runs start only on request.
func (r *vaultRig) protect(ctx context.Context, keep string) error {
	if err := r.owner.run(ctx, "policy", "add", "all", "--all", "--to", "cloud", "--every", "24h", "--keep-target", keep); err != nil {
		return err
	}
	return r.owner.run(ctx, "sync")
}

// restic runs restic on a repository of the server, and returns its output.
func (r *vaultRig) restic(ctx context.Context, repository string, args ...string) ([]byte, error) {
	return r.resticAt(ctx, vaultLocation(repository), args...)
}

func (r *vaultRig) resticAt(ctx context.Context, location string, args ...string) ([]byte, error) {
	common := []string{"--quiet", "--repo", location, "--password-file", r.path("key"), "--cache-dir", r.path("cache")}
	out, err := r.netns.command(ctx, "restic", append(common, args...)...).CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("restic %v: %w: %s", args, err, out)
	}
	return out, nil
}

const vaultRowFormat = "%-32s %-8s %22s  %8s  %7s  %11s  %7s"

// report prints the medians of some measurements.
func (r *vaultRig) report(work, tool string, costs []vaultCost) {
	var times []time.Duration
	for _, c := range costs {
		times = append(times, c.took)
	}
	median := func(of func(vaultCost) int64) string {
		var values []int64
		for _, c := range costs {
			values = append(values, of(c))
		}
		slices.Sort(values)
		if middle := values[len(values)/2]; middle > 0 {
			return fmt.Sprint(middle)
		}
		return "-"
	}
	r.table.line(vaultRowFormat, work, tool, spreadOf(times), median(func(c vaultCost) int64 { return c.requests }),
		median(func(c vaultCost) int64 { return c.downloaded / 1e6 }), median(vaultCost.percentOfNeeded),
		median(func(c vaultCost) int64 { return c.memory / 1e6 }))
}

func (c vaultCost) percentOfNeeded() int64 {
	if c.needed == 0 {
		return 0
	}
	return 100 * c.downloaded / c.needed
}

// compare measures btrmesh and restic in turn, and prints the results. restic may be nil.
func (r *vaultRig) compare(ctx context.Context, work string, btrmesh, restic func(context.Context) (vaultCost, error)) error {
	var ours, theirs []vaultCost
	for range r.runs {
		cost, err := btrmesh(ctx)
		if err != nil {
			return err
		}
		ours = append(ours, cost)
		if restic == nil {
			continue
		}
		if cost, err = restic(ctx); err != nil {
			return err
		}
		theirs = append(theirs, cost)
	}
	r.report(work, "btrmesh", ours)
	if restic != nil {
		r.report("", "restic", theirs)
	}
	return nil
}
