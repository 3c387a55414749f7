package main

import (
	"cmp"
	"path/filepath"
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

	namesakes int // earlier packages whose directories have the same name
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

// includes reports whether the run has a test in mode m.
func (s selection) includes(in suite, t test, m mode) bool {
	return runsIn(in.dir, t, m) && slices.Contains(s.tiers, in.tierIn(t, m)) && s.pattern.MatchString(label(in.dir, t.name, m))
}

// tierIn returns the tier that runs a test in mode m. Under the race detector, the full tier has
// the unit tests and a sample of the scenarios, and the long tier has the others.
func (s suite) tierIn(t test, m mode) tier {
	switch {
	case m != raceMode || t.tier == longTier:
		return t.tier
	case s.hasScenarios() && !t.isRaceSample:
		return longTier
	default:
		return fullTier
	}
}

func (s suite) simulates() bool {
	return slices.Contains(s.imports, "btrmesh/internal/testkit/meshtest")
}

// hasScenarios reports whether the suite tests whole simulated appliances rather than a package.
func (s suite) hasScenarios() bool { return strings.HasPrefix(s.dir, "test/") && s.simulates() }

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
	seen := map[string]int{}
	for _, s := range suites {
		namesakes := seen[filepath.Base(s.dir)]
		seen[filepath.Base(s.dir)]++
		for _, m := range []mode{plainMode, rootMode, raceMode} {
			var names []string
			for _, t := range s.tests {
				if selected.includes(s, t, m) {
					names = append(names, t.name)
				}
			}
			size := maxBatch
			if m == rootMode {
				size = 1 // no daemon may discover the pools of another test
			}
			for batch := range slices.Chunk(names, size) {
				jobs = append(jobs, job{dir: s.dir, mode: m, tests: batch, oneCPU: s.needsOneCPU(m), namesakes: namesakes})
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
	switch m {
	case plainMode:
		return s.simulates()
	case raceMode:
		return s.simulates() || slices.Contains(s.imports, "testing/synctest")
	default:
		return false
	}
}

// slowest lists the packages in which a single test on real btrfs takes many minutes.
var slowest = []string{"test/drills", "test/simulation", "test/upgrade"}

// rank puts the jobs first that take long or mostly wait, so that the others can use the idle cores.
func (j job) rank() int {
	isScenario := strings.HasPrefix(j.dir, "test/")
	switch {
	case j.mode == rootMode && slices.Contains(slowest, j.dir):
		return -1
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
