package api

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs/receive"
	"btrmesh/mesh/core/control"
)

func TestReplicaState_StateAndReason(t *testing.T) {
	for name, c := range map[string]struct {
		every   int64
		running bool
		newest  receive.Received
		lag     time.Duration
		want    control.State
	}{
		"late, but recently started": {7200, false, receive.Received{}, 24 * time.Hour, control.StateWaiting},
		"healthy":                    {600, false, receive.Received{}, time.Minute, control.StateOK},
		"being received":             {600, true, receive.Received{}, time.Hour, control.StateReceiving},
		"late":                       {600, false, receive.Received{}, time.Hour, control.StateLate},
		"unknown interval":           {0, false, receive.Received{}, 1000 * time.Hour, control.StateOK},
		"changed by hand":            {600, false, receive.Received{Modified: true}, 0, control.StateRefused},
		"changed by hand in a run":   {600, true, receive.Received{Modified: true}, 0, control.StateRefused},
		"changed by hand, and late":  {600, false, receive.Received{Modified: true}, time.Hour, control.StateRefused},
	} {
		shown := control.Replica{EverySeconds: c.every, Source: "nas-a"}
		if c.running {
			shown.Progress = &control.Run{}
		}
		if got, why := ReplicaState(shown, c.newest, c.lag, time.Hour); got != c.want ||
			(why == "") != (got == control.StateOK || got == control.StateReceiving) {
			t.Errorf("%s: %s %q, want %s", name, got, why, c.want)
		}
	}
}

func TestEvents_BufferedAtAnyLogLevel(t *testing.T) {
	var text strings.Builder
	e := NewEvents()
	log := e.Listen(slog.New(slog.NewTextHandler(&text, &slog.HandlerOptions{Level: slog.LevelError}))).With("task",
		"photos")
	for range MostEvents + 5 {
		log.Info("run done", EventKey, "run.succeeded", "run", 7)
		log.Info("something else")
	}
	kept, _ := e.After(0)
	if len(kept) != MostEvents || kept[0].ID != 6 || text.Len() > 0 {
		t.Errorf("kept %d events starting at ID %d; log output %q", len(kept), kept[0].ID, text.String())
	}
	if got := kept[0]; got.Text != "run done, task photos, run 7" || got.Fields["run"] != "7" {
		t.Errorf("first event = %+v", got)
	}
	if rest, _ := e.After(MostEvents + 3); len(rest) != 2 {
		t.Errorf("After returned %d events, want 2", len(rest))
	}
}
