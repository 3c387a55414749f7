// Package alert notifies the operator of problems, once when a problem appears and once when it is
// resolved.
package alert

import (
	"slices"
	"strings"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/state"
)

// gracePeriod is how long a non-critical condition must last to trigger an alert. It prevents
// alerts for brief outages such as a reboot.
const gracePeriod = 5 * time.Minute

// codeFailed is the code of the condition that alerts cannot be delivered.
const codeFailed = "alert.failed"

// Message is an alert or a notice that an alert is resolved.
type Message struct {
	Appliance string    `json:"appliance"`
	Over      bool      `json:"over"` // the condition is resolved
	Code      string    `json:"code"`
	Subject   string    `json:"subject,omitempty"`
	Level     string    `json:"level,omitempty"`
	Text      string    `json:"text"`
	Hints     []string  `json:"hints,omitempty"`
	Time      time.Time `json:"time"`
}

// Title returns one line that names the appliance and says whether the problem began or ended.
func (m Message) Title() string {
	switch {
	case m.Over:
		return m.Appliance + ": resolved: " + m.Text
	case m.Level != "":
		return m.Appliance + ": problem: " + m.Text
	}
	return m.Appliance + ": " + m.Text
}

// Body returns the title followed by the hints.
func (m Message) Body() string {
	lines := []string{m.Title(), ""}
	for _, hint := range m.Hints {
		lines = append(lines, "  "+hint)
	}
	return strings.TrimSpace(strings.Join(lines, "\n")) + "\n"
}

// Due returns the messages to send, given the alerts already sent and the current conditions. If
// quiet is true, it returns only critical alerts.
func Due(sent []state.Alert, now []control.Condition, at time.Time, quiet bool) []Message {
	var due []Message
	for _, c := range now {
		isCritical := c.Level == control.Critical
		switch {
		case c.Level == control.Note, index(sent, c.Code, c.Subject) >= 0:
		case isCritical, !quiet && at.Sub(c.Since) >= gracePeriod:
			due = append(due, Message{
				Code: c.Code, Subject: c.Subject, Level: c.Level, Text: c.Text, Hints: c.Hints, Time: at,
			})
		}
	}
	for _, t := range sent {
		isOver := !slices.ContainsFunc(now, func(c control.Condition) bool {
			return c.Code == t.Code && c.Subject == t.Subject
		})
		if t.Code == codeFailed {
			t.Text = "alerts cannot be delivered." // the text stored by an earlier release may quote a password
		}
		if isOver && !quiet {
			due = append(due, Message{Over: true, Code: t.Code, Subject: t.Subject, Text: t.Text, Time: at})
		}
	}
	return due
}

func index(sent []state.Alert, code, subject string) int {
	return slices.IndexFunc(sent, func(t state.Alert) bool { return t.Code == code && t.Subject == subject })
}
