// Package alert notifies the operator of problems, once when a problem appears and once when it is
// resolved.
package alert

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/mesh/plan"
	"btrmesh/state"
)

// gracePeriod is how long a non-critical condition must last to trigger an alert. It prevents
// alerts for brief outages such as a reboot.
const gracePeriod = 5 * time.Minute

// codeFailed is the code of the condition that alerts cannot be delivered.
const codeFailed = "alert.failed"

// Config selects how alerts are delivered. The zero Config sends none.
type Config struct {
	Command   string      // program that receives each message on its standard input
	Webhook   string      // URL that receives each message as JSON
	Mail      string      // address that receives each message by mail
	Server    string      // mail server: smtp://[USER[:PASSWORD]@]HOST[:PORT]
	Heartbeat string      // URL that is requested regularly while nothing is critical
	Quiet     plan.Window // hours in which only critical alerts are sent
	Password  string      // for the user in Server; taken literally
}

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

// Title returns a one-line summary of m.
func (m Message) Title() string {
	if m.Over {
		return m.Appliance + ": resolved: " + m.Text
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

// Teller delivers alerts. Set its fields before first use.
type Teller struct {
	Config
	Appliance  func() string
	Zone       func() *time.Location
	Conditions func() []control.Condition
	Store      *state.Store // records sent alerts across restarts
	Log        *slog.Logger

	failed atomic.Pointer[control.Condition]
}

// Failed returns a condition if the configuration is invalid or the last message was not delivered, else nil.
func (t *Teller) Failed() *control.Condition {
	if err := t.Check(); err != nil {
		return deliveryFailure(err)
	}
	return t.failed.Load()
}

// note records the outcome of a delivery.
func (t *Teller) note(err error) {
	if err == nil {
		t.failed.Store(nil)
		return
	}
	t.failed.Store(deliveryFailure(err))
}

func deliveryFailure(err error) *control.Condition {
	return &control.Condition{
		Code: codeFailed, Level: control.Degraded, Text: fmt.Sprintf("alerts cannot be delivered: %v.", err),
		Hints: []string{"sudo btrmesh alert test"},
	}
}

// Tell sends the heartbeat and the messages that are due. The next call retries undelivered messages.
func (t *Teller) Tell(ctx context.Context) error {
	channels := t.channels()
	now := t.Conditions()
	if t.Heartbeat != "" && !slices.ContainsFunc(now, func(c control.Condition) bool { return c.Level == control.Critical }) {
		if err := t.heartbeat(ctx); err != nil {
			t.Log.Warn("heartbeat not sent", "err", err)
		}
	}
	if len(channels) == 0 {
		return nil
	}
	me, err := state.Read(t.Store, (*state.Tx).Appliance)
	if err != nil {
		return err
	}
	quiet := false
	if !t.Quiet.Always() {
		quiet, _ = t.Quiet.At(time.Now(), t.Zone())
	}
	sent := me.Alerts
	for _, m := range Due(sent, now, time.Now().UTC(), quiet) {
		m.Appliance = t.Appliance()
		err := t.send(ctx, channels, m)
		t.note(err)
		if err != nil {
			t.Log.Warn("alert not delivered", "what", m.Title(), "err", err)
			continue
		}
		if i := index(sent, m.Code, m.Subject); m.Over {
			sent = slices.Delete(sent, i, i+1)
		} else {
			sent = append(sent, state.Alert{Code: m.Code, Subject: m.Subject, Text: m.Text})
		}
		err = t.Store.Update(func(tx *state.Tx) error {
			return tx.ChangeAppliance(func(me *state.Appliance) { me.Alerts = sent })
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// Test sends a test message on each configured channel and returns the names of those that
// succeeded. It stops at the first error.
func (t *Teller) Test(ctx context.Context) (channels []string, err error) {
	m := Message{Appliance: t.Appliance(), Code: "alert.test", Text: "this is a test.", Time: time.Now().UTC()}
	for _, w := range t.channels() {
		if err := w.send(ctx, m); err != nil {
			err = fmt.Errorf("%s: %w", w.name, err)
			t.note(err)
			return channels, err
		}
		channels = append(channels, w.name)
	}
	t.note(nil)
	return channels, nil
}

// send delivers m on every channel. It succeeds if at least one channel does.
func (t *Teller) send(ctx context.Context, channels []channel, m Message) error {
	var failed error
	delivered := false
	for _, w := range channels {
		err := w.send(ctx, m)
		delivered = delivered || err == nil
		if err != nil {
			failed = fmt.Errorf("%s: %w", w.name, err)
		}
	}
	if delivered && failed != nil {
		t.Log.Warn("alert channel failed", "err", failed)
		return nil
	}
	return failed
}
