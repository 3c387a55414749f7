// Package testtier is the tests' side of the runner: it tells them their form, and lets the runner split them into jobs.
package testtier

import (
	"fmt"
	"os"
	"testing"
)

// The runner sets these environment variables.
const (
	LongVariable = "BTRMESH_TEST_LONG" // tests run in their long forms
	ListVariable = "BTRMESH_TEST_LIST" // [Split] only names its cases
)

// IsLong reports whether the test runs under test/run -long.
func IsLong() bool { return os.Getenv(LongVariable) != "" }

// Choose returns long under test/run -long, and short otherwise.
func Choose[T any](short, long T) T {
	if IsLong() {
		return long
	}
	return short
}

// Split runs a subtest for each case. The printed form of a case is its name, which must not contain a slash.
//
// If t is a top-level test with the line //test:split, the runner schedules and records each case by itself. The test must then have
// no other subtests, and should do no work outside its cases.
func Split[C any](t *testing.T, cases []C, run func(*testing.T, C)) {
	t.Helper()
	for _, c := range cases {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			if os.Getenv(ListVariable) != "" {
				t.Skip("only listed")
			}
			run(t, c)
		})
	}
}

// Seeds returns the numbers from 0 to n-1.
func Seeds(n uint64) []uint64 {
	seeds := make([]uint64, n)
	for i := range n {
		seeds[i] = i
	}
	return seeds
}
