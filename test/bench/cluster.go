package main

import (
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"

	"btrmesh/mesh/core/control"
)

// endpoint is the network location of a daemon.
type endpoint struct {
	netns   *netns
	address string // without the port
}

// cluster is a source paired with its targets. Each target has a task named after it.
type cluster struct {
	from   *appliance
	to     []*appliance
	source *volume
	added  bool // the tasks have been created
}

// newCluster starts one daemon per volume, assigning the endpoints in order, source first. The
// caller must stop the cluster even if there is an error.
func (g *workspace) newCluster(
	ctx context.Context, program string, endpoints []endpoint, source *volume, targets ...*volume,
) (f *cluster, err error) {
	f = &cluster{source: source}
	if f.from, err = g.startAppliance(ctx, "from", program, endpoints[0], source); err != nil {
		return f, err
	}
	for i, target := range targets {
		a, err := g.startAppliance(ctx, fmt.Sprintf("to%d", i+1), program, endpoints[i+1], target)
		if err != nil {
			return f, err
		}
		f.to = append(f.to, a)
		if err := a.join(ctx, f.from); err != nil {
			return f, err
		}
	}
	return f, nil
}

// pids returns the process IDs of all daemons.
func (f *cluster) pids() []int {
	all := []int{f.from.pid()}
	for _, a := range f.to {
		all = append(all, a.pid())
	}
	return all
}

// hold pauses replication. The first call also creates the tasks.
func (f *cluster) hold(ctx context.Context) error {
	_, err := control.Call(ctx, f.from.client, control.RouteService, control.SetService{On: false})
	if err != nil || f.added {
		return err
	}
	f.added = true
	for _, a := range f.to {
		_, err := control.Call(ctx, f.from.client, control.RouteTaskAdd, control.AddTask{
			Share: shareName, To: a.name, Pool: poolName, Name: a.name,
			EverySeconds: 86400, KeepTarget: "2",
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// release resumes replication, runs all tasks concurrently and waits for them.
func (f *cluster) release(ctx context.Context) error {
	if _, err := control.Call(ctx, f.from.client, control.RouteService, control.SetService{On: true}); err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	for _, a := range f.to {
		g.Go(func() error { return f.from.run(ctx, "task", "run", a.name, "--wait") })
	}
	return g.Wait()
}

// stop stops all daemons and removes their data from the source volume.
func (f *cluster) stop(ctx context.Context) error {
	var errs []error
	for _, a := range append(f.to, f.from) {
		if a != nil {
			errs = append(errs, a.stop())
		}
	}
	return errors.Join(append(errs, f.source.removeDaemonData(ctx))...)
}
