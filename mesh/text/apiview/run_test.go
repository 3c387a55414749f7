package apiview

import (
	"testing"

	"btrmesh/mesh/core/runs"
	"btrmesh/state"
)

func TestLatestRecord_NeverRevivesARun(t *testing.T) {
	for _, c := range []struct{ stored, live, want state.RunState }{
		{state.Failed, state.Planned, state.Failed},
		{state.Done, state.Committing, state.Done},
		{state.Sending, state.Done, state.Done},
	} {
		live := runs.New(nil, nil, state.Run{State: c.live}, nil)
		if got := latestRecord(state.Run{State: c.stored}, live, true).State; got != c.want {
			t.Errorf("a run that is stored as %s and live as %s is shown as %s", c.stored, c.live, got)
		}
	}
}
