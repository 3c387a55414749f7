package main

import (
	"context"
	"slices"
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
			record := func(result) error {
				ended++
				return nil
			}
			if err := s.run(t.Context(), make([]job, jobs), record); err != nil {
				t.Fatal(err)
			}
			if most != want || ended != jobs {
				t.Errorf("with %d idle cores, %d jobs ran at once and %d ended; want %d and %d", idleCores, most, ended, want, jobs)
			}
		})
	}
}

func TestScheduler_RunsBenchmarksAloneAndStopsAtTheDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		s := scheduler{
			cores:    2,
			deadline: start.Add(210 * time.Second),
			idleTime: func() (time.Duration, error) { return time.Since(start), nil },
			execute: func(context.Context, job) result {
				time.Sleep(time.Minute)
				return result{}
			},
		}
		var minutes []float64
		bench := job{mode: benchMode}
		err := s.run(t.Context(), []job{{}, bench, bench, {}, {}, bench}, func(result) error {
			minutes = append(minutes, time.Since(start).Minutes())
			return nil
		})
		if want := []float64{1, 2, 3, 4, 4}; err != nil || !slices.Equal(minutes, want) {
			t.Errorf("jobs ended after %v minutes, want %v; error: %v", minutes, want, err)
		}
	})
}
