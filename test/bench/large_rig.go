package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"btrmesh/btrfs"
)

// largeRig is a rig with one share of many files, and a vault on a third disk.
type largeRig struct {
	rig
	vault   *volume
	files   fileSet
	version int // of the changed files in the live share

	jobs  []string // the keys of costs, in order
	costs map[string][]jobCost
	log   io.Writer
}

// jobCost is one sample of a job. All but took include what the daemons do after they have answered.
type jobCost struct {
	took                   time.Duration
	cpu                    time.Duration // of both daemons
	reads                  int64         // requests to all three disks
	sourcePeak, targetPeak int64         // resident bytes
}

// run sets up the rig, measures the first copies and the cases, and removes the rig again.
func (r *largeRig) run(ctx context.Context, site *workspace, program string, cases []largeCase, runs int) (err error) {
	r.files = fileSet{count: r.size}
	r.costs = map[string][]jobCost{}
	if r.vault, err = site.newVolume(""); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.close(ctx), r.vault.close()) }()
	if err := r.open(ctx, site, program); err != nil {
		return err
	}
	if err := btrfs.CreateSubvolume(r.source.root, shareName); err != nil {
		return err
	}
	if err := r.files.create(ctx, r.share()); err != nil {
		return err
	}
	if err := r.firstCopies(ctx); err != nil {
		return err
	}
	for _, c := range cases {
		for range c.samples(runs) {
			if err := c.measure(r, ctx); err != nil {
				return fmt.Errorf("case %s: %w", c.name, err)
			}
		}
	}
	return nil
}

func (r *largeRig) share() string    { return filepath.Join(r.from.pool, shareName) }
func (r *largeRig) vaultDir() string { return filepath.Join(r.vault.pool.Path(), ownVault) }
func (r *largeRig) keyFile() string  { return filepath.Join(r.from.config.Dir, "vault.key") }
func (r *largeRig) disks() []*volume { return []*volume{r.source, r.target, r.vault} }

// command measures a command.
func (r *largeRig) command(ctx context.Context, job string, on *appliance, args ...string) error {
	return r.measure(ctx, job, func() error { return on.run(ctx, args...) })
}

// measure does some work with cold caches, and records its cost.
func (r *largeRig) measure(ctx context.Context, job string, work func() error) error {
	if err := r.coolDown(ctx); err != nil {
		return err
	}
	before, err := r.counters(ctx)
	if err != nil {
		return err
	}
	began := time.Now()
	if err := work(); err != nil {
		return fmt.Errorf("%s: %w", job, err)
	}
	took := time.Since(began)
	cost, err := r.counters(ctx)
	if err != nil {
		return err
	}
	cost.took = took
	cost.cpu -= before.cpu
	cost.reads -= before.reads
	if r.costs[job] == nil {
		r.jobs = append(r.jobs, job)
	}
	r.costs[job] = append(r.costs[job], cost)
	_, err = fmt.Fprintf(r.log, "%d files: %s: %.2f s, %d reads, %d MiB\n", r.size, job, took.Seconds(), cost.reads,
		max(cost.sourcePeak, cost.targetPeak)>>20)
	return err
}

// coolDown waits for earlier work, drops the caches of the whole machine, and resets the daemons' memory peaks.
func (r *largeRig) coolDown(ctx context.Context) error {
	if _, err := r.awaitIdle(ctx); err != nil {
		return err
	}
	for _, disk := range r.disks() {
		if err := disk.settle(ctx); err != nil {
			return err
		}
	}
	if err := dropCaches(); err != nil {
		return err
	}
	return errors.Join(resetPeakMemory(r.from.pid()), resetPeakMemory(r.to.pid()))
}

// counters waits until the daemons are idle, and returns the totals so far.
func (r *largeRig) counters(ctx context.Context) (jobCost, error) {
	used, err := r.awaitIdle(ctx)
	if err != nil {
		return jobCost{}, err
	}
	total := jobCost{cpu: used.source + used.target}
	for _, disk := range r.disks() {
		reads, err := disk.requests(ctx, readRequests)
		if err != nil {
			return jobCost{}, err
		}
		total.reads += reads
	}
	if total.sourcePeak, err = peakMemory(r.from.pid()); err != nil {
		return jobCost{}, err
	}
	total.targetPeak, err = peakMemory(r.to.pid())
	return total, err
}

// checkCopies returns an error unless the target and the vault have the current version.
func (r *largeRig) checkCopies(ctx context.Context) error {
	replica, err := r.newestReplica()
	if err != nil {
		return err
	}
	if err := r.files.check(replica, r.version); err != nil {
		return err
	}
	sample := r.files.changed()[0] // each command reads the vault's whole index
	restored := filepath.Join(r.from.config.Dir, "restored")
	err = r.from.run(ctx, "restore", shareName+"/"+sample.path(), "--from", r.vaultDir(), "--key-file", r.keyFile(), "--to", restored)
	if err != nil {
		return err
	}
	return errors.Join(sample.check(restored, r.version), os.Remove(restored))
}
