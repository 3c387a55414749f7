package lifecycle

import (
	"testing"

	"btrmesh/mesh/plan"
)

func TestShorterRetention_NeverRaisesACount(t *testing.T) {
	for present, want := range map[string]string{
		plan.DefaultKeep().String(): "last=12,daily=7",
		"last=12,daily=7":           "last=6,daily=4",
		"last=100":                  "last=50",
		"last=1,yearly=2":           "last=1,yearly=1",
		"last=1":                    "",
		"last=1,daily=1":            "",
	} {
		got, isShorter := ShorterRetention(present, plan.Keep{Last: 12, Daily: 7})
		if isShorter != (want != "") || isShorter && got.String() != want {
			t.Errorf("%s: got %s, %t; want %q", present, got, isShorter, want)
		}
	}
}
