package main

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// A mode is a way to run tests.
type mode string

const (
	plainMode mode = "plain"
	rootMode  mode = "root" // in private namespaces
	raceMode  mode = "race" // under the race detector
)

// job is one run of a package's test program.
type job struct {
	dir    string
	mode   mode
	tests  []string
	oneCPU bool
}

// maxBatch limits the tests of one job, so that no core idles while another finishes a large package.
const maxBatch = 25

// withoutRace lists sequential code, test tools, and simulations that take too long under the race detector.
var withoutRace = []string{
	"btrfs/btrfstest", "btrfs/sendstream", "certs", "cmd/btrmesh", "cmd/btrmesh/demo", "mesh/gossip", "mesh/plan",
	"mesh/internal/facts/placement", "mesh/say", "stream/wire", "test", "test/bench", "test/drills", "test/guides",
	"test/journal", "test/shaper",
}

// selection chooses the tests of a run.
type selection struct {
	tiers   []tier
	pattern *regexp.Regexp // matches a label
}

// label names a test in one mode, as in "test/restore.TestName (race)".
func label(dir, name string, m mode) string {
	return dir + "." + name + " (" + string(m) + ")"
}

// includes reports whether the run has a test in mode m. The race detector belongs to the full tier.
func (s selection) includes(dir string, t test, m mode) bool {
	level := t.tier
	if m == raceMode && level == defaultTier {
		level = fullTier
	}
	return runsIn(dir, t, m) && slices.Contains(s.tiers, level) && s.pattern.MatchString(label(dir, t.name, m))
}

func runsIn(dir string, t test, m mode) bool {
	switch m {
	case rootMode:
		return t.needsRoot
	case raceMode:
		return t.allowsRace && !slices.Contains(withoutRace, dir)
	default:
		return !t.needsRoot
	}
}

// plan returns the jobs for the selected tests, in the order in which they should start.
func plan(suites []suite, selected selection) []job {
	var jobs []job
	for _, s := range suites {
		for _, m := range []mode{plainMode, rootMode, raceMode} {
			var names []string
			for _, t := range s.tests {
				if selected.includes(s.dir, t, m) {
					names = append(names, t.name)
				}
			}
			size := maxBatch
			if m == rootMode {
				size = 1 // no daemon may discover the pools of another test
			}
			for batch := range slices.Chunk(names, size) {
				jobs = append(jobs, job{dir: s.dir, mode: m, tests: batch, oneCPU: s.needsOneCPU(m)})
			}
		}
	}
	slices.SortStableFunc(jobs, func(a, b job) int { return cmp.Compare(a.rank(), b.rank()) })
	return jobs
}

// needsOneCPU reports whether the suite's tests run one after another on one CPU. Simulated appliances never
// wait, so a second thread would only compete with other jobs. The race detector crashes when two timers of
// one synctest bubble fire on different CPUs (https://go.dev/issue/78156), and finds races on one CPU as well.
func (s suite) needsOneCPU(m mode) bool {
	simulates := slices.Contains(s.imports, "btrmesh/internal/testkit/meshtest")
	switch m {
	case plainMode:
		return simulates
	case raceMode:
		return simulates || slices.Contains(s.imports, "testing/synctest")
	default:
		return false
	}
}

// rank puts the jobs first that take long or mostly wait, so that the others can use the idle cores.
func (j job) rank() int {
	isScenario := strings.HasPrefix(j.dir, "test/")
	switch {
	case j.mode == rootMode && isScenario:
		return 0
	case j.mode == rootMode:
		return 1
	case isScenario:
		return 2
	default:
		return 3
	}
}
