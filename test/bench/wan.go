package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/daemon"
	"btrmesh/test/support/shaper"
)

// The simulated link has a 50 ms round trip and a 50 ms queue.
const (
	wanRate  = 100_000_000 // bit/s at the IP layer
	wanDelay = 25 * time.Millisecond
	wanQueue = 50 * time.Millisecond
	wanBytes = 150_000_000 // incompressible bytes sent per run
)

// wanLosses returns the packet loss rates to measure. Each applies in both directions.
func wanLosses(o options) []float64 {
	if o.loss >= 0 {
		return []float64{o.loss}
	}
	return []float64{0, 0.001, 0.01}
}

// wan is a source and a target connected by a simulated WAN link.
type wan struct {
	*transfer
	far            *netns // the target's namespace
	line           *shaper.Line
	source, target *volume
	cluster        *cluster
	bytes          int
	runs           int // number of runs started
}

// wanMethod is one way to transfer data over the link.
type wanMethod struct {
	name  string
	ready func(ctx context.Context) error // optional setup, not measured
	run   func(ctx context.Context) error
}

// benchWAN measures each method separately at each loss rate.
func benchWAN(ctx context.Context, o options, stdout, stderr io.Writer) (err error) {
	machine, err := describeMachine(ctx)
	if err != nil {
		return err
	}
	g, err := newWorkspace(o.dir, o.scale)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, g.close()) }()
	w := &wan{transfer: &transfer{workspace: g}, bytes: max(1<<20, int(math.Round(wanBytes*o.scale)))}
	defer func() { err = errors.Join(err, w.close(ctx)) }()
	if err := w.open(ctx, o.ssh); err != nil {
		return err
	}
	t := table{w: stdout}
	t.wanHead(machine, toolVersions(ctx), w.bytes, o.runs)
	for _, loss := range wanLosses(o) {
		if err := w.atLoss(ctx, loss, o, &t, stderr); err != nil {
			return fmt.Errorf("loss of %v: %w", loss, err)
		}
	}
	t.wanLegend()
	return t.err
}

func (w *wan) open(ctx context.Context, ssh bool) error {
	if err := w.openLine(ctx, ssh); err != nil {
		return err
	}
	// The daemons measure the round trip from their first contact.
	if err := w.line.Set(shaper.Profile{Delay: wanDelay}); err != nil {
		return err
	}
	return w.openEnds(ctx)
}

// openLine creates the two namespaces and the link between them.
func (w *wan) openLine(ctx context.Context, ssh bool) (err error) {
	if err := findTools(ssh); err != nil {
		return err
	}
	if w.program, err = daemon.Build(ctx); err != nil {
		return err
	}
	if w.netns, err = newNetns(ctx, "a"); err != nil {
		return err
	}
	if w.far, err = newNetns(ctx, "b"); err != nil {
		return err
	}
	w.endpoints = []endpoint{{w.netns, "10.78.0.1"}, {w.far, "10.78.0.2"}}
	w.line, err = shaper.Open(ctx, shaper.Config{
		A:    shaper.End{Namespace: w.netns.name, Address: w.endpoints[0].address + "/24"},
		B:    shaper.End{Namespace: w.far.name, Address: w.endpoints[1].address + "/24"},
		Seed: 1,
	})
	if err != nil {
		return err
	}
	if ssh {
		if w.ssh, err = w.workspace.startSSH(ctx, w.endpoints[1]); err != nil {
			return err
		}
	}
	return nil
}

// openEnds starts the daemons and replicates an empty share.
func (w *wan) openEnds(ctx context.Context) (err error) {
	if w.source, err = w.workspace.newVolume(""); err != nil {
		return err
	}
	if w.target, err = w.workspace.newVolume(""); err != nil {
		return err
	}
	if err := btrfs.CreateSubvolume(w.source.root, shareName); err != nil {
		return err
	}
	if w.cluster, err = w.workspace.newCluster(ctx, w.program, w.endpoints, w.source, w.target); err != nil {
		return err
	}
	return errors.Join(w.cluster.hold(ctx), w.cluster.release(ctx))
}

func (w *wan) close(ctx context.Context) error {
	var errs []error
	if w.cluster != nil {
		errs = append(errs, w.cluster.stop(ctx))
	}
	for _, f := range []*volume{w.source, w.target} {
		if f != nil {
			errs = append(errs, f.close())
		}
	}
	if w.line != nil {
		errs = append(errs, w.line.Close())
	}
	errs = append(errs, w.transfer.close(ctx))
	if w.far != nil {
		errs = append(errs, w.far.close(ctx))
	}
	return errors.Join(errs...)
}

