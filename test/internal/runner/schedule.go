package main

import (
	"context"
	"fmt"
	"os"
	"time"
)

const (
	maxJobsPerCore = 4
	sampleInterval = 200 * time.Millisecond
)

// scheduler runs one job per core. Many tests wait for timers and networks, so it starts
// further jobs, one at a time, while at least a quarter of a core is idle.
type scheduler struct {
	cores    int
	idleTime func() (time.Duration, error) // of all cores together, since any fixed moment
	execute  func(context.Context, job) result
}

// run executes jobs in order and passes each result to done, on the caller's goroutine.
func (s scheduler) run(ctx context.Context, jobs []job, done func(result)) error {
	ctx, cancel := context.WithCancel(ctx)
	results := make(chan result)
	running := 0
	defer func() {
		cancel()
		for range running {
			<-results
		}
	}()
	startNext := func() {
		next := jobs[0]
		jobs = jobs[1:]
		running++
		go func() { results <- s.execute(ctx, next) }()
	}

	idleBefore, err := s.idleTime()
	if err != nil {
		return err
	}
	sample := time.NewTicker(sampleInterval)
	defer sample.Stop()
	for len(jobs) > 0 || running > 0 {
		for len(jobs) > 0 && running < s.cores {
			startNext()
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case r := <-results:
			running--
			done(r)
		case <-sample.C:
			idle, err := s.idleTime()
			if err != nil {
				return err
			}
			hasIdleCore := idle-idleBefore >= sampleInterval/4
			idleBefore = idle
			if hasIdleCore && len(jobs) > 0 && running < maxJobsPerCore*s.cores {
				startNext()
			}
		}
	}
	return nil
}

// machineIdleTime returns the time that the cores have been idle or waiting for disks since boot.
func machineIdleTime() (time.Duration, error) {
	const tick = 10 * time.Millisecond // USER_HZ
	stat, err := os.ReadFile("/proc/stat")
	if err != nil {
		return 0, err
	}
	var user, nice, system, idle, iowait int64
	if _, err := fmt.Sscanf(string(stat), "cpu %d %d %d %d %d", &user, &nice, &system, &idle, &iowait); err != nil {
		return 0, fmt.Errorf("parse /proc/stat: %w", err)
	}
	return time.Duration(idle+iowait) * tick, nil
}
