// Package alert notifies the operator of problems, once when a problem appears and once when it is
// resolved.
package alert

import (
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

// failedText describes that condition without its cause.
const failedText = "alerts cannot be delivered."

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
	isSent := map[cause]bool{}
	for _, a := range sent {
		isSent[cause{a.Code, a.Subject}] = true
	}
	var due []Message
	lasts := map[cause]bool{}
	for _, c := range now {
		key := cause{c.Code, c.Subject}
		lasts[key] = true
		isUrgent := c.Level == control.Critical
		hasLasted := at.Sub(c.Since) >= gracePeriod
		switch {
		case c.Level == control.Note, isSent[key]:
		case isUrgent, hasLasted && !quiet:
			isSent[key] = true
			due = append(due, Message{Code: c.Code, Subject: c.Subject, Level: c.Level, Text: c.Text, Hints: c.Hints, Time: at})
		}
	}
	for _, a := range sent {
		if quiet || lasts[cause{a.Code, a.Subject}] {
			continue
		}
		if a.Code == codeFailed {
			a.Text = failedText // the text stored by an earlier release may quote a password
		}
		due = append(due, Message{Over: true, Code: a.Code, Subject: a.Subject, Text: a.Text, Time: at})
	}
	return due
}
