package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"btrmesh/btrfs"
	"btrmesh/test/support/daemon"
)

// origin is the only place that has the deleted files.
type origin string

const (
	fromPool  origin = "pool"
	fromNAS   origin = "NAS"
	fromVault origin = "vault"
	fromREST  origin = "REST" // a vault whose server takes requestDelay for each request
)

// restoreOptions are the flags of the restore benchmark.
type restoreOptions struct {
	origins    []origin
	isSpinning bool
}

func (o *restoreOptions) register(f *flag.FlagSet) {
	all := []origin{fromPool, fromNAS, fromVault, fromREST}
	o.origins = all
	f.Func("from", "restore only from `PLACE`: pool, NAS, vault or REST", func(name string) error {
		if !slices.Contains(all, origin(name)) {
			return errors.New("unknown place")
		}
		o.origins = []origin{origin(name)}
		return nil
	})
	f.BoolVar(&o.isSpinning, "disks", false, "use modelled spinning disks, and drop the machine's caches before each restore")
}

// restoreRig is a rig with one share that loses a tenth of its files.
type restoreRig struct {
	rig
	shape  shape
	origin origin
	vault  *volume
	server *distantServer // only with fromREST
}

// restoreCost is one sample of a restore.
type restoreCost struct {
	usage
	flushes  int64 // of the share's disk and the vault's
	requests int64
}

// toolCost is a sample with the name of its row.
type toolCost struct {
	tool string
	restoreCost
}

const restoreRowFormat = "%-8s %6s %-6s %-8s %22s %22s %8s %9s %6s %6s"

// benchRestore compares the restore of missing files with rsync from a local snapshot, and with restic on the same vault.
func benchRestore(ctx context.Context, o options, stdout, _ io.Writer) (err error) {
	chosen := slices.DeleteFunc(shapes(), func(s shape) bool { return o.only != "" && s.name != o.only })
	if len(chosen) == 0 {
		return fmt.Errorf("unknown data set %q", o.only)
	}
	machine, err := describeMachine(ctx)
	if err != nil {
		return err
	}
	build := daemon.Build
	if o.release != "" {
		build = func(ctx context.Context) (string, error) { return daemon.BuildRelease(ctx, o.release) }
	}
	program, err := build(ctx)
	if err != nil {
		return err
	}
	site, err := newWorkspace(o.dir, o.scale)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, site.close()) }()
	t := &table{w: stdout}
	t.line("%s; images in %s; a tenth of the files is missing; medians of %d (min to max)\n", machine, site.dir, o.runs)
	t.line(restoreRowFormat, "SHAPE", "SIZE", "FROM", "TOOL", "SECONDS", "CPU SECONDS", "FLUSHES", "REQUESTS", "TIME", "CPU")
	for _, s := range chosen {
		large := max(int(float64(s.count)*o.scale), 10)
		for _, count := range []int{large / 10, large} {
			for _, from := range o.restore.origins {
				template := restoreRig{size: count, isSpinning: o.restore.isSpinning, shape: s, origin: from}
				if err := compareRestores(ctx, t, site, program, o.runs, template); err != nil {
					return fmt.Errorf("%s, %d files from the %s: %w", s.name, count, from, err)
				}
			}
		}
	}
	t.line("\nTIME and CPU are the medians of btrmesh divided by those of the row's tool. The size of `single` is in MiB.")
	return t.err
}

// compareRestores prints a row for btrmesh and each other tool. Each run gets a new rig, because a restore leaves its files in a local snapshot.
func compareRestores(ctx context.Context, t *table, site *workspace, program string, runs int, template restoreRig) error {
	var ours []restoreCost
	var tools []string
	theirs := map[string][]restoreCost{}
	for range runs {
		r := template
		our, others, err := r.run(ctx, site, program)
		if err != nil {
			return err
		}
		ours = append(ours, our)
		for _, other := range others {
			if theirs[other.tool] == nil {
				tools = append(tools, other.tool)
			}
			theirs[other.tool] = append(theirs[other.tool], other.restoreCost)
		}
	}
	our := summarizeRestores(ours)
	t.line(restoreRowFormat, template.shape.name, strconv.Itoa(template.size), template.origin, "btrmesh", our.took, our.cpu,
		our.flushes, our.requests, "", "")
	for _, tool := range tools {
		their := summarizeRestores(theirs[tool])
		t.line(restoreRowFormat, "", "", "", tool, their.took, their.cpu, their.flushes, their.requests,
			ratio(our.took, their.took), ratio(our.cpu, their.cpu))
	}
	return nil
}

