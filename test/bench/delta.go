package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"btrmesh/state/task"
	"btrmesh/test/support/shaper"
)

const deltaRowFormat = "%-10s  %-20s  %12v  %24s"

// deltaBench compares the traffic for changed files with that of rsync. Its line is nil on loopback.
type deltaBench struct {
	wan
	rate int64 // bit/s
}

// benchDelta measures all changes, or one, over loopback or a slow link.
func benchDelta(ctx context.Context, o options, stdout, stderr io.Writer) (err error) {
	sets, err := selectDatasets(deltaDatasets(o.scale), o.only)
	if err != nil {
		return err
	}
	machine, err := describeMachine(ctx)
	if err != nil {
		return err
	}
	g, err := newWorkspace(o.dir, o.scale/8)
	if err != nil {
		return err
	}
	b := &deltaBench{transfer: &transfer{workspace: g}, rate: int64(o.mbit) * 1_000_000}
	defer func() { err = errors.Join(err, b.close(ctx), g.close()) }()
	if err := b.open(ctx); err != nil {
		return err
	}
	t := table{w: stdout}
	t.line("%s\nIP bytes in both directions and seconds until on disk: median of %d runs\n", machine, o.runs)
	t.line(deltaRowFormat, "CHANGE", "METHOD", "BYTES", "SECONDS")
	for _, set := range sets {
		r := comparison{workspace: g, set: &set, candidates: b.methodsFor(set), runs: o.runs, log: stderr}
		if err := r.all(ctx); err != nil {
			return fmt.Errorf("%s: %w", set.name, err)
		}
		for i, m := range r.candidates {
			t.line(deltaRowFormat, set.name, m.name, medianTraffic(r.usages[i]), spreadOf(timesOf(r.usages[i])))
		}
	}
	t.line("")
	for _, set := range sets {
		t.line("%-10s  %s", set.name, set.description)
	}
	return t.err
}

func medianTraffic(usages []usage) int64 {
	var all []int64
	for _, u := range usages {
		all = append(all, u.wire)
	}
	slices.Sort(all)
	return (all[(len(all)-1)/2] + all[len(all)/2]) / 2
}

func (b *deltaBench) open(ctx context.Context) error {
	for _, tool := range []string{"rsync", "zstd"} {
		if _, err := findTool(tool); err != nil {
			return fmt.Errorf("install package %s: %w", tool, err)
		}
	}
	if b.rate == 0 {
		return b.transfer.open(ctx, options{})
	}
	return b.openLine(ctx, false)
}

func (b *deltaBench) methodsFor(set dataset) []method {
	rsync := method{name: "rsync -z", ready: b.readyRsync}
	if set.name == mixedSet {
		return []method{rsync, {name: "zstd -1, file size", ready: readyZstd}, b.btrmesh(task.DeltaAuto, "10M")}
	}
	return []method{rsync, b.btrmesh(task.DeltaOff, "off"), b.btrmesh(task.DeltaAuto, "off")}
}

func (b *deltaBench) btrmesh(mode task.DeltaMode, limit string) method {
	ready := func(ctx context.Context, s *source, target *volume) (*trial, error) {
		e, err := b.readyTask(ctx, s, target, "--delta", string(mode), "--bwlimit", limit)
		return b.onLink(e), err
	}
	return method{name: "btrmesh --delta " + string(mode), ready: ready}
}

// onLink makes a trial count the link's traffic. The link is slow only while the trial runs.
func (b *deltaBench) onLink(e *trial) *trial {
	if b.line == nil {
		e.wire = b.wire
		return e
	}
	e.wire = func(context.Context) (int64, error) {
		out, back := b.line.Counts()
		return out.Bytes + back.Bytes, nil
	}
	run := e.run
	e.run = func(ctx context.Context) error {
		if err := b.line.Set(shaper.Profile{Delay: wanDelay, Rate: b.rate, Queue: wanQueue}); err != nil {
			return err
		}
		return errors.Join(run(ctx), b.line.Set(shaper.Profile{}))
	}
	return e
}

// readyRsync starts an rsync daemon that has the old file. Without ssh, rsync pays nothing for encryption.
func (b *deltaBench) readyRsync(ctx context.Context, s *source, target *volume) (*trial, error) {
	config, at := filepath.Join(b.workspace.dir, "rsyncd.conf"), b.endpoints[1]
	text := fmt.Appendf(nil, "reverse lookup = no\nlog file = /dev/null\n"+
		"[pool]\npath = %s\nread only = no\nuid = 0\ngid = 0\n", target.pool.Path())
	if err := errors.Join(os.WriteFile(config, text, 0o600), s.set.fill(ctx, target.pool.Path())); err != nil {
		return nil, err
	}
	daemon := at.netns.command(ctx, "rsync", "--daemon", "--no-detach", "--address", at.address, "--config", config)
	if err := daemon.Start(); err != nil {
		return nil, err
	}
	url := "rsync://" + at.address + "/pool/"
	e := &trial{
		run: func(ctx context.Context) error {
			client := b.netns.command(ctx, "rsync", "-az", "--ignore-times", s.path(secondName)+"/", url)
			return errors.Join(pipeline(client), target.pool.SyncFS())
		},
		end: func() error {
			err := daemon.Process.Kill()
			_ = daemon.Wait() // reports the signal
			return err
		},
	}
	return b.onLink(e), waitFor(ctx, 20*time.Second, "rsync answers", func() (bool, error) {
		return b.netns.command(ctx, "rsync", url).Run() == nil, nil
	})
}

// readyZstd reports the compressed size of the new file in place of traffic.
func readyZstd(_ context.Context, s *source, _ *volume) (*trial, error) {
	var size int64
	return &trial{
		run: func(ctx context.Context) error {
			out, err := exec.CommandContext(ctx, "zstd", "-1", "-qc", filepath.Join(s.path(secondName), deltaFile)).Output()
			size = int64(len(out))
			return err
		},
		wire: func(context.Context) (int64, error) { return size, nil },
	}, nil
}
