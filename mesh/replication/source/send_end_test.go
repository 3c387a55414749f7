package source

import (
	"errors"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/sendstream"
	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

func TestReportedOutcome_PrefersHistory(t *testing.T) {
	mine := state.Run{Number: 7, SnapshotUUID: btrfs.UUID{7}}
	held := []wire.Held{{UUID: btrfs.UUID{7}}}
	said := func(o wire.Outcome) []wire.Ended {
		return []wire.Ended{{Run: 6, Outcome: wire.EndedOK}, {Run: 7, Outcome: o}}
	}
	for name, c := range map[string]struct {
		rec  state.Run
		have wire.Have
		want wire.Outcome
	}{
		"it says ok":                  {mine, wire.Have{Ended: said(wire.EndedOK)}, wire.EndedOK},
		"it says failed":              {mine, wire.Have{Ended: said(wire.EndedFailed)}, wire.EndedFailed},
		"it says cancelled":           {mine, wire.Have{Ended: said(wire.EndedCancelled)}, wire.EndedCancelled},
		"it lost its history":         {mine, wire.Have{Snapshots: held}, wire.EndedOK},
		"it knows nothing":            {mine, wire.Have{}, wire.EndedFailed},
		"it says what we do not know": {mine, wire.Have{Ended: said(99), Snapshots: held}, wire.EndedOK},
	} {
		if got := reportedOutcome(c.rec, c.have).Outcome; got != c.want {
			t.Errorf("%s: outcome %d, want %d", name, got, c.want)
		}
	}
}

func TestStalled(t *testing.T) {
	broken := errors.New("input/output error")
	for name, c := range map[string]struct {
		rec  state.Run
		err  error
		want uint32
	}{
		"the target is off": {state.Run{State: state.Planned}, &stream.UnreachableError{}, 3},
		"the line was cut": {state.Run{
			ResumedBytes: 5, AppliedBytes: 5,
			State: state.Sending,
		}, stream.ErrLost, 3},
		"it came further":               {state.Run{ResumedBytes: 5, AppliedBytes: 6, State: state.Sending}, broken, 0},
		"it did not":                    {state.Run{ResumedBytes: 5, AppliedBytes: 5, State: state.Sending}, broken, 4},
		"it is not the one that it was": {state.Run{ResumedBytes: 5, State: state.Sending}, sendstream.ErrDiverged, 255},
	} {
		if got := stalled(3, c.rec, c.err); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}
