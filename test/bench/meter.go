package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// usage holds the resources consumed by one run.
type usage struct {
	took      time.Duration
	processor time.Duration // user and system time of the source and target processes
	machine   time.Duration // busy time of all CPUs, including kernel threads and unrelated processes
	wire      int64         // IP bytes transferred; 0 if no network was used
}

// measure runs the trial and returns its resource usage.
func (e *trial) measure(ctx context.Context) (b usage, err error) {
	before, err := e.readCounters(ctx)
	if err != nil {
		return b, err
	}
	began := time.Now()
	if err := e.run(ctx); err != nil {
		return b, err
	}
	b.took = time.Since(began)
	if e.waitIdle != nil {
		if err := e.waitIdle(ctx); err != nil {
			return b, err
		}
	}
	after, err := e.readCounters(ctx)
	b.processor = after.processor - before.processor
	b.machine = after.machine - before.machine
	b.wire = after.wire - before.wire
	return b, err
}

// readCounters returns the current values of the cumulative counters.
func (e *trial) readCounters(ctx context.Context) (b usage, err error) {
	if e.wire != nil {
		if b.wire, err = e.wire(ctx); err != nil {
			return b, err
		}
	}
	if b.machine, err = machineTime(); err != nil {
		return b, err
	}
	b.processor, err = processorTime(e.pids)
	return b, err
}

// tick is the unit of times in /proc on every Linux that Go runs on.
const tick = 10 * time.Millisecond

// processorTime returns the total CPU time of this process's exited children, the given running
// processes and their exited children.
func processorTime(pids []int) (time.Duration, error) {
	var ended syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_CHILDREN, &ended); err != nil {
		return 0, fmt.Errorf("getrusage: %w", err)
	}
	sum := time.Duration(ended.Utime.Nano() + ended.Stime.Nano())
	for _, pid := range pids {
		t, err := timeOf(pid)
		if err != nil {
			return 0, err
		}
		sum += t
	}
	return sum, nil
}

// timeOf returns the CPU time of a process and its exited children; see proc_pid_stat(5).
func timeOf(pid int) (time.Duration, error) {
	text, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "stat"))
	if err != nil {
		return 0, err
	}
	_, afterName, _ := strings.Cut(string(text), ") ")
	return sumTicks(strings.Fields(afterName), 11, 12, 13, 14) // utime, stime, cutime, cstime
}

// machineTime returns the busy time of all CPUs; see proc_stat(5). It omits idle, iowait and steal,
// and the guest fields, which are already counted as user time.
func machineTime() (time.Duration, error) {
	text, err := os.ReadFile("/proc/stat")
	if err != nil {
		return 0, err
	}
	first, _, _ := strings.Cut(string(text), "\n")
	return sumTicks(strings.Fields(first), 1, 2, 3, 6, 7)
}

func sumTicks(fields []string, which ...int) (time.Duration, error) {
	var sum time.Duration
	for _, i := range which {
		if i >= len(fields) {
			return 0, fmt.Errorf("parse times: %d fields", len(fields))
		}
		n, err := strconv.ParseInt(fields[i], 10, 64)
		if err != nil {
			return 0, fmt.Errorf("parse times: %w", err)
		}
		sum += time.Duration(n) * tick
	}
	return sum, nil
}
