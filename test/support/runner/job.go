package main

import (
	"regexp"
	"slices"
	"strings"
)

// A mode is a way to run tests.
type mode string

const (
	plainMode mode = "plain"
	rootMode  mode = "root"  // in private namespaces
	raceMode  mode = "race"  // under the race detector
	fuzzMode  mode = "fuzz"  // with generated inputs
	benchMode mode = "bench" // in private namespaces, while nothing else runs
)

// maxBatch limits the tests of one job, so that no core idles while another finishes a large package.
const maxBatch = 25

// job is one run of a package's test program.
type job struct {
	dir    string
	mode   mode
	tests  []string // top-level tests, or cases of one test in the form TEST/CASE
	oneCPU bool

	needsSplit bool // its only test stands for cases that are not yet listed
	namesakes  int  // earlier packages whose directories have the same name
}

// label names a test in one mode, as in "test/restore.TestName (race)".
func label(dir, name string, m mode) string {
	return dir + "." + name + " (" + string(m) + ")"
}

func (j job) label(name string) string { return label(j.dir, name, j.mode) }

func (j job) needsRoot() bool { return j.mode == rootMode || j.mode == benchMode }

func (j job) needsIdleMachine() bool { return j.mode == benchMode }

// pattern returns the value of -test.run that selects exactly the job's tests.
func (j job) pattern() string {
	var alternatives []string
	for _, name := range j.tests {
		alternatives = append(alternatives, "^"+strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^")+"$")
	}
	return strings.Join(alternatives, "|")
}

// batches distributes tests over copies of j.
func (j job) batches(tests []string) []job {
	size := 1 // no daemon may discover the pools of another test, and Go fuzzes one target at a time
	if j.mode == plainMode || j.mode == raceMode {
		size = maxBatch
	}
	var jobs []job
	for batch := range slices.Chunk(tests, size) {
		j.tests = batch
		jobs = append(jobs, j)
	}
	return jobs
}

// partition separates the tests that match from the others. It keeps their order, and returns no empty job.
func partition(jobs []job, matches func(j job, test string) bool) (matching, others []job) {
	for _, j := range jobs {
		var yes, no []string
		for _, name := range j.tests {
			if matches(j, name) {
				yes = append(yes, name)
			} else {
				no = append(no, name)
			}
		}
		matching = append(matching, j.batches(yes)...)
		others = append(others, j.batches(no)...)
	}
	return matching, others
}
