package source

import (
	"testing"
	"time"

	"btrmesh/state"
)

func TestFulfil_KeepsFullRequestMadeDuringRun(t *testing.T) {
	for _, startedFull := range []bool{false, true} {
		s := sending{task: state.Task{Progress: state.Progress{FullRequested: startedFull}}}
		stored := state.Task{FullRequested: true, RunRequested: time.Now()}
		s.fulfil(&stored, &state.Run{})
		if stored.RunRequested.IsZero() != startedFull {
			t.Errorf("started as a full run: %v; the request is %v", startedFull, stored.RunRequested)
		}
	}
}
