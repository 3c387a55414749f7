package lifecycle

import (
	"errors"
	"testing"
	"time"

	"btrmesh/state"
	"btrmesh/state/task"
)

func TestApply_Sequences(t *testing.T) {
	cases := map[string]struct {
		events []Event
		want   task.Phase
		err    error // of the last event
	}{
		"disable and enable":          {[]Event{Disable, Enable}, task.Active, nil},
		"run ends after disable":      {[]Event{Disable, Committed}, task.Disabled, nil},
		"handover":                    {[]Event{HandOver, Committed, CommittedFinal}, task.HandedOver, nil},
		"takeback during the run":     {[]Event{HandOver, TakeBack, CommittedFinal}, task.Active, nil},
		"enable after handover":       {[]Event{HandOver, CommittedFinal, Enable}, task.HandedOver, ErrHandedOver},
		"disable during handover":     {[]Event{HandOver, Disable}, task.HandingOver, ErrHandedOver},
		"handover of a disabled task": {[]Event{Disable, HandOver}, task.Disabled, ErrDisabled},
		"takeback without handover":   {[]Event{TakeBack}, task.Active, ErrNotHandedOver},
		"promotion":                   {[]Event{Promoted, Enable}, task.TargetPromoted, nil},
		"promotion undone":            {[]Event{Promoted, Committed}, task.Active, nil},
		"failover":                    {[]Event{Promoted, Superseded}, task.Retired, nil},
		"disable after promotion":     {[]Event{Promoted, Disable}, task.Retired, nil},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			record := state.Task{Enabled: true}
			var err error
			for _, event := range c.events {
				_, err = Apply(&record, event, time.Unix(1, 0))
			}
			if got := PhaseOf(record); got != c.want || !errors.Is(err, c.err) {
				t.Errorf("got %s, %v; want %s, %v", got, err, c.want, c.err)
			}
			if record.Enabled != c.want.Runs() {
				t.Errorf("the flags disagree with %s: %+v", c.want, record)
			}
		})
	}
}

func TestTransition_DependsOnKind(t *testing.T) {
	if _, err := Transition(Relay, task.Active, HandOver); !errors.Is(err, ErrNotAShare) {
		t.Errorf("handover of a relay: %v", err)
	}
	if got, _ := Transition(Restore, task.Active, Committed); got != task.Retired {
		t.Errorf("a delivered restore is %s", got)
	}
}
