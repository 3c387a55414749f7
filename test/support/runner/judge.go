package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

// event is a line of test2json.
type event struct {
	Action, Test, Output string
	Elapsed              float64 // seconds
}

// belongsTo reports whether e is about a test or one of its subtests.
func (e event) belongsTo(test string) bool {
	return e.Test == test || strings.HasPrefix(e.Test, test+"/")
}

func (e event) isEnd() bool { return e.Action == "pass" || e.Action == "fail" || e.Action == "skip" }

func parseEvents(lines []byte) ([]event, error) {
	var events []event
	for line := range bytes.Lines(lines) {
		var e event
		if err := json.Unmarshal(line, &e); err != nil {
			return nil, err
		}
		events = append(events, e)
	}
	return events, nil
}

type verdict string

const (
	passed       verdict = "passed"
	failed       verdict = "failed"
	knownFailure verdict = "known failure"
	omitted      verdict = "omitted" // from the race detector's run; the test also runs without the detector
)

// knownFailureMark starts the message with which a test skips itself after it has reproduced a listed fault.
const knownFailureMark = "known failure: "

// outcome is the verdict on a top-level test, or on a case of a split one.
type outcome struct {
	name    string
	verdict verdict
	seconds float64
	cpu     time.Duration
	output  string   // of a failed test
	faults  []string // its known failures
}

// judge returns an outcome for each test of a job. exit is the error of the job's process.
func judge(j job, events []event, exit error) []outcome {
	var outcomes []outcome
	for _, name := range j.tests {
		outcomes = append(outcomes, judgeTest(name, j.mode, events))
	}
	i := slices.IndexFunc(outcomes, func(o outcome) bool { return o.verdict == failed })
	if exit != nil {
		blamed := &outcomes[max(i, 0)] // a process can also fail outside its tests
		blamed.verdict = failed
		if top, _, isCase := strings.Cut(blamed.name, "/"); isCase {
			blamed.output += outputOf(top, events)
		}
		blamed.output += fmt.Sprintf("%sThe test program failed: %v\n", outputOf("", events), exit)
	}
	return outcomes
}

// judgeTest fails a test that does not end, and one that skips itself or a subtest without an accepted reason.
func judgeTest(name string, m mode, events []event) outcome {
	o := outcome{name: name, verdict: failed, seconds: durationOf(name, events)}
	var problems []string // tests and subtests whose output explains a failure
	for _, e := range events {
		if !e.belongsTo(name) {
			continue
		}
		if e.Action == "run" {
			problems = append(problems, e.Test)
		}
		if !e.isEnd() {
			continue
		}
		v, fault := verdictOf(e, m, events)
		if v != failed {
			problems = slices.DeleteFunc(problems, func(test string) bool { return test == e.Test })
		}
		if v == knownFailure {
			o.faults = append(o.faults, e.Test+": "+fault)
		}
		if e.Test == name {
			o.verdict = v
		}
	}
	if len(o.faults) > 0 {
		o.verdict = knownFailure
	}
	for _, test := range problems {
		o.verdict = failed
		o.output += outputOf(test, events)
	}
	if o.verdict == failed && len(problems) == 0 {
		o.output = "The test did not start.\n"
	}
	return o
}

// durationOf returns the seconds of a test. The time that Go reports omits parallel subtests at any depth.
func durationOf(name string, events []event) float64 {
	var ends []event
	for _, e := range events {
		if e.belongsTo(name) && e.isEnd() {
			ends = append(ends, e)
		}
	}
	var own, innermost float64
	for _, end := range ends {
		isSubtest := func(e event) bool { return strings.HasPrefix(e.Test, end.Test+"/") }
		if end.Test == name {
			own = end.Elapsed
		} else if !slices.ContainsFunc(ends, isSubtest) {
			innermost += end.Elapsed
		}
	}
	return max(own, innermost)
}

// figure matches the result line of a benchmark.
var figure = regexp.MustCompile(`(?m)^Benchmark\S+[ \t]+\d+\t.*`)

// judgeBenchmark fails a benchmark that skips anything or reports nothing. It reads the output, because no event ends a benchmark.
func judgeBenchmark(name string, events []event, exit error) (o outcome, figures []string) {
	var text strings.Builder
	for _, e := range events {
		text.WriteString(e.Output)
	}
	output := text.String()
	figures = figure.FindAllString(output, -1)
	switch {
	case exit != nil:
		output += fmt.Sprintf("The test program failed: %v\n", exit)
	case len(figures) == 0 || strings.Contains(output, "--- SKIP"):
		output += "A result is missing.\n"
	default:
		return outcome{name: name, verdict: passed}, figures
	}
	return outcome{name: name, verdict: failed, output: output}, figures
}

// verdictOf interprets the event that ends a test or subtest. It also returns the description of a known failure.
func verdictOf(end event, m mode, events []event) (v verdict, fault string) {
	switch end.Action {
	case "pass":
		return passed, ""
	case "fail":
		return failed, ""
	}
	output := outputOf(end.Test, events)
	if _, rest, found := strings.Cut(output, knownFailureMark); found {
		fault, _, _ = strings.Cut(rest, "\n")
		return knownFailure, fault
	}
	if m == raceMode && strings.Contains(output, "race detector") {
		return omitted, ""
	}
	return failed, ""
}

// outputOf returns the output of a test without that of its subtests. The empty name selects output outside any test.
func outputOf(test string, events []event) string {
	var text strings.Builder
	for _, e := range events {
		if e.Test == test {
			text.WriteString(e.Output)
		}
	}
	return text.String()
}
