//go:build race

package stream

import "testing"

// raceEnabled reports whether the race detector is on. It makes the tests about eight times slower.
const raceEnabled = true

// skipUnderRace skips a high-volume test. test/run runs these tests without the race detector.
func skipUnderRace(t *testing.T) {
	t.Helper()
	t.Skip("too slow with the race detector; test/run runs it without")
}