type restoreSummary struct {
	took, cpu         spread
	flushes, requests string
}

func summarizeRestores(costs []restoreCost) restoreSummary {
	var took, cpu []time.Duration
	var flushes, requests []int64
	for _, c := range costs {
		took = append(took, c.took)
		cpu = append(cpu, c.processor)
		flushes = append(flushes, c.flushes)
		requests = append(requests, c.requests)
	}
	median := func(values []int64) string { return fmt.Sprint(slices.Sorted(slices.Values(values))[len(values)/2]) }
	return restoreSummary{spreadOf(took), spreadOf(cpu), median(flushes), median(requests)}
}

func (r *restoreRig) peer() string {
	if r.origin == fromVault || r.origin == fromREST {
		return "restic"
	}
	return "rsync"
}

func (r *restoreRig) path(name string) string { return filepath.Join(r.from.pool, name) }
func (r *restoreRig) keyFile() string         { return filepath.Join(r.from.config.Dir, "vault.key") }

func (r *restoreRig) location() string {
	if r.origin == fromREST {
		return vaultLocation(ownVault)
	}
	return filepath.Join(r.vault.pool.Path(), ownVault)
}

// run sets up the rig, measures all tools, and removes the rig again.
func (r *restoreRig) run(ctx context.Context, site *workspace, program string) (ours restoreCost, theirs []toolCost, err error) {
	if r.vault, err = r.newVolume(ctx, site); err != nil {
		return ours, theirs, err
	}
	defer func() { err = errors.Join(err, r.close(ctx), r.vault.close()) }()
	if err := r.open(ctx, site, program); err != nil {
		return ours, theirs, err
	}
	if r.origin == fromREST {
		if r.server, err = startDistantServer(ctx, r.netns, r.vault.pool.Path()); err != nil {
			return ours, theirs, err
		}
		defer func() { err = errors.Join(err, r.server.stop()) }()
	}
	if err := r.copyShare(ctx); err != nil {
		return ours, theirs, err
	}
	if err := r.loseFiles(ctx); err != nil {
		return ours, theirs, err
	}
	if theirs, err = r.measureOthers(ctx); err != nil {
		return ours, theirs, err
	}
	if err := r.forgetLocally(ctx); err != nil {
		return ours, theirs, err
	}
	ours, err = r.measure(ctx, func(ctx context.Context) error { return r.from.run(ctx, "restore", shareName) })
	if err != nil {
		return ours, theirs, err
	}
	return ours, theirs, r.check(ctx, shareName)
}

// copyShare creates the share and its history.
func (r *restoreRig) copyShare(ctx context.Context) error {
	if err := btrfs.CreateSubvolume(r.source.root, shareName); err != nil {
		return err
	}
	if err := r.shape.create(r.path(shareName), r.size); err != nil {
		return err
	}
	place := r.to.name
	if r.peer() == "restic" {
		place = ownVault
		if err := r.from.run(ctx, "vault", "add", ownVault, r.location(), "--key-file", r.keyFile()); err != nil {
			return err
		}
	}
	err := r.from.run(ctx, "task", "add", shareName, "--name", shareName, "--to", place, "--every", "24h",
		"--keep-source", "1", "--keep-target", "last=1000")
	if err != nil {
		return err
	}
	snapshots := 1
	if r.shape.history != nil {
		snapshots += r.shape.history(r.size)
	}
	for range snapshots {
		if err := r.increment(ctx); err != nil {
			return err
		}
	}
	return nil
}

// loseFiles deletes the files from the share. It keeps the former state as "whole", and the new one as "peer".
func (r *restoreRig) loseFiles(ctx context.Context) error {
	if err := runTool(ctx, "btrfs", "-q", "subvolume", "snapshot", "-r", r.path(shareName), r.path("whole")); err != nil {
		return err
	}
	if err := r.shape.lose(r.path(shareName), r.size); err != nil {
		return err
	}
	return runTool(ctx, "btrfs", "-q", "subvolume", "snapshot", r.path(shareName), r.path("peer"))
}

// forgetLocally replaces the source's snapshot, unless that is to supply the files.
func (r *restoreRig) forgetLocally(ctx context.Context) error {
	if r.origin == fromPool {
		return nil
	}
	return r.runTask(ctx, shareName)
}

