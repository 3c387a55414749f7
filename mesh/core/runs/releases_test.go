package runs

import (
	"slices"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

func TestToldOf_StoredMessage(t *testing.T) {
	run := state.Run{Code: problem.CodeNotGranted, Message: "nas-b refused.", Hints: []string{"btrmesh pool allow"}}
	if got := ToldOf(run); got.Code != run.Code || got.Msg.String() != run.Message || !slices.Equal(got.Hints.Strings(), run.Hints) {
		t.Errorf("ToldOf = %#v, want the stored message and hints", got)
	}

	later := problem.Errorf(problem.CodeInterrupted, "the daemon stopped.")
	run.Code, run.Args = later.Code, later.Args
	if got := ToldOf(run); got.Msg != later.Msg {
		t.Errorf("ToldOf = %q, want the later failure %q", got.Msg, later.Msg)
	}
}

func TestExplain_ProtocolMismatch(t *testing.T) {
	for theirs, want := range map[wire.Range]string{
		{Min: 1, Max: 1}: "nas-b speaks protocol 1, this daemon needs 3: upgrade btrmesh on nas-b.",
		{Min: 4, Max: 5}: "nas-b speaks protocol 5, this daemon needs 3: upgrade btrmesh on nas-a.",
		{}:               "nas-b did not understand a request of protocol 3.",
	} {
		err := &wire.ProtocolError{Ours: wire.Range{Min: 3, Max: 3}, Theirs: theirs}
		got := Explainer{Here: "nas-a", There: "nas-b"}.Explain(err)
		if got.Code != problem.CodeProtocolMismatch || got.Msg.String() != want {
			t.Errorf("%v: %s %q, want %q", theirs, got.Code, got.Msg, want)
		}
	}
}
