package metrics_test

import (
	"strings"
	"testing"

	"btrmesh/mesh/api/metrics"
	"btrmesh/state"
)

func TestMetrics_CountsBytesDuringRun(t *testing.T) {
	m := metrics.New(status)
	run := state.Run{Task: "t", StreamBytes: 30, Side: state.Send, State: state.Sending}
	m.Active = func() []metrics.ActiveRun { return []metrics.ActiveRun{{Run: run}} }
	want := func(total string) {
		t.Helper()
		if !strings.Contains(text(t, m), `btrmesh_send_stream_bytes_total{task="t"} `+total+"\n") {
			t.Errorf("the counter is not %s", total)
		}
	}
	want("30")
	run.StreamBytes = 10 // the run started over
	want("30")
	run.StreamBytes, run.State = 50, state.Done
	m.Ended(run, "nas-b")
	run.Number, run.StreamBytes, run.State = 1, 5, state.Sending
	want("55")
}
