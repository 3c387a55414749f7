package source

import (
	"testing"
	"time"

	"btrmesh/mesh/core/plan"
)

func TestUntilNext(t *testing.T) {
	now := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	until := func(d time.Duration) plan.Step { return plan.Step{Kind: plan.Wait, Until: now.Add(d)} }
	for name, c := range map[string]struct {
		steps []plan.Step
		want  time.Duration
	}{
		"nothing to do":      {nil, maxSleep},
		"something far":      {[]plan.Step{until(time.Hour)}, maxSleep},
		"something near":     {[]plan.Step{until(time.Hour), until(3 * time.Second), until(5 * time.Second)}, 3 * time.Second},
		"something overdue":  {[]plan.Step{until(-time.Hour)}, 10 * time.Millisecond},
		"waiting for events": {[]plan.Step{{Kind: plan.Wait}}, maxSleep},
		"something just due": {[]plan.Step{until(0)}, 10 * time.Millisecond},
	} {
		if got := untilNext(c.steps, now); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}
