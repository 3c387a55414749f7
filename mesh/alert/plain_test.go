package alert

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"btrmesh/internal/machine/container"
)

func TestDeliver_AdaptsHintsToTheContainer(t *testing.T) {
	t.Setenv(container.Variable, "nas")
	var sent string
	ch := channel{check: func() error { return nil }, send: func(_ context.Context, m Message) error {
		sent = m.Body()
		return nil
	}}
	err := ch.deliver(t.Context(), Message{Hints: []string{"sudo btrmesh sync"}})
	if err != nil || !strings.Contains(sent, " exec -it nas btrmesh sync") {
		t.Errorf("sent %q: %v", sent, err)
	}
}

func TestDeliver_RemovesControlCharacters(t *testing.T) {
	const name = "a\x1b[2J\nb\u202ec"
	var sent string
	ch := channel{check: func() error { return nil }, send: func(_ context.Context, m Message) error {
		sent = fmt.Sprint(m)
		return nil
	}}
	err := ch.deliver(t.Context(), Message{Subject: name, Text: name, Hints: []string{name}, Shares: []string{name}})
	if err != nil || strings.Count(sent, "a [2J b c") != 4 {
		t.Errorf("sent %q: %v", sent, err)
	}
}
