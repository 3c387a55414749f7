package main

import (
	"cmp"
	"fmt"
	"slices"
	"syscall"
	"time"
)

// budgets is the CPU time that the tests of each tier may take. Exceeding it fails nothing, because machines differ.
// On two cores, the first two budgets keep .ci/run within 40 minutes.
var budgets = map[tier]time.Duration{
	defaultTier: 5 * time.Minute,
	fullTier:    55 * time.Minute,
	longTier:    8 * time.Hour,
}

const (
	jobBudget      = 10 * time.Minute // of elapsed time; an interrupted run repeats its unfinished jobs
	costliestShown = 10
)

func budgetOf(tiers []tier) time.Duration {
	var sum time.Duration
	for _, t := range tiers {
		sum += budgets[t]
	}
	return sum
}

// apportion divides the CPU time of a process among its tests, in proportion to their durations.
func apportion(cpu time.Duration, outcomes []outcome) {
	const resolution = 0.005 // seconds; Go reports a shorter test as taking no time
	var total float64
	for _, o := range outcomes {
		total += max(o.seconds, resolution)
	}
	for i, o := range outcomes {
		outcomes[i].cpu = time.Duration(float64(cpu) * max(o.seconds, resolution) / total)
	}
}

// cost is the time of one test or job.
type cost struct {
	label string
	time  time.Duration
}

// costs is the time that a run has taken.
type costs struct {
	compiling time.Duration // CPU time
	tests     []cost        // CPU time
	longJobs  []cost        // elapsed time
}

// newCosts counts the CPU time of all child processes so far as that of compiling.
func newCosts() (*costs, error) {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_CHILDREN, &usage); err != nil {
		return nil, fmt.Errorf("read the CPU time: %w", err)
	}
	return &costs{compiling: time.Duration(usage.Utime.Nano() + usage.Stime.Nano())}, nil
}

func (c *costs) add(done result) {
	for _, o := range done.outcomes {
		c.tests = append(c.tests, cost{done.label(o.name), o.cpu})
	}
	if done.took > jobBudget {
		c.longJobs = append(c.longJobs, cost{done.label(done.tests[0]), done.took})
	}
}

func (r *report) printCosts(c *costs, budget time.Duration) {
	r.printList("Costliest tests, by CPU time", costliest(c.tests))
	r.printList(fmt.Sprintf("Jobs of over %.0f minutes, by their first test", jobBudget.Minutes()), costliest(c.longJobs))
	var total time.Duration
	for _, t := range c.tests {
		total += t.time
	}
	r.printf("\nCPU time: %s for the tests, %.0f%% of the budget of %s; %s for compiling.\n",
		total.Round(time.Second), 100*total.Seconds()/budget.Seconds(), budget, c.compiling.Round(time.Second))
	if total > budget {
		r.printf("The tests are over their budget. Make the costliest ones cheaper, or move them to a later tier.\n")
	}
}

func costliest(all []cost) []string {
	sorted := slices.SortedStableFunc(slices.Values(all), func(a, b cost) int { return cmp.Compare(b.time, a.time) })
	var lines []string
	for _, c := range sorted[:min(len(sorted), costliestShown)] {
		lines = append(lines, fmt.Sprintf("%6.1f s  %s", c.time.Seconds(), c.label))
	}
	return lines
}
