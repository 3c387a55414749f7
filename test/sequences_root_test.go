//go:build root

package test

import (
	"flag"
	"slices"
	"strings"
	"testing"
)

var currentRelease = flag.String("sequences.current", "", "let this `release` play the current code in TestSequences")

// TestSequences runs the same commands on a release and on the current code, and compares their results.
func TestSequences(t *testing.T) {
	t.Parallel()
	current := program
	if *currentRelease != "" {
		current = releasesSince(t, *currentRelease)[0].binary(t)
	}
	for _, s := range readScripts(t, "sequences/*") {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			compareReleases(t, s, current)
		})
	}
}

func compareReleases(t *testing.T, s script, current string) {
	t.Helper()
	upgrades := slices.ContainsFunc(s.steps, func(step scriptStep) bool { return step.verb == "upgrade" })
	var got map[int]facts
	if !upgrades {
		got = playSequence(t, "current", s, current, current)
	}
	for _, r := range releasesSince(t, s.since) {
		old := r.binary(t)
		want := playSequence(t, r.commit, s, old, old)
		if upgrades {
			got = playSequence(t, r.commit+"-upgraded", s, old, current)
		}
		if want == nil || got == nil { // a subtest has failed, or -run left it out
			continue
		}
		for _, step := range s.steps {
			compareStep(t, step, r, want[step.line], got[step.line])
		}
	}
}

// playSequence plays a script in a subtest. It returns the facts by line, or nil if the script did not reach its end.
func playSequence(t *testing.T, name string, s script, binary, upgraded string) (observed map[int]facts) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		p := newPlayer(t, s, binary)
		p.upgraded = upgraded
		p.play()
		observed = p.observed
	})
	return observed
}

// compareStep reports each difference that has no exception, and each exception that has no difference.
func compareStep(t *testing.T, step scriptStep, r release, want, got facts) {
	t.Helper()
	broken := brokenFacts(want, got)
	for _, e := range step.exceptions {
		if !slices.Contains(e.releases, r.commit) {
			continue
		}
		for _, pattern := range e.facts {
			prefix, isOpen := strings.CutSuffix(pattern, "*")
			matches := func(name string) bool { return name == pattern || isOpen && strings.HasPrefix(name, prefix) }
			if !slices.ContainsFunc(broken, matches) {
				t.Errorf("line %d: %s is as in %s; delete it from the exception %q", step.line, pattern, r.commit, e.reason)
			}
			broken = slices.DeleteFunc(broken, matches)
		}
	}
	for _, name := range broken {
		t.Errorf("line %d: %s: %s is %v, but was %v in %s", step.line, step.text, name, got[name], want[name], r.commit)
	}
}