// wanMethods returns one method per transport that btrmesh supports, plus ssh if enabled.
func (w *wan) wanMethods(ctx context.Context) []wanMethod {
	var all []wanMethod
	for _, kind := range []string{"auto", "quic", "tcp"} {
		ready := func(ctx context.Context) error { return w.lanes(ctx, kind) }
		if ready(ctx) == nil {
			all = append(all, wanMethod{"btrmesh " + kind, ready, w.runTask})
		}
	}
	if all == nil { // this build has no choice of transport
		all = append(all, wanMethod{"btrmesh", nil, w.runTask})
	}
	if w.ssh != nil {
		all = append(all, wanMethod{"send | ssh", nil, w.sendSSH})
	}
	return all
}

func (w *wan) lanes(ctx context.Context, kind string) error {
	return w.cluster.from.run(ctx, "appliance", "lanes", w.cluster.to[0].name, kind)
}

func (w *wan) runTask(ctx context.Context) error {
	if err := w.cluster.from.run(ctx, "task", "run", w.cluster.to[0].name, "--wait"); err != nil {
		return err
	}
	return w.target.pool.SyncFS()
}

// sendSSH takes a snapshot, runs `btrfs send | ssh | btrfs receive` and syncs the target.
func (w *wan) sendSSH(ctx context.Context) error {
	name := fmt.Sprintf("run%d", w.runs)
	share, err := os.Open(filepath.Join(w.source.pool.Path(), shareName))
	if err != nil {
		return err
	}
	defer share.Close() //nolint:errcheck // opened for reading
	if err := btrfs.CreateSnapshot(w.source.root, name, share, true); err != nil {
		return err
	}
	err = pipeline(exec.CommandContext(ctx, "btrfs", "-q", "send", filepath.Join(w.source.pool.Path(), name)),
		w.ssh.command(ctx, w.netns, fmt.Sprintf("btrfs -q receive '%s'", w.target.pool.Path())))
	return errors.Join(err, w.target.pool.SyncFS())
}

// wanResult holds the measurements of one method.
type wanResult struct {
	times []time.Duration
	wire  []int64 // IP bytes sent by the source
}

// atLoss measures all methods in interleaved rounds at one loss rate.
func (w *wan) atLoss(ctx context.Context, loss float64, o options, t *table, log io.Writer) error {
	if err := w.line.Set(shaper.Profile{Delay: wanDelay, Rate: wanRate, Queue: wanQueue, Loss: loss}); err != nil {
		return err
	}
	wanMethods := slices.DeleteFunc(w.wanMethods(ctx), func(m wanMethod) bool { return o.only != "" && m.name != o.only })
	results := make([]wanResult, len(wanMethods))
	for n := range o.runs {
		for i := range wanMethods {
			i = (i + n) % len(wanMethods)
			if err := w.one(ctx, wanMethods[i], &results[i]); err != nil {
				return fmt.Errorf("%s: %w", wanMethods[i].name, err)
			}
			_, _ = fmt.Fprintf(log, "loss %v, run %d of %d, %s: %v\n",
				loss, n+1, o.runs, wanMethods[i].name, results[i].times[n]) // progress only
		}
	}
	for i, m := range wanMethods {
		t.wanRow(loss, m.name, w.bytes, results[i])
	}
	return nil
}

// one measures a method once, with fresh data.
func (w *wan) one(ctx context.Context, m wanMethod, r *wanResult) error {
	w.runs++
	share := filepath.Join(w.source.pool.Path(), shareName)
	if err := btrfstest.Fill(share, 1, w.bytes, w.bytes, uint64(w.runs)); err != nil {
		return err
	}
	if err := w.source.pool.SyncFS(); err != nil {
		return err
	}
	if m.ready != nil {
		if err := m.ready(ctx); err != nil {
			return err
		}
	}
	before, _ := w.line.Counts()
	began := time.Now()
	if err := m.run(ctx); err != nil {
		return err
	}
	r.times = append(r.times, time.Since(began))
	after, _ := w.line.Counts()
	r.wire = append(r.wire, after.Bytes-before.Bytes)
	return nil
}
