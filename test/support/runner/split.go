package main

import (
	"context"
	"fmt"
	"strings"

	"btrmesh/test/support/testtier"
)

// split replaces the job of each test that has the splitDirective by jobs for its cases.
func (e executor) split(ctx context.Context, planned []job) ([]job, error) {
	var jobs []job
	for _, j := range planned {
		if !j.needsSplit {
			jobs = append(jobs, j)
			continue
		}
		name := j.tests[0]
		events, _, err := e.runProgram(ctx, j, testtier.ListVariable+"=1")
		if err != nil {
			return nil, fmt.Errorf("list the cases of %s: %w\n%s%s", j.label(name), err, outputOf(name, events), outputOf("", events))
		}
		j.needsSplit = false
		jobs = append(jobs, j.batches(casesOf(name, events))...)
	}
	return jobs, nil
}

// casesOf returns the full names of a test's subtests. A test without any, such as one that opts out of the
// race detector, is its own case, so that it still gets a verdict.
func casesOf(name string, events []event) []string {
	var cases []string
	for _, e := range events {
		if e.Action == "run" && strings.HasPrefix(e.Test, name+"/") {
			cases = append(cases, e.Test)
		}
	}
	if len(cases) == 0 {
		return []string{name}
	}
	return cases
}
