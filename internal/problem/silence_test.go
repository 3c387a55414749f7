package problem_test

import (
	"testing"

	"btrmesh/internal/problem"
)

func TestSilences_CanBeReadRepeatedly(t *testing.T) {
	ctx, all := problem.WithSilences(t.Context())
	problem.NoteSilence(ctx, problem.Silence{Appliance: "nas-b"})
	problem.NoteSilence(ctx, problem.Silence{Appliance: "nas-b"})
	for range 2 {
		if got := all(); len(got) != 1 || got[0].Appliance != "nas-b" {
			t.Errorf("got %+v", got)
		}
	}
}
