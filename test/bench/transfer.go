package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"

	"btrmesh/btrfs"
	"btrmesh/test/support/daemon"
)

// loopbacks returns n endpoints with distinct loopback addresses.
func (s *netns) loopbacks(n int) []endpoint {
	var all []endpoint
	for i := range n {
		all = append(all, endpoint{s, fmt.Sprintf("127.0.0.%d", i+1)})
	}
	return all
}

// transfer is the environment of an end-to-end benchmark.
type transfer struct {
	workspace *workspace
	program   string
	release   string // the program of an earlier commit to compare with, or ""
	netns     *netns
	linked    *netns     // the target's namespace if a wired link leads to it; otherwise nil
	endpoints []endpoint // source, then target
	ssh       *sshServer
}

// benchTransfer measures all data sets, or one, and then small runs.
func benchTransfer(ctx context.Context, o options, stdout, stderr io.Writer) error {
	return overDatasets(ctx, o, func(g *workspace, sets []dataset, machine string) (err error) {
		w := &transfer{workspace: g}
		defer func() { err = errors.Join(err, w.close(ctx)) }()
		if err := w.open(ctx, o); err != nil {
			return err
		}
		t := table{w: stdout}
		t.transferHead(machine, toolVersions(ctx), g.dir, o)
		for i := range sets {
			r := comparison{workspace: g, set: &sets[i], candidates: w.methods(o.release), runs: o.runs, log: stderr}
			if err := r.all(ctx); err != nil {
				return fmt.Errorf("%s: %w", sets[i].name, err)
			}
			t.transferRows(&r)
		}
		t.transferLegend(sets)
		if o.only != "" {
			return t.err
		}
		small, err := w.smallRuns(ctx, o, stderr)
		t.smallRows(small)
		return errors.Join(err, t.err)
	})
}

// open sets up the resources that all runs share.
func (w *transfer) open(ctx context.Context, o options) (err error) {
	if err := findTools(o.ssh); err != nil {
		return err
	}
	if w.program, err = daemon.Build(ctx); err != nil {
		return err
	}
	if o.release != "" {
		if w.release, err = daemon.BuildRelease(ctx, o.release); err != nil {
			return err
		}
	}
	if err := w.openNetwork(ctx, o.mbit); err != nil {
		return err
	}
	if o.ssh {
		w.ssh, err = w.workspace.startSSH(ctx, w.endpoints[1])
	}
	return err
}

// openNetwork creates the endpoints: on a link of the given rate, or on loopback if it is zero.
func (w *transfer) openNetwork(ctx context.Context, mbit uint) (err error) {
	if w.netns, err = newNetns(ctx, ""); err != nil {
		return err
	}
	if mbit == 0 {
		w.endpoints = w.netns.loopbacks(2)
		return nil
	}
	if w.linked, err = newNetns(ctx, "b"); err != nil {
		return err
	}
	w.endpoints, err = connect(ctx, w.netns, w.linked, mbit)
	return err
}

func (w *transfer) close(ctx context.Context) error {
	var errs []error
	if w.ssh != nil {
		errs = append(errs, w.ssh.stop())
	}
	for _, space := range []*netns{w.netns, w.linked} {
		if space != nil {
			errs = append(errs, space.close(ctx))
		}
	}
	return errors.Join(errs...)
}

// methods returns the methods to compare, with btrmesh last.
func (w *transfer) methods(release string) []method {
	all := []method{snapshotting(method{name: "send | receive", stock: true, ready: onVolume(stockPipe)})}
	if w.ssh != nil {
		all = append(all, snapshotting(method{name: "send | zstd | ssh", stock: true, ready: w.readySSH}))
	}
	if w.release != "" {
		earlier := *w
		earlier.program = w.release
		all = append(all, method{name: "btrmesh " + release, stock: true, ready: earlier.readyDaemons})
	}
	return append(all, method{name: "btrmesh", ready: w.readyDaemons})
}

// snapshotting makes each run of m take the snapshot that it sends, as the daemon must. The kernel caches
// inodes and pages per snapshot, so sending one a second time is faster.
func snapshotting(m method) method {
	ready := m.ready
	m.ready = func(ctx context.Context, s *source, target *volume) (*trial, error) {
		fresh := *s
		fresh.sent = freshName
		e, err := ready(ctx, &fresh, target)
		if err != nil {
			return e, err
		}
		send := e.run
		e.run = func(ctx context.Context) error {
			if err := runTool(ctx, "btrfs", "-q", "subvolume", "snapshot", "-r", s.path(s.sent), s.path(freshName)); err != nil {
				return err
			}
			return send(ctx)
		}
		e.end = func() error { return runTool(ctx, "btrfs", "-q", "subvolume", "delete", s.path(freshName)) }
		return e, nil
	}
	return m
}

// wire returns the number of bytes sent over the network so far.
func (w *transfer) wire(ctx context.Context) (int64, error) {
	if w.linked != nil {
		return sentOverLink(ctx, w.endpoints)
	}
	return w.netns.sent(ctx, "lo")
}

// readySSH prepares `btrfs send | zstd -1 | ssh | zstd -d | btrfs receive`, followed by a sync.
func (w *transfer) readySSH(ctx context.Context, s *source, target *volume) (*trial, error) {
	run := func(ctx context.Context) error {
		remote := fmt.Sprintf("zstd -qdc | btrfs -q receive '%s'", target.pool.Path())
		err := pipeline(exec.CommandContext(ctx, "btrfs", s.stockSend()...),
			exec.CommandContext(ctx, "zstd", "-1", "-qc"), w.ssh.command(ctx, w.netns, remote))
		if err != nil {
			return err
		}
		return target.pool.SyncFS()
	}
	return &trial{run: run, pids: []int{w.ssh.cmd.Process.Pid}, wire: w.wire, waitIdle: w.ssh.waitIdle},
		s.receiveBase(ctx, target)
}

// readyDaemons prepares two paired daemons with a paused task.
func (w *transfer) readyDaemons(ctx context.Context, s *source, target *volume) (*trial, error) {
	return w.readyTask(ctx, s, target)
}

// readyTask is like readyDaemons, and applies flags of `task edit` to the measured run.
func (w *transfer) readyTask(ctx context.Context, s *source, target *volume, flags ...string) (*trial, error) {
	f, err := w.workspace.newCluster(ctx, w.program, w.endpoints, s.volume, target)
	e := &trial{end: func() error { return f.stop(ctx) }}
	if err != nil {
		return e, err
	}
	if s.isIncrement() {
		err = s.renewShare(ctx)
	}
	if err == nil {
		err = f.hold(ctx)
	}
	if err == nil && s.isIncrement() {
		err = errors.Join(f.release(ctx), f.hold(ctx), s.set.change(ctx, s.path(shareName)))
	}
	if err == nil && len(flags) > 0 {
		err = f.from.run(ctx, append([]string{"task", "edit", f.to[0].name}, flags...)...)
	}
	e.pids, e.wire = f.pids(), w.wire
	e.run = func(ctx context.Context) error { return errors.Join(f.release(ctx), target.pool.SyncFS()) }
	return e, err
}

// renewShare resets the share to the first snapshot.
func (s *source) renewShare(ctx context.Context) error {
	if err := runTool(ctx, "btrfs", "-q", "subvolume", "delete", s.path(shareName)); err != nil {
		return err
	}
	first, err := os.Open(s.path(firstName))
	if err != nil {
		return err
	}
	defer first.Close() //nolint:errcheck // opened for reading
	return btrfs.CreateSnapshot(s.root, shareName, first, false)
}
