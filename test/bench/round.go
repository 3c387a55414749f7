package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"btrmesh/btrfs"
	"btrmesh/test/support/btrfstest"
)

// A round covers roundShares shares of roundFiles small files. In one share of roundChangeEvery, a file has changed.
const (
	roundShares      = 50
	roundFiles       = 200
	roundChangeEvery = 10
	roundChangeBytes = 1 << 20
	roundChangedFile = "changed"
)

// roundTool is a program that replicates all shares of its own source volume.
type roundTool struct {
	name           string
	source, target *volume
	run            func(ctx context.Context) error
	newest         func(share string) (string, error) // the directory of a share's newest copy
	took           []time.Duration
}

// round compares btrmesh with btrbk on many shares of which few have changed.
type round struct {
	*transfer
	shares  []string
	tools   []*roundTool // btrmesh last
	cleanup []func() error
}

func benchRound(ctx context.Context, o options, stdout, stderr io.Writer) (err error) {
	machine, err := describeMachine(ctx)
	if err != nil {
		return err
	}
	g, err := newWorkspace(o.dir, o.scale)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, g.close()) }()
	r := &round{transfer: &transfer{workspace: g}}
	for i := range max(int(roundShares*o.scale), 1) {
		r.shares = append(r.shares, fmt.Sprintf("share%02d", i))
	}
	defer func() { err = errors.Join(err, r.close(ctx)) }()
	if err := r.open(ctx, o); err != nil {
		return err
	}
	for n := range o.runs {
		_, _ = fmt.Fprintf(stderr, "round %d of %d\n", n+1, o.runs) // progress only
		for i := range r.tools {
			tool := r.tools[(i+n)%len(r.tools)]
			if err := r.measure(ctx, tool, n); err != nil {
				return fmt.Errorf("%s: %w", tool.name, err)
			}
		}
	}
	t := table{w: stdout}
	t.line("%s; %s; images in %s", machine, toolVersions(ctx), g.dir)
	t.line("a round over %d shares of which %d changed, over %s: medians of %d interleaved runs (min to max)\n",
		len(r.shares), len(r.changedIn(0)), describeLink(o.mbit), o.runs)
	const format = "%-28s %22s  %6s"
	t.line(format, "METHOD", "SECONDS", "RATIO")
	ours := spreadOf(r.tools[len(r.tools)-1].took)
	for _, tool := range r.tools {
		t.line(format, tool.name, spreadOf(tool.took), ratio(spreadOf(tool.took), ours))
	}
	return t.err
}

// open sets up each tool and lets it make the first copies.
func (r *round) open(ctx context.Context, o options) error {
	if _, err := findTool("btrbk"); err != nil {
		return errors.New("btrbk not found: install package btrbk")
	}
	o.ssh = true
	if err := r.transfer.open(ctx, o); err != nil {
		return err
	}
	for _, prepare := range []func(context.Context, *roundTool) error{r.prepareBtrbk(false), r.prepareBtrbk(true), r.prepareDaemons} {
		tool, err := r.newTool()
		if err != nil {
			return err
		}
		if err := prepare(ctx, tool); err != nil {
			return err
		}
		if err := tool.run(ctx); err != nil {
			return fmt.Errorf("%s: first copies: %w", tool.name, err)
		}
		r.tools = append(r.tools, tool)
	}
	return nil
}

func (r *round) close(ctx context.Context) (err error) {
	for i := range r.cleanup {
		err = errors.Join(err, r.cleanup[len(r.cleanup)-1-i]())
	}
	return errors.Join(err, r.transfer.close(ctx))
}

// newTool creates the volumes of a tool and fills its shares.
func (r *round) newTool() (*roundTool, error) {
	tool := &roundTool{}
	for _, v := range []**volume{&tool.source, &tool.target} {
		made, err := r.workspace.newVolume("")
		if err != nil {
			return nil, err
		}
		*v = made
		r.cleanup = append(r.cleanup, made.close)
	}
	for _, share := range r.shares {
		if err := btrfs.CreateSubvolume(tool.source.root, share); err != nil {
			return nil, err
		}
		if err := btrfstest.Fill(filepath.Join(tool.source.pool.Path(), share), roundFiles, 1<<10, 16<<10, 1); err != nil {
			return nil, err
		}
	}
	return tool, nil
}

// prepareDaemons protects all shares with one policy that runs only on request.
func (r *round) prepareDaemons(ctx context.Context, tool *roundTool) error {
	f, err := r.workspace.newCluster(ctx, r.program, r.endpoints, tool.source, tool.target)
	r.cleanup = append(r.cleanup, func() error { return f.stop(ctx) })
	if err != nil {
		return err
	}
	tool.name = "btrmesh sync"
	tool.run = func(ctx context.Context) error { return f.from.run(ctx, "sync") }
	tool.newest = func(share string) (string, error) {
		return filepath.Join(tool.target.pool.Path(), btrfs.DirName, "replicas", f.from.name, share, "latest"), nil
	}
	return f.from.run(ctx, "policy", "add", "all", "--all", "--to", f.to[0].name, "--every", "24h")
}

// changedIn returns the shares that change before round n.
func (r *round) changedIn(n int) (shares []string) {
	for i := n % min(roundChangeEvery, len(r.shares)); i < len(r.shares); i += roundChangeEvery {
		shares = append(shares, r.shares[i])
	}
	return shares
}

// measure changes some shares, times one round, and checks that the changes arrived.
func (r *round) measure(ctx context.Context, tool *roundTool, n int) error {
	content := make([]byte, roundChangeBytes)
	_, _ = rand.Read(content) // never fails
	for _, share := range r.changedIn(n) {
		if err := os.WriteFile(filepath.Join(tool.source.pool.Path(), share, roundChangedFile), content, 0o644); err != nil {
			return err
		}
	}
	if err := errors.Join(tool.source.pool.SyncFS(), tool.target.pool.SyncFS()); err != nil {
		return err
	}
	began := time.Now()
	if err := errors.Join(tool.run(ctx), tool.target.pool.SyncFS()); err != nil {
		return err
	}
	tool.took = append(tool.took, time.Since(began))
	for _, share := range r.changedIn(n) {
		copied, err := tool.newest(share)
		if err != nil {
			return err
		}
		original := filepath.Join(tool.source.pool.Path(), share, roundChangedFile)
		if err := runTool(ctx, "cmp", original, filepath.Join(copied, roundChangedFile)); err != nil {
			return err
		}
	}
	return nil
}
