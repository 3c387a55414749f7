package apiview

import (
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/plan"
	"btrmesh/state"
)

func TestTaskState(t *testing.T) {
	next := plan.Step{Kind: plan.Wait, Until: time.Now(), Reason: "next in 5m"}
	held := plan.Step{Kind: plan.Wait, Reason: "service is off"}
	refused := &state.Run{State: state.Failed, Code: problem.CodeNotGranted, Args: map[string]string{"text": "nas-b says no."}}
	broken := &state.Run{State: state.Failed, Code: problem.CodeInternal, Args: map[string]string{"text": "odd."}}
	paused := &state.Run{State: state.Paused, Code: problem.CodeInterrupted, Args: map[string]string{"text": "it was turned off."}}
	for name, c := range map[string]struct {
		failures uint32
		disabled bool
		running  bool
		lag      time.Duration
		unknown  bool
		last     *state.Run
		step     plan.Step
		want     control.State
		why      string
	}{
		"well":                         {step: next, want: control.StateOK},
		"running":                      {running: true, step: held, want: control.StateSending},
		"running to its end, disabled": {running: true, disabled: true, step: next, want: control.StateSending},
		"disabled":                     {disabled: true, lag: 24 * time.Hour, want: control.StateDisabled},
		"never ran":                    {unknown: true, step: next, want: control.StateWaiting, why: "next in 5m"},
		"held":                         {step: held, want: control.StateWaiting, why: "service is off"},
		"run has just ended":           {step: plan.Step{Kind: plan.Wait, Reason: "running for 1s", Running: true}, want: control.StateOK},
		"held and late":                {lag: time.Hour, step: held, want: control.StateLate, why: "service is off"},
		"held after a refusal":         {failures: 2, last: refused, step: held, want: control.StateWaiting, why: "service is off"},
		"refused":                      {failures: 1, last: refused, step: next, want: control.StateRefused, why: "nas-b says no"},
		"refused and late": {
			failures: 9, last: refused, lag: time.Hour, step: next, want: control.StateRefused,
			why: "nas-b says no",
		},
		"interrupted after a pause": {
			failures: 1, last: paused, step: next, want: control.StateFailed, why: "its last run was interrupted, and is retried automatically",
		},
		"refused long ago": {last: refused, step: next, want: control.StateOK},
		"failed":           {failures: 1, last: broken, step: next, want: control.StateFailed, why: "odd"},
		"failed and late":  {failures: 1, last: broken, lag: time.Hour, step: next, want: control.StateLate, why: "odd"},
		"late":             {lag: time.Hour, step: next, want: control.StateLate, why: "next in 5m"},
		"almost late":      {lag: 15 * time.Minute, step: next, want: control.StateOK},
	} {
		task := state.Task{EverySeconds: 600, Enabled: !c.disabled, Failures: c.failures}
		got, why := TaskState(task, c.running, c.lag, !c.unknown, c.last, c.step)
		if got != c.want || why.String() != c.why {
			t.Errorf("%s: %s %q, want %s %q", name, got, why, c.want, c.why)
		}
	}
}
