package main

import (
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

// progressInterval is the minimum time between two lines of progress.
const progressInterval = 10 * time.Second

// report prints progress and failures as jobs end, and a summary at the end.
type report struct {
	out     io.Writer
	started time.Time
	total   int // tests

	ended        int
	resumed      int // tests that an earlier run has completed
	counts       map[verdict]int
	failures     []string
	faults       []string
	figures      []string
	lastProgress time.Time
}

func newReport(out io.Writer, started time.Time, jobs []job) *report {
	r := &report{out: out, started: started, counts: map[verdict]int{}}
	for _, j := range jobs {
		r.total += len(j.tests)
	}
	return r
}

func (r *report) printf(format string, args ...any) { _, _ = fmt.Fprintf(r.out, format, args...) }

func (r *report) elapsed() time.Duration { return time.Since(r.started).Round(time.Second) }

// addEarlier counts the verdicts of earlier runs.
func (r *report) addEarlier(verdicts []verdict) {
	for _, v := range verdicts {
		r.resumed++
		r.counts[v]++
	}
}

func (r *report) add(done result) {
	r.figures = append(r.figures, done.figures...)
	for _, o := range done.outcomes {
		name := done.label(o.name)
		r.ended++
		r.counts[o.verdict]++
		r.faults = append(r.faults, o.faults...)
		if o.verdict == failed {
			r.failures = append(r.failures, name+messagesIn(o.output))
			r.printf("\nFAILED: %s\n%s\n", name, o.output)
		}
	}
	if time.Since(r.lastProgress) >= progressInterval {
		r.lastProgress = time.Now()
		r.printf("%7s  %d of %d tests, %d failed  %s (%s)\n", r.elapsed(), r.ended, r.total, r.counts[failed], done.dir, done.mode)
	}
}

// testMessage matches the start of a line that a test has logged.
var testMessage = regexp.MustCompile(`\n    \w+\.go:\d+: .{1,200}`)

// messagesIn returns the last messages of a test. In its output, they are buried under the logs of daemons.
func messagesIn(output string) string {
	const maxMessages = 6
	messages := testMessage.FindAllString(output, -1)
	return strings.Join(messages[max(len(messages)-maxMessages, 0):], "")
}

// summarize prints the results and the jobs that could not run for the given reason. It reports whether the run passed.
func (r *report) summarize(impossible []job, reason string) bool {
	notRun := 0
	perPackage := map[string]int{}
	for _, j := range impossible {
		notRun += len(j.tests)
		perPackage[j.dir] += len(j.tests)
	}
	var packages []string
	for _, dir := range slices.Sorted(maps.Keys(perPackage)) {
		packages = append(packages, fmt.Sprintf("%3d in %s", perPackage[dir], dir))
	}
	r.printList("Benchmarks", r.figures)
	r.printList("Known failures", r.faults)
	r.printList("Tests that could not run ("+reason+")", packages)
	r.printList("Failed tests", r.failures)

	hasFailed := r.counts[failed] > 0 || notRun > 0
	remaining := r.total - r.ended
	word := "PASSED"
	if hasFailed {
		word = "FAILED"
	} else if remaining > 0 {
		word = "UNFINISHED"
	}
	r.printf("\n%s in %s. Passed: %d. Failed: %d. Could not run: %d. Known failures: %d.\n",
		word, r.elapsed(), r.counts[passed], r.counts[failed], notRun, r.counts[knownFailure])
	if r.resumed > 0 {
		r.printf("Results from earlier runs of the same source: %d.\n", r.resumed)
	}
	if remaining > 0 {
		r.printf("Not started before the time limit: %d. To continue, repeat the command with -resume.\n", remaining)
	}
	return !hasFailed && remaining == 0
}

func (r *report) printList(title string, lines []string) {
	if len(lines) > 0 {
		r.printf("\n%s:\n  %s\n", title, strings.Join(lines, "\n  "))
	}
}
