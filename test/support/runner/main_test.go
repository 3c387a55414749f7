package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"btrmesh/test/support/daemon"
)

// sampleTests logs each test that runs. The one that SAMPLE_FAILURE names fails.
const sampleTests = `package p
import ("os"; "testing"; "btrmesh/testtier")
func note(t *testing.T) {
	log, _ := os.OpenFile(os.Getenv("SAMPLE_LOG"), os.O_WRONLY|os.O_APPEND, 0)
	log.WriteString(t.Name() + "\n")
	if t.Name() == os.Getenv("SAMPLE_FAILURE") { t.Error("broken") }
}
func TestPlain(t *testing.T) { note(t) }
//test:split
func TestCases(t *testing.T) { testtier.Split(t, []string{"a", "ab", "c+d"}, func(t *testing.T, _ string) { note(t) }) }
`

var sampleNames = []string{"TestCases/a", "TestCases/ab", "TestCases/c+d", "TestPlain"}

// sample is a source tree with the sampleTests, and an empty ledger.
type sample struct {
	t   *testing.T
	log string
}

func newSample(t *testing.T) sample {
	t.Helper()
	split := readFile(t, "../testtier/testtier.go")
	module := readFile(t, "../../../go.mod") // selects the same toolchain
	buildCache, err := exec.CommandContext(t.Context(), "go", "env", "GOCACHE").Output()
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("GOCACHE", strings.TrimSpace(string(buildCache)))
	s := sample{t: t, log: filepath.Join(t.TempDir(), "log")}
	t.Setenv("SAMPLE_LOG", s.log)
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	t.Setenv(daemon.ProgramVariable, "unused")
	useTree(t, fstest.MapFS{
		"go.mod": {Data: module}, "test/as-service": {}, "testtier/testtier.go": {Data: split}, "p/p_test.go": source(sampleTests),
	})
	return s
}

// run returns the sorted names of the tests that ran. It checks the verdict of the run.
func (s sample) run(o options, want string) []string {
	s.t.Helper()
	writeFile(s.t, s.log, "")
	var out strings.Builder
	o.tiers = string(defaultTier)
	err := run(s.t.Context(), &out, o)
	if !strings.Contains(out.String(), "\n"+want+" in ") || (err == nil) != (want == "PASSED") {
		s.t.Fatalf("the run ended with %v, want %s:\n%s", err, want, &out)
	}
	return slices.Sorted(strings.FieldsSeq(string(readFile(s.t, s.log))))
}

func readFile(t *testing.T, path string) []byte {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return content
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

//test:full
func TestRun_ResumesWithoutRepeatingAPass(t *testing.T) {
	s := newSample(t)
	wantRan := func(when string, got []string, want ...string) {
		t.Helper()
		if !slices.Equal(got, want) {
			t.Errorf("%s, the tests %q ran, want %q", when, got, want)
		}
	}
	wantRan("after the time limit", s.run(options{limit: time.Nanosecond}, "UNFINISHED"))
	wantRan("with the name of a case", s.run(options{pattern: "TestCases/ab"}, "PASSED"), "TestCases/ab")

	t.Setenv("SAMPLE_FAILURE", "TestCases/c+d")
	wantRan("on resuming", s.run(options{resume: true}, "FAILED"), "TestCases/a", "TestCases/c+d", "TestPlain")
	t.Setenv("SAMPLE_FAILURE", "")
	wantRan("after a failure", s.run(options{resume: true}, "PASSED"), "TestCases/c+d")
	wantRan("without -resume", s.run(options{}, "PASSED"), sampleNames...)

	writeFile(t, "README.md", "changed")
	first := s.run(options{resume: true, shard: shard{1, 2}}, "PASSED")
	second := s.run(options{shard: shard{2, 2}}, "PASSED")
	wantRan("in two shards of another source", slices.Sorted(slices.Values(append(first, second...))), sampleNames...)
	wantRan("after all shards", s.run(options{resume: true}, "PASSED"))
}

func TestLedger_CountsTheLastWholeLineOfTheSameForm(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	useTree(t, fstest.MapFS{"go.mod": source("module btrmesh")})
	open := func(isLong bool) ledger {
		t.Helper()
		l, err := openLedger(isLong)
		if err != nil {
			t.Fatal(err)
		}
		return l
	}
	j := job{dir: "p", mode: plainMode, tests: []string{"A", "B", "C"}}
	writeFile(t, open(true).path, "1\t1\tpassed\tp.A (plain)\n1\t1\tfailed\tp.A (plain)\n1\t1\tpassed\tp.B (pl")
	if err := open(true).record(result{job: j, outcomes: []outcome{{name: "C", verdict: passed}}}); err != nil {
		t.Fatal(err)
	}
	writeFile(t, "btrmesh", "the demo builds this")
	for isLong, want := range map[bool][]string{true: {"A", "B"}, false: j.tests} {
		if pending, _ := open(isLong).remaining([]job{j}); len(pending) != 1 || !slices.Equal(pending[0].tests, want) {
			t.Errorf("long %t: the jobs are %v, want one with %q", isLong, pending, want)
		}
	}
}

func TestShard_RejectsBadInput(t *testing.T) {
	for _, text := range []string{"", "1", "0/2", "3/2", "1/0", "-1/2", "1/2x"} {
		if err := new(shard).parse(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}
