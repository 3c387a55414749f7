// Package alert tells the owner of an appliance what needs a person: once when it begins,
// and once when it is over.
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

// patience is how long something lasts before anybody is told, unless it is critical: an
// appliance that restarts is no news.
const patience = 5 * time.Minute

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

// Message is what the owner is told.
type Message struct {
	Appliance string    `json:"appliance"`
	Over      bool      `json:"over"` // it is well again
	Code      string    `json:"code"`
	Subject   string    `json:"subject,omitempty"`
	Level     string    `json:"level,omitempty"`
	Text      string    `json:"text"`
	Hints     []string  `json:"hints,omitempty"`
	Time      time.Time `json:"time"`
}

// Title is the message in one line.
func (m Message) Title() string {
	if m.Over {
		return m.Appliance + ": over: " + m.Text
	}
	return m.Appliance + ": " + m.Text
}

// Body is the message with what helps.
func (m Message) Body() string {
	lines := []string{m.Title(), ""}
	for _, hint := range m.Hints {
		lines = append(lines, "  "+hint)
	}
	return strings.TrimSpace(strings.Join(lines, "\n")) + "\n"
}

// Due returns what is to be told now. told is what was told before, now what lasts.
func Due(told []state.Alert, now []control.Condition, at time.Time, quiet bool) []Message {
	var due []Message
	for _, c := range now {
		isCritical := c.Level == control.Critical
		switch {
		case c.Level == control.Note, index(told, c.Code, c.Subject) >= 0:
		case isCritical, !quiet && at.Sub(c.Since) >= patience:
			due = append(due, Message{Code: c.Code, Subject: c.Subject, Level: c.Level, Text: c.Text, Hints: c.Hints, Time: at})
		}
	}
	for _, t := range told {
		isOver := !slices.ContainsFunc(now, func(c control.Condition) bool { return c.Code == t.Code && c.Subject == t.Subject })
		if t.Code == codeFailed {
			t.Text = "alerts cannot be delivered." // the text stored by an earlier release may quote a password
		}
		if isOver && !quiet {
			due = append(due, Message{Over: true, Code: t.Code, Subject: t.Subject, Text: t.Text, Time: at})
		}
	}
	return due
}

func index(told []state.Alert, code, subject string) int {
	return slices.IndexFunc(told, func(t state.Alert) bool { return t.Code == code && t.Subject == subject })
}

// Teller tells. Its fields are set before it is used.
type Teller struct {
	Config
	Appliance  func() string
	Zone       func() *time.Location
	Conditions func() []control.Condition
	Store      *state.Store // remembers over a restart what was told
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

// Tell tells what is due. What nobody took is tried again with the next call.
func (t *Teller) Tell(ctx context.Context) error {
	ways := t.ways()
	now := t.Conditions()
	if t.Heartbeat != "" && !slices.ContainsFunc(now, func(c control.Condition) bool { return c.Level == control.Critical }) {
		if err := t.heartbeat(ctx); err != nil {
			t.Log.Warn("heartbeat not sent", "err", err)
		}
	}
	if len(ways) == 0 {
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
	told := me.Alerts
	for _, m := range Due(told, now, time.Now().UTC(), quiet) {
		m.Appliance = t.Appliance()
		err := t.send(ctx, ways, m)
		t.note(err)
		if err != nil {
			t.Log.Warn("nobody was told", "what", m.Title(), "err", err)
			continue
		}
		if i := index(told, m.Code, m.Subject); m.Over {
			told = slices.Delete(told, i, i+1)
		} else {
			told = append(told, state.Alert{Code: m.Code, Subject: m.Subject, Text: m.Text})
		}
		err = t.Store.Update(func(tx *state.Tx) error {
			return tx.ChangeAppliance(func(me *state.Appliance) { me.Alerts = told })
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// Test sends a message in each way, and returns those that there are.
func (t *Teller) Test(ctx context.Context) (ways []string, err error) {
	m := Message{Appliance: t.Appliance(), Code: "alert.test", Text: "this is a test.", Time: time.Now().UTC()}
	for _, w := range t.ways() {
		if err := w.send(ctx, m); err != nil {
			err = fmt.Errorf("%s: %w", w.name, err)
			t.note(err)
			return ways, err
		}
		ways = append(ways, w.name)
	}
	t.note(nil)
	return ways, nil
}

// send is done if one way has taken the message.
func (t *Teller) send(ctx context.Context, ways []way, m Message) error {
	var failed error
	taken := false
	for _, w := range ways {
		err := w.send(ctx, m)
		if taken = taken || err == nil; err != nil {
			failed = fmt.Errorf("%s: %w", w.name, err)
		}
	}
	if taken && failed != nil {
		t.Log.Warn("one way to tell the owner fails", "err", failed)
		return nil
	}
	return failed
}
