package api

import (
	"log/slog"
	"strings"
	"testing"

	"btrmesh/mesh/core/event"
)

func TestEvents_BufferedAtAnyLogLevel(t *testing.T) {
	var text strings.Builder
	e := NewEvents()
	log := e.Listen(slog.New(slog.NewTextHandler(&text, &slog.HandlerOptions{Level: slog.LevelError}))).With("task", "photos")
	for range MostEvents + 5 {
		event.Event{Type: "run.succeeded", Message: "run done", Fields: []slog.Attr{slog.Int("run", 7)}}.Publish(log)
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
