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
// further jobs, one at a time, while at least a quarter of a core is idle. A benchmark runs alone.
type scheduler struct {
	cores    int
	deadline time.Time                     // no job starts after it; zero means never
	idleTime func() (time.Duration, error) // of all cores together, since any fixed moment
	execute  func(context.Context, job) result
}

// run executes jobs in order and passes each result to done, on the caller's goroutine. An error of done ends the run.
func (s scheduler) run(ctx context.Context, jobs []job, done func(result) error) error {
	ctx, cancel := context.WithCancel(ctx)
	results := make(chan result)
	running := 0
	defer func() {
		cancel()
		for range running {
			<-results
		}
	}()
	var last job // the one that started last
	canStart := func(limit int) bool {
		isLate := !s.deadline.IsZero() && time.Now().After(s.deadline)
		if len(jobs) == 0 || isLate {
			return false
		}
		if last.needsIdleMachine() || jobs[0].needsIdleMachine() {
			return running == 0
		}
		return running < limit
	}
	startNext := func() {
		next := jobs[0]
		jobs = jobs[1:]
		last = next
		running++
		go func() { results <- s.execute(ctx, next) }()
	}

	idleBefore, err := s.idleTime()
	if err != nil {
		return err
	}
	sample := time.NewTicker(sampleInterval)
	defer sample.Stop()
	for {
		for canStart(s.cores) {
			startNext()
		}
		if running == 0 {
			return nil
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case r := <-results:
			running--
			if err := done(r); err != nil {
				return err
			}
		case <-sample.C:
			idle, err := s.idleTime()
			if err != nil {
				return err
			}
			hasIdleCore := idle-idleBefore >= sampleInterval/4
			idleBefore = idle
			if hasIdleCore && canStart(maxJobsPerCore*s.cores) {
				startNext()
			}
		}
	}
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
