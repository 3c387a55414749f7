package main

import (
	"cmp"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// withoutRace lists sequential code, test tools, and simulations that take too long under the race detector.
var withoutRace = []string{
	"test/support/btrfstest", "btrfs/sendstream", "certs", "cmd/btrmesh", "cmd/btrmesh/demo", "mesh/cluster/gossip", "mesh/core/plan",
	"mesh/facts/placement", "mesh/text/say", "stream/wire", "test", "test/bench", "test/drills", "test/guides",
	"test/support/journal", "test/support/shaper",
}

// selection chooses the tests of a run.
type selection struct {
	tiers   []tier
	pattern *regexp.Regexp // matches a label
	shard   shard
}

// isLong reports whether the tests run in their long forms.
func (s selection) isLong() bool { return slices.Contains(s.tiers, longTier) }

// includes reports whether the run has a test in mode m, or may have some of its cases.
func (s selection) includes(in suite, t test, m mode) bool {
	if !runsIn(in.dir, t, m) || !slices.Contains(s.tiers, in.tierIn(t, m)) {
		return false
	}
	namesACase := t.isSplit && strings.Contains(s.pattern.String(), t.name+"/")
	return namesACase || s.pattern.MatchString(label(in.dir, t.name, m))
}

// includesCase reports whether the run has a test or case of a planned job.
func (s selection) includesCase(j job, name string) bool {
	top, _, _ := strings.Cut(name, "/")
	matches := s.pattern.MatchString(j.label(name)) || s.pattern.MatchString(j.label(top))
	return matches && s.shard.has(j.label(name))
}

// tierIn returns the tier that runs a test in mode m. Under the race detector, the full tier has
// the unit tests of the default tier and the marked samples, and the long tier has the others.
func (s suite) tierIn(t test, m mode) tier {
	switch {
	case m == fuzzMode || m == benchMode:
		return longTier
	case m != raceMode || t.tier == longTier:
		return t.tier
	case t.isRaceSample, t.tier == defaultTier && !s.hasScenarios():
		return fullTier
	default:
		return longTier
	}
}

func (s suite) simulates() bool {
	return slices.Contains(s.imports, "btrmesh/test/support/meshtest")
}

// hasScenarios reports whether the suite tests whole simulated appliances rather than a package.
func (s suite) hasScenarios() bool { return strings.HasPrefix(s.dir, "test/") && s.simulates() }

func runsIn(dir string, t test, m mode) bool {
	if t.isBenchmark() { // those of single packages are run by hand
		return m == benchMode && strings.HasPrefix(dir, "test/")
	}
	switch m {
	case benchMode:
		return false
	case fuzzMode:
		return t.isFuzzTarget()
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
		for _, m := range []mode{plainMode, rootMode, raceMode, fuzzMode, benchMode} {
			jobs = append(jobs, s.jobs(job{dir: s.dir, mode: m, oneCPU: s.needsOneCPU(m), namesakes: namesakes}, selected)...)
		}
	}
	slices.SortStableFunc(jobs, func(a, b job) int { return cmp.Compare(a.rank(), b.rank()) })
	return jobs
}

// jobs distributes the selected tests of the suite over copies of an empty job.
func (s suite) jobs(empty job, selected selection) []job {
	var jobs []job
	var short []string
	for _, t := range s.tests {
		switch {
		case !selected.includes(s, t, empty.mode):
		case t.isSplit || t.tier == longTier:
			own := empty
			own.tests = []string{t.name}
			own.needsSplit = t.isSplit
			jobs = append(jobs, own)
		default:
			short = append(short, t.name)
		}
	}
	return append(jobs, empty.batches(short)...)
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

// slowest lists the packages in which a single test on real btrfs can take minutes.
var slowest = []string{"test/drills", "test/simulation", "test/upgrade"}

// rank puts the jobs first that take long or mostly wait, so that the others can use the idle cores.
func (j job) rank() int {
	isScenario := strings.HasPrefix(j.dir, "test/")
	switch {
	case j.needsIdleMachine():
		return 4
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
