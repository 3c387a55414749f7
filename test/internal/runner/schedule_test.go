package main

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestScheduler_AddsJobsOnlyForIdleCores(t *testing.T) {
	const cores, jobs = 2, 20
	for idleCores, want := range []int{cores, cores * maxJobsPerCore} {
		synctest.Test(t, func(t *testing.T) {
			var mu sync.Mutex
			var running, most, ended int
			count := func(change int) {
				mu.Lock()
				defer mu.Unlock()
				running += change
				most = max(most, running)
			}
			start := time.Now()
			s := scheduler{
				cores:    cores,
				idleTime: func() (time.Duration, error) { return time.Duration(idleCores) * time.Since(start), nil },
				execute: func(context.Context, job) result {
					count(1)
					defer count(-1)
					time.Sleep(time.Minute)
					return result{}
				},
			}
			if err := s.run(t.Context(), make([]job, jobs), func(result) { ended++ }); err != nil {
				t.Fatal(err)
			}
			if most != want || ended != jobs {
				t.Errorf("with %d idle cores, %d jobs ran at once and %d ended; want %d and %d", idleCores, most, ended, want, jobs)
			}
		})
	}
}
