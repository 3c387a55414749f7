package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"syscall"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/daemon"

	"golang.org/x/sync/errgroup"
)

const (
	starveSlice   = 10 * time.Millisecond // how long a starved daemon runs at a time
	recoveryTime  = 2 * time.Minute
	maxQuietRatio = 1.5 // of the cost before the starvation
)

// starveOptions are the flags of the starve benchmark.
type starveOptions struct {
	members int
	length  time.Duration
	stop    time.Duration
}

func (o *starveOptions) register(f *flag.FlagSet) {
	f.IntVar(&o.members, "members", 30, "size of the mesh")
	f.DurationVar(&o.length, "for", 5*time.Minute, "length of the starvation")
	f.DurationVar(&o.stop, "stop", 20*time.Second, "longest time for which a daemon is stopped between two slices of 10 ms")
}

// benchStarve compares an idle mesh before and after a starvation. It fails unless the mesh is quiet again and has moved no copy.
func benchStarve(ctx context.Context, o options, stdout, stderr io.Writer) (err error) {
	size := o.starve.members
	if size <= idleCopies || size > maxMembers || o.starve.stop <= 0 {
		return fmt.Errorf("-members must be from %d to %d, and -stop above 0", idleCopies+1, maxMembers)
	}
	site, err := newWorkspace(o.dir, float64(size)/100)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, site.close()) }()
	program, err := daemon.Build(ctx)
	if err != nil {
		return err
	}
	f := new(fleet)
	defer func() { err = errors.Join(err, f.close(ctx)) }()
	o.idle.window = time.Minute
	b := &idleBench{options: o, fleets: []*fleet{f}, out: &table{w: stdout}, progress: &table{w: stderr}, began: time.Now()}
	if err := f.open(ctx, site, program, "starve", size); err != nil {
		return err
	}
	if err := f.replicateAll(ctx); err != nil {
		return err
	}
	b.note("%d members have their copies", size)

	b.out.line("Per member, in one minute; the last three columns are totals")
	b.out.line("%-7s %9s %11s %8s %6s %9s", "PHASE", "BYTES/S", "CPU MS/MIN", "OFFLINE", "MOVED", "WARNINGS")
	before, err := b.phase(ctx, "before", defaultSettle)
	if err != nil {
		return err
	}
	if err := f.starve(ctx, o.starve); err != nil {
		return err
	}
	b.note("the starvation has ended")
	after, err := b.phase(ctx, "after", recoveryTime)
	if err != nil {
		return err
	}
	ratio := max(after.bytesPerSecond/before.bytesPerSecond, after.cpuPerMinute/before.cpuPerMinute)
	if ratio > maxQuietRatio || after.moved > 0 || after.warnings > 0 {
		return fmt.Errorf("the mesh has not recovered: %.1f times the cost, %d moved copies, %d warnings", ratio, after.moved, after.warnings)
	}
	return b.out.err
}

// starvePhase describes the mesh before or after the starvation.
type starvePhase struct {
	idleCost
	offline  int // how often a member has taken another for offline so far
	moved    int // tasks beyond those that the policies need
	warnings int // of the first member
}

// phase waits, measures the only mesh and prints a row.
func (b *idleBench) phase(ctx context.Context, name string, wait time.Duration) (p starvePhase, err error) {
	if err := pause(ctx, wait); err != nil {
		return p, err
	}
	costs, err := b.sample(ctx)
	if err != nil {
		return p, err
	}
	p.idleCost = costs[0]
	members := b.fleets[0].members
	for _, a := range members {
		tasks, err := control.Call(ctx, a.client, control.RouteTasks, control.TasksRequest{})
		if err != nil {
			return p, err
		}
		p.moved += max(len(tasks.Value)-idleShares*idleCopies, 0)
		p.offline += strings.Count(a.config.Log(), "appliance.offline")
	}
	status, err := control.Call(ctx, members[0].client, control.RouteStatus, control.StatusRequest{})
	if err != nil {
		return p, err
	}
	for _, w := range status.Value.Warnings {
		if w.Level != control.Note {
			p.warnings++
			b.note("warning: %s", w.Text)
		}
	}
	b.out.line("%-7s %9.0f %11.0f %8d %6d %9d", name, p.bytesPerSecond, p.cpuPerMinute, p.offline, p.moved, p.warnings)
	return p, nil
}

// starve withholds the CPU from each daemon by stopping it for random times. That leaves the machine free.
func (f *fleet) starve(ctx context.Context, o starveOptions) error {
	starving, cancel := context.WithTimeout(ctx, o.length)
	defer cancel()
	var g errgroup.Group
	for _, a := range f.members {
		g.Go(func() error {
			for pause(starving, starveSlice) == nil {
				if err := a.process.Signal(syscall.SIGSTOP); err != nil {
					return fmt.Errorf("stop %s: %w", a.name, err)
				}
				_ = pause(starving, rand.N(o.stop)) // the daemon continues in any case
				if err := a.process.Signal(syscall.SIGCONT); err != nil {
					return fmt.Errorf("continue %s: %w", a.name, err)
				}
			}
			return nil
		})
	}
	return errors.Join(g.Wait(), ctx.Err())
}
