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
	table   io.Writer // tab-separated, with a line per test
	started time.Time
	total   int // tests

	ended        int
	counts       map[verdict]int
	failures     []string
	faults       []string
	lastProgress time.Time
}

func newReport(out, table io.Writer, started time.Time, jobs []job) *report {
	r := &report{out: out, table: table, started: started, counts: map[verdict]int{}}
	for _, j := range jobs {
		r.total += len(j.tests)
	}
	_, _ = io.WriteString(table, "seconds\tCPU seconds of its process\tverdict\ttest\n")
	return r
}

func (r *report) printf(format string, args ...any) { _, _ = fmt.Fprintf(r.out, format, args...) }

func (r *report) elapsed() time.Duration { return time.Since(r.started).Round(time.Second) }

func (r *report) add(done result) {
	for _, o := range done.outcomes {
		name := label(done.dir, o.name, done.mode)
		r.ended++
		r.counts[o.verdict]++
		r.faults = append(r.faults, o.faults...)
		_, _ = fmt.Fprintf(r.table, "%.2f\t%.2f\t%s\t%s\n", o.seconds, done.cpu.Seconds(), o.verdict, name)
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
		for _, name := range j.tests {
			_, _ = fmt.Fprintf(r.table, "0\t0\tnot run\t%s\n", label(j.dir, name, j.mode))
		}
	}
	var packages []string
	for _, dir := range slices.Sorted(maps.Keys(perPackage)) {
		packages = append(packages, fmt.Sprintf("%3d in %s", perPackage[dir], dir))
	}
	r.printList("Known failures", r.faults)
	r.printList("Tests that could not run ("+reason+")", packages)
	r.printList("Failed tests", r.failures)

	ok := r.counts[failed] == 0 && notRun == 0
	word := "PASSED"
	if !ok {
		word = "FAILED"
	}
	r.printf("\n%s in %s. Passed: %d. Failed: %d. Could not run: %d. Known failures: %d.\n",
		word, r.elapsed(), r.counts[passed], r.counts[failed], notRun, len(r.faults))
	return ok
}

func (r *report) printList(title string, lines []string) {
	if len(lines) > 0 {
		r.printf("\n%s:\n  %s\n", title, strings.Join(lines, "\n  "))
	}
}
