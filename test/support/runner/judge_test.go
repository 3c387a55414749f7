package main

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

// eventsOf parses events of the form "ACTION TEST [OUTPUT]", separated by semicolons.
func eventsOf(text string) []event {
	var events []event
	for line := range strings.SplitSeq(text, "; ") {
		action, rest, _ := strings.Cut(line, " ")
		name, output, _ := strings.Cut(rest, " ")
		events = append(events, event{Action: action, Test: name, Output: output})
	}
	return events
}

func TestJudge(t *testing.T) {
	crash := errors.New("exit status 2")
	const known = "run T/a; output T/a known failure: loses a file; skip T/a"
	for _, c := range []struct {
		name, events string
		mode         mode
		exit         error
		want         verdict
		shows        string
	}{
		{"pass", "run T; pass T", plainMode, nil, passed, ""},
		{"failed subtest", "run T; run T/a; output T/a wrong bytes; fail T/a; fail T", plainMode, crash, failed, "wrong bytes"},
		{"never started", "run Two; pass Two", plainMode, nil, failed, "did not start"},
		{"never ended", "run T; output T panic", plainMode, crash, failed, "panic"},
		{"failure after the tests", "run T; pass T; output  DATA RACE", raceMode, crash, failed, "DATA RACE"},
		{"skip", "run T; output T no restic; skip T", rootMode, nil, failed, "no restic"},
		{"skipped subtest", "run T; run T/a; skip T/a; pass T", rootMode, nil, failed, ""},
		{"known failure", "run T; " + known + "; pass T", rootMode, nil, knownFailure, ""},
		{"known and new failure", "run T; " + known + "; run T/b; fail T/b; fail T", rootMode, crash, failed, ""},
		{"too slow for the detector", "run T; output T race detector; skip T", raceMode, nil, omitted, ""},
		{"the same without the detector", "run T; output T race detector; skip T", plainMode, nil, failed, ""},
	} {
		got := judge(job{mode: c.mode, tests: []string{"T"}}, eventsOf(c.events), c.exit)[0]
		if got.verdict != c.want || !strings.Contains(got.output, c.shows) {
			t.Errorf("%s: %s with %q, want %s with %q", c.name, got.verdict, got.output, c.want, c.shows)
		}
	}
}

func TestDurationOf_CountsParallelSubtestsAtAnyDepth(t *testing.T) {
	var events []event
	for name, seconds := range map[string]float64{"Serial": 3, "Serial/a": 2, "Parallel": 0, "Parallel/a": 1, "Parallel/a/x": 4, "Parallel/b/y": 5} {
		events = append(events, event{Action: "pass", Test: name, Elapsed: seconds})
	}
	for name, want := range map[string]float64{"Serial": 3, "Parallel": 9} {
		if got := durationOf(name, events); got != want {
			t.Errorf("%s took %v s, want %v", name, got, want)
		}
	}
}

func TestReport_Summary(t *testing.T) {
	for _, c := range []struct {
		outcome    outcome
		impossible []job
		ok         bool
		shows      string
	}{
		{outcome{verdict: passed}, nil, true, "Passed: 1."},
		{outcome{verdict: failed, name: "TestSend"}, nil, false, "TestSend"},
		{outcome{verdict: knownFailure, faults: []string{"a fault"}}, nil, true, "Passed: 0."},
		{outcome{verdict: passed}, []job{{dir: "btrfs", tests: []string{"TestSend"}}}, false, "(no loop device):\n    1 in btrfs"},
	} {
		var out strings.Builder
		r := newReport(&out, time.Now(), []job{{tests: []string{c.outcome.name}}})
		r.add(result{outcomes: []outcome{c.outcome}})
		if ok := r.summarize(c.impossible, "no loop device"); ok != c.ok || !strings.Contains(out.String(), c.shows) {
			t.Errorf("passed = %t, want %t and %q in:\n%s", ok, c.ok, c.shows, &out)
		}
	}
}

func TestJudgeBenchmark(t *testing.T) {
	const line = "BenchmarkIdle-2   \t       1\t 1.01 CPU/release\n"
	for _, c := range []struct {
		output string
		exit   error
		want   verdict
	}{
		{line, nil, passed},
		{line, errors.New("exit status 1"), failed},
		{line + "--- SKIP: BenchmarkIdle/large\n", nil, failed},
		{"BenchmarkIdle\nPASS\n", nil, failed},
	} {
		if got, _ := judgeBenchmark("BenchmarkIdle", []event{{Output: c.output}}, c.exit); got.verdict != c.want {
			t.Errorf("%q with %v has %s, want %s", c.output, c.exit, got.verdict, c.want)
		}
	}
}

func TestReport_CostsOverBudgetFailNothing(t *testing.T) {
	done := result{dir: "p", mode: plainMode}
	for seconds := 1.0; seconds <= 11; seconds++ {
		name := fmt.Sprint("Test", seconds)
		done.tests = append(done.tests, name)
		done.outcomes = append(done.outcomes, outcome{name: name, verdict: passed, seconds: seconds})
	}
	apportion(132*time.Second, done.outcomes)
	var out strings.Builder
	var spent costs
	spent.add(done)
	r := newReport(&out, time.Now(), []job{done.job})
	r.add(done)
	r.printCosts(&spent, time.Minute)
	for _, want := range []string{"CPU time:\n    22.0 s  p.Test11 (plain)", "4.0 s  p.Test2 (plain)\n\n", "220% of the budget"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is missing from:\n%s", want, &out)
		}
	}
	if !r.summarize(nil, "") {
		t.Errorf("the run failed:\n%s", &out)
	}
}
