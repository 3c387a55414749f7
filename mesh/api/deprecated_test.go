package api

import (
	"testing"
	"time"

	"btrmesh/btrfs/receive"
	"btrmesh/mesh/control"
)

func TestReplicaStateSaysWhereAReplicaStandsAndWhy(t *testing.T) {
	for name, c := range map[string]struct {
		every   int64
		running bool
		newest  receive.Received
		lag     time.Duration
		want    control.State
	}{
		"late, but up for a moment": {7200, false, receive.Received{}, 24 * time.Hour, control.StateWaiting},
		"well":                      {600, false, receive.Received{}, time.Minute, control.StateOK},
		"being received":            {600, true, receive.Received{}, time.Hour, control.StateReceiving},
		"late":                      {600, false, receive.Received{}, time.Hour, control.StateLate},
		"of an unknown frequency":   {0, false, receive.Received{}, 1000 * time.Hour, control.StateOK},
		"changed by hand":           {600, false, receive.Received{Modified: true}, 0, control.StateRefused},
		"changed by hand in a run":  {600, true, receive.Received{Modified: true}, 0, control.StateRefused},
		"changed by hand, and late": {600, false, receive.Received{Modified: true}, time.Hour, control.StateRefused},
	} {
		shown := control.Replica{EverySeconds: c.every, Source: "nas-a"}
		if c.running {
			shown.Progress = &control.Run{}
		}
		if got, why := ReplicaState(shown, c.newest, c.lag, time.Hour); got != c.want || (why == "") != (got == control.StateOK || got == control.StateReceiving) {
			t.Errorf("%s: %s %q, want %s", name, got, why, c.want)
		}
	}
}
