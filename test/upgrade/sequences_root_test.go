//go:build root

package upgrade

import (
	"slices"
	"strings"
	"testing"

	"btrmesh/test/support/lab"
	"btrmesh/test/support/testtier"
)

// TestSequences runs the same commands on the previous release and on the current code, and compares their results. A script
// with an upgrade tests stored data, and also begins on the releases before that.
//
//test:full
//test:split
func TestSequences(t *testing.T) {
	t.Parallel()
	current := lab.Program(t)
	testtier.Split(t, lab.ReadScripts(t, "sequences/*"), func(t *testing.T, s lab.Script) {
		t.Helper()
		t.Parallel()
		compareReleases(t, s, current)
	})
}

func compareReleases(t *testing.T, s lab.Script, current string) {
	t.Helper()
	upgrades := slices.ContainsFunc(s.Steps, func(step lab.ScriptStep) bool { return step.Verb == "upgrade" })
	var got map[int]lab.Facts
	releases := []lab.Release{lab.PreviousRelease()}
	if upgrades {
		releases = lab.NewestUnlessLong(lab.ReleasesSince(t, s.Since))
	} else {
		got = playSequence(t, "current", s, lab.Release{}, current, current)
	}
	for _, r := range releases {
		old := r.Binary(t)
		want := playSequence(t, r.Commit, s, r, old, old)
		if upgrades {
			got = playSequence(t, r.Commit+"-upgraded", s, r, old, current)
		}
		if want == nil || got == nil { // a subtest has failed, or -run left it out
			continue
		}
		for _, step := range s.Steps {
			compareStep(t, step, r, want[step.Line], got[step.Line])
		}
	}
}

// playSequence plays a script in a subtest. It returns the facts by line, or nil if the script did not reach its end.
func playSequence(t *testing.T, name string, s lab.Script, first lab.Release, binary, upgraded string) (observed map[int]lab.Facts) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		p := lab.NewPlayer(t, s, binary)
		p.Upgraded = upgraded
		p.PlayWithStatus(first)
		observed = p.Observed
	})
	return observed
}

// compareStep reports each difference that has no exception, and each exception that has no difference.
func compareStep(t *testing.T, step lab.ScriptStep, r lab.Release, want, got lab.Facts) {
	t.Helper()
	broken := lab.BrokenFacts(want, got)
	for _, e := range step.Exceptions {
		if !slices.Contains(e.Releases, r.Commit) {
			continue
		}
		for _, pattern := range e.Facts {
			prefix, isOpen := strings.CutSuffix(pattern, "*")
			matches := func(name string) bool { return name == pattern || isOpen && strings.HasPrefix(name, prefix) }
			if !slices.ContainsFunc(broken, matches) {
				t.Errorf("line %d: %s is as in %s; delete it from the exception %q", step.Line, pattern, r.Commit, e.Reason)
			}
			broken = slices.DeleteFunc(broken, matches)
		}
	}
	for _, name := range broken {
		t.Errorf("line %d: %s: %s is %v, but was %v in %s", step.Line, step.Text, name, got[name], want[name], r.Commit)
	}
}
