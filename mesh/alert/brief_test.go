package alert

import (
	"strings"
	"testing"

	"btrmesh/mesh/core/control"
)

func TestMessage_SubjectAndResolutionAreBrief(t *testing.T) {
	for _, c := range []struct{ text, subject, resolved string }{
		{"tank is full.", "tank is full.", "tank is full."},
		{"nas-b is offline; this affects docs.", "nas-b is offline.", "nas-b is offline; this affects docs."},
		{"St. Anna was rewritten. It is pinned until you acknowledge this.", "St. Anna was rewritten.", "St. Anna was rewritten."},
	} {
		m := Message{Appliance: "nas-a", Level: control.Degraded, Text: c.text, Shares: []string{"docs", "St. Anna"}}
		if got := m.mailSubject(); got != "nas-a: problem: "+c.subject || !strings.Contains(m.Body(), c.text) {
			t.Errorf("the subject is %q, and the body %q", got, m.Body())
		}
		m.Over = true
		if got := m.chatText(); got != "nas-a: resolved: "+c.resolved {
			t.Errorf("the resolution is %q", got)
		}
	}
}
