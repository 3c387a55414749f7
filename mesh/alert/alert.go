// Package alert notifies the operator of problems, once when a problem appears and once when it is
// resolved.
package alert

import (
	"strings"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/state"
)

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
	Shares    []string  `json:"shares,omitempty"`  // that the problem affects
	Urgent    bool      `json:"urgent,omitempty"`  // it has a high priority although it is not critical
	Link      string    `json:"link,omitempty"`    // of the web UI, if other computers can open it
	Details   []string  `json:"details,omitempty"` // the lines of a report

	id control.CauseID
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

// Body returns the title followed by the details, the hints and the link.
func (m Message) Body() string {
	lines := append([]string{m.Title(), ""}, m.Details...)
	for _, line := range m.Hints {
		lines = append(lines, "  "+line)
	}
	return strings.TrimSpace(strings.Join(lines, "\n")) + m.linkText() + "\n"
}

// linkText returns the paragraph that ends a message with a link, or "".
func (m Message) linkText() string {
	if m.Link == "" {
		return ""
	}
	return "\n\n" + m.Link
}

// hasHighPriority reports whether m is sent during quiet hours and should wake its reader.
func (m Message) hasHighPriority() bool { return m.Level == control.Critical || m.Urgent }

func alertOf(d state.AlertDelivery) Message {
	m := Message{
		Code: d.Code, Subject: d.Subject, Level: d.Level, Urgent: d.Urgent, Text: d.Text, Hints: d.Hints, Shares: d.Shares,
		Time: d.Raised, id: idOf(d),
	}
	if d.SentCode != "" {
		m.Code = d.SentCode
		m.Subject = d.SentSubject
	}
	return m
}

func resolutionOf(d state.AlertDelivery) Message {
	m := alertOf(d)
	if d.Code == warncode.AlertFailed {
		m.Text = failedText
	}
	return Message{Over: true, Code: m.Code, Subject: m.Subject, Text: m.Text, Shares: m.Shares, Time: d.Resolved, id: m.id}
}
