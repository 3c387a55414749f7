package drills

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// A check is a promise that every drill tests.
type check string

const (
	nothingVanishes check = "nothing vanishes"
	safeIsTrue      check = "safe is true"
	hintsLeadHome   check = "hints lead home"
	hintsAreSafe    check = "hints are safe"
	hostIsUnharmed  check = "the host is unharmed"
)

var checks = []check{nothingVanishes, safeIsTrue, hintsLeadHome, hintsAreSafe, hostIsUnharmed}

// findings holds the first failure of each check that failed. Later ones usually follow from it.
type findings map[check]string

// A knownFailure is a fault of the product that makes one check fail in some drills.
type knownFailure struct {
	fault    string
	check    check
	fragment string // of the check's message, in lower case
	drills   []combination
}

func knownFailuresOf(c combination) map[check]knownFailure {
	known := map[check]knownFailure{}
	for _, failure := range knownFailures {
		if slices.Contains(failure.drills, c) {
			known[failure.check] = failure
		}
	}
	return known
}

// judge returns the known faults that occurred, and every difference between the findings and the known failures.
func judge(found findings, known map[check]knownFailure) (faults, surprises []string) {
	for _, c := range checks {
		message, failed := found[c]
		failure, listed := known[c]
		switch {
		case failed && !listed:
			surprises = append(surprises, fmt.Sprintf("check %q failed: %s", c, message))
		case listed && !failed:
			surprises = append(surprises, fmt.Sprintf("check %q passed; remove the drill from the known failure %q", c, failure.fault))
		case failed && !strings.Contains(strings.ToLower(message), failure.fragment):
			surprises = append(surprises, fmt.Sprintf("check %q failed, but not with %q: %s", c, failure.fragment, message))
		case failed:
			faults = append(faults, failure.fault)
		}
	}
	return faults, surprises
}

func TestJudge_AcceptsOnlyTheListedFailure(t *testing.T) {
	listed := map[check]knownFailure{safeIsTrue: {fault: "a fault", fragment: "photos"}}
	for _, tc := range []struct {
		name              string
		found             findings
		known             map[check]knownFailure
		faults, surprises int
	}{
		{"passes", nil, nil, 0, 0},
		{"fails", findings{safeIsTrue: "photos differs"}, nil, 0, 1},
		{"fails as listed", findings{safeIsTrue: "photos differs"}, listed, 1, 0},
		{"fails differently", findings{safeIsTrue: "docs differs"}, listed, 0, 1},
		{"fails another check too", findings{safeIsTrue: "photos differs", nothingVanishes: "photos"}, listed, 1, 1},
		{"passes although listed", nil, listed, 0, 1},
	} {
		faults, surprises := judge(tc.found, tc.known)
		if len(faults) != tc.faults || len(surprises) != tc.surprises {
			t.Errorf("%s: got faults %q and surprises %q, want %d and %d", tc.name, faults, surprises, tc.faults, tc.surprises)
		}
	}
}

func TestKnownFailures_NameLongDrillsOnce(t *testing.T) {
	long := longDrills()
	for _, failure := range knownFailures {
		if failure.fragment == "" {
			t.Errorf("%q has no fragment", failure.fault)
		}
		for _, c := range failure.drills {
			if !slices.Contains(long, c) {
				t.Errorf("%s is not among the long drills", c)
			}
			if knownFailuresOf(c)[failure.check].fault != failure.fault {
				t.Errorf("%s is listed twice for the check %q", c, failure.check)
			}
		}
	}
}