// measureOthers measures the peer. For a single file from a vault, it adds the two stages that any restore needs.
func (r *restoreRig) measureOthers(ctx context.Context) ([]toolCost, error) {
	peer, err := r.measurePeer(ctx)
	if err != nil {
		return nil, err
	}
	if err := r.check(ctx, "peer"); err != nil {
		return nil, err
	}
	costs := []toolCost{{r.peer(), peer}}
	if !r.shape.isSingle || r.peer() != "restic" {
		return costs, nil
	}
	read, err := r.measure(ctx, func(ctx context.Context) error { return r.from.run(ctx, "vault", "check", ownVault, "--read-data") })
	if err != nil {
		return nil, err
	}
	write, err := r.measure(ctx, func(ctx context.Context) error {
		return runTool(ctx, "dd", "if=/dev/zero", "of="+r.path("zeros"), "bs=1M", "count="+strconv.Itoa(r.size), "conv=fsync", "status=none")
	})
	if err != nil {
		return nil, err
	}
	return append(costs, toolCost{"read", read}, toolCost{"write", write}), os.Remove(r.path("zeros"))
}

func (r *restoreRig) measurePeer(ctx context.Context) (restoreCost, error) {
	if r.peer() == "rsync" {
		return r.measureFlushed(ctx, func(ctx context.Context) error {
			return runTool(ctx, "rsync", "-aH", "--ignore-existing", r.path("whole")+"/", r.path("peer"))
		})
	}
	restic := func(ctx context.Context, args ...string) error {
		cache := filepath.Join(r.from.config.Dir, "restic")
		common := []string{"--quiet", "--retry-lock", "1m", "--repo", r.location(), "--password-file", r.keyFile(), "--cache-dir", cache}
		if out, err := r.netns.command(ctx, "restic", append(common, args...)...).CombinedOutput(); err != nil {
			return fmt.Errorf("restic %v: %w: %s", args, err, out)
		}
		return nil
	}
	if err := restic(ctx, "ls", "--path", "/"+shareName, "latest"); err != nil { // fills its cache, as its own backups would
		return restoreCost{}, err
	}
	return r.measureFlushed(ctx, func(ctx context.Context) error {
		return restic(ctx, "restore", "--path", "/"+shareName, "latest:/"+shareName, "--overwrite", "never", "--target", r.path("peer"))
	})
}

// measureFlushed includes a flush where it takes much of the time. btrmesh always flushes, and its peers never do.
func (r *restoreRig) measureFlushed(ctx context.Context, restore func(context.Context) error) (restoreCost, error) {
	return r.measure(ctx, func(ctx context.Context) error {
		if err := restore(ctx); err != nil || !r.isSpinning && !r.shape.isSingle {
			return err
		}
		return runTool(ctx, "sync", "--file-system", r.from.pool)
	})
}

// measure runs a restore once the rig is idle.
func (r *restoreRig) measure(ctx context.Context, restore func(context.Context) error) (cost restoreCost, err error) {
	if _, err := r.awaitIdle(ctx); err != nil {
		return cost, err
	}
	if err := r.source.settle(ctx); err != nil {
		return cost, err
	}
	if r.isSpinning {
		if err := errors.Join(r.target.settle(ctx), r.vault.settle(ctx), dropCaches()); err != nil {
			return cost, err
		}
	}
	before, err := r.flushes(ctx)
	if err != nil {
		return cost, err
	}
	one := trial{run: restore, pids: []int{r.from.pid(), r.to.pid()}}
	measure := func() (err error) {
		cost.usage, err = one.measure(ctx)
		return err
	}
	if r.server == nil {
		err = measure()
	} else {
		var served vaultCost
		served, err = r.server.measure(measure)
		cost.requests = served.requests
	}
	if err != nil {
		return cost, err
	}
	after, err := r.flushes(ctx)
	if err != nil {
		return cost, err
	}
	cost.flushes = after - before
	return cost, nil
}

func (r *restoreRig) flushes(ctx context.Context) (total int64, _ error) {
	for _, disk := range []*volume{r.source, r.vault} {
		count, err := disk.requests(ctx, flushRequests)
		if err != nil {
			return 0, err
		}
		total += count
	}
	return total, nil
}

// check fails unless a subvolume has all files again, with their attributes and hard links.
func (r *restoreRig) check(ctx context.Context, name string) error {
	compare := exec.CommandContext(ctx, "rsync", "-aHO", "--checksum", "--delete", "--dry-run", "--itemize-changes",
		r.path("whole")+"/", r.path(name))
	compare.Stderr = os.Stderr
	differences, err := compare.Output()
	if err == nil && len(differences) > 0 {
		return fmt.Errorf("%s differs after the restore: %.300s", name, differences)
	}
	return err
}
