package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix" //nolint:depguard // package syscall has no clock_gettime

	"btrmesh/btrfs"
)

// rig is a source and a target daemon with their own pools and network namespace.
type rig struct {
	size           int // of the quantity that the benchmark varies
	netns          *netns
	source, target *volume
	from, to       *appliance
	isSpinning     bool // its volumes are on modelled disks
}

// open starts and pairs the daemons. Call close even if it fails.
func (r *rig) open(ctx context.Context, site *workspace, program string) (err error) {
	if r.netns, err = newNetns(ctx, "-"+strconv.Itoa(r.size)); err != nil {
		return err
	}
	if r.source, err = r.newVolume(ctx, site); err != nil {
		return err
	}
	if r.target, err = r.newVolume(ctx, site); err != nil {
		return err
	}
	endpoints := r.netns.loopbacks(2)
	if r.from, err = site.startAppliance(ctx, "from", program, endpoints[0], r.source); err != nil {
		return err
	}
	if r.to, err = site.startAppliance(ctx, "to", program, endpoints[1], r.target); err != nil {
		return err
	}
	return r.to.join(ctx, r.from)
}

func (r *rig) newVolume(ctx context.Context, site *workspace) (*volume, error) {
	if r.isSpinning {
		return site.newSpinningVolume(ctx)
	}
	return site.newVolume("")
}

func (r *rig) close(ctx context.Context) (err error) {
	for _, a := range []*appliance{r.from, r.to} {
		if a != nil {
			err = errors.Join(err, a.stop())
		}
	}
	for _, f := range []*volume{r.source, r.target} {
		if f != nil {
			err = errors.Join(err, f.close())
		}
	}
	if r.netns != nil {
		err = errors.Join(err, r.netns.close(ctx))
	}
	return err
}

// addShare creates an empty share and replicates it with a daily task of the same name.
func (r *rig) addShare(ctx context.Context, name string) error {
	if err := btrfs.CreateSubvolume(r.source.root, name); err != nil {
		return err
	}
	err := r.from.run(ctx, "task", "add", name, "--name", name, "--to", r.to.name, "--pool", poolName, "--every", "86400")
	if err != nil {
		return err
	}
	return r.runTask(ctx, name)
}

func (r *rig) runTask(ctx context.Context, name string) error {
	return r.from.run(ctx, "task", "run", name, "--wait")
}

// increment changes one small file and replicates it.
func (r *rig) increment(ctx context.Context) error {
	if err := os.WriteFile(filepath.Join(r.from.pool, shareName, "file"), []byte(time.Now().String()),
		0o600); err != nil {
		return err
	}
	return r.runTask(ctx, shareName)
}

// keep sets the target's retention and runs increments until it holds exactly n snapshots.
func (r *rig) keep(ctx context.Context, n int) error {
	if err := r.from.run(ctx, "task", "edit", shareName, "--keep-target", "last="+strconv.Itoa(n)); err != nil {
		return err
	}
	held, err := r.held()
	if err != nil {
		return err
	}
	for range max(n-len(held), 1) {
		if err := r.increment(ctx); err != nil {
			return err
		}
	}
	return waitFor(ctx, time.Minute, fmt.Sprintf("the target holds %d snapshots", n), func() (bool, error) {
		held, err := r.held()
		return len(held) == n, err
	})
}

func (r *rig) replica() string {
	return filepath.Join(r.to.pool, btrfs.DirName, "replicas", r.from.name, shareName)
}

// held returns the directories of the target's snapshots.
func (r *rig) held() ([]string, error) { return filepath.Glob(filepath.Join(r.replica(), "*Z")) }

// newestReplica returns the path of the files in the target's newest snapshot.
func (r *rig) newestReplica() (string, error) {
	return filepath.EvalSymlinks(filepath.Join(r.replica(), "latest"))
}

// cpuTimes is the CPU time of the two daemons, in user and kernel mode.
type cpuTimes struct{ source, target time.Duration }

// cost returns the CPU time of work, including what the daemons do after they have answered.
func (r *rig) cost(ctx context.Context, work func() error) (cpuTimes, error) {
	before, err := r.awaitIdle(ctx)
	if err != nil {
		return cpuTimes{}, err
	}
	if err := work(); err != nil {
		return cpuTimes{}, err
	}
	after, err := r.awaitIdle(ctx)
	return cpuTimes{after.source - before.source, after.target - before.target}, err
}

// awaitIdle reads the CPU clocks of the daemons once they have almost stopped.
func (r *rig) awaitIdle(ctx context.Context) (cpuTimes, error) {
	const window = 30 * time.Millisecond
	var last time.Duration
	for {
		source, sourceErr := cpuClock(r.from.pid())
		target, targetErr := cpuClock(r.to.pid())
		if err := errors.Join(sourceErr, targetErr); err != nil || source+target-last < window/100 {
			return cpuTimes{source, target}, err
		}
		last = source + target
		if err := pause(ctx, window); err != nil {
			return cpuTimes{}, err
		}
	}
}

// cpuClock returns the CPU time of a process. The ticks in /proc are too coarse for one operation.
func cpuClock(pid int) (time.Duration, error) {
	var t unix.Timespec
	err := unix.ClockGettime(int32(^pid<<3|2), &t) // the ID that clock_getcpuclockid(3) returns
	return time.Duration(t.Nano()), err
}

// peakMemory returns the largest resident size that a process has had, in bytes.
func peakMemory(pid int) (int64, error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, err
	}
	_, value, _ := strings.Cut(string(status), "VmHWM:")
	var kib int64
	_, err = fmt.Sscan(value, &kib)
	return kib << 10, err
}

// resetPeakMemory sets the peak of a process to its present size; see proc_pid_clear_refs(5).
func resetPeakMemory(pid int) error {
	return os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", pid), []byte("5"), 0)
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(d):
		return nil
	}
}
