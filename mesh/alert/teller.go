package alert

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/state"
)

// Teller delivers alerts. Set its fields before first use. Its methods are safe for concurrent use,
// but calls to Tell must not overlap.
type Teller struct {
	Config
	Current    func() Config // if not nil, replaces Config with settings that may change
	Appliance  func() string
	Zone       func() *time.Location
	Conditions func() []control.Condition
	Store      *state.Store // records sent alerts across restarts
	Log        *slog.Logger

	mu         sync.Mutex
	last       outcomes // of the latest delivery on each channel
	lastConfig Config   // the settings to which last applies
}

func (t *Teller) config() Config {
	if t.Current != nil {
		return t.Current()
	}
	return t.Config
}

// Failed returns a condition if the settings are invalid or the latest delivery on any channel failed, else nil.
func (t *Teller) Failed() *control.Condition {
	c := t.config()
	err := c.Check()
	if err == nil {
		err = t.lastError(c)
	}
	if err == nil {
		return nil
	}
	return &control.Condition{
		Code: codeFailed, Level: control.Degraded, Text: fmt.Sprintf("alerts cannot be delivered: %v.", err),
		Hints: []string{"sudo btrmesh alert test"},
	}
}

func (t *Teller) lastError(c Config) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.lastConfig != c {
		return nil
	}
	return t.last.err()
}

// record stores the result of a delivery with the settings c.
func (t *Teller) record(c Config, result outcomes) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.lastConfig != c {
		t.lastConfig, t.last = c, outcomes{}
	}
	maps.Copy(t.last, result)
}

// Tell sends the heartbeat and the messages that are due. The next call retries each message that no
// channel accepted.
func (t *Teller) Tell(ctx context.Context) error {
	c, conditions := t.config(), t.Conditions()
	if !slices.ContainsFunc(conditions, func(c control.Condition) bool { return c.Level == control.Critical }) {
		t.send(ctx, c, c.heartbeats(), Message{})
	}
	channels := c.channels()
	if len(channels) == 0 {
		return nil
	}
	me, err := state.Read(t.Store, (*state.Tx).Appliance)
	if err != nil {
		return err
	}
	quiet := false
	if !c.Quiet.Always() {
		quiet, _ = c.Quiet.At(time.Now(), t.Zone())
	}
	for _, m := range Due(me.Alerts, conditions, time.Now().UTC(), quiet) {
		m.Appliance = t.Appliance()
		if !t.send(ctx, c, channels, m) {
			continue
		}
		if err := t.markSent(m); err != nil {
			return err
		}
	}
	return nil
}

// send delivers m and reports whether at least one channel accepted it.
func (t *Teller) send(ctx context.Context, c Config, channels []channel, m Message) bool {
	result := broadcast(ctx, channels, m)
	if err := result.err(); err != nil {
		t.Log.Warn("alert not delivered", "what", m.Text, "err", err)
	}
	// A command that rejects every all-clear would otherwise raise and resolve this warning forever.
	resolvesOwnWarning := m.Over && m.Code == codeFailed
	if !resolvesOwnWarning {
		t.record(c, result)
	}
	return len(result.delivered()) > 0
}

func (t *Teller) markSent(m Message) error {
	return t.Store.Update(func(tx *state.Tx) error {
		return tx.ChangeAppliance(func(me *state.Appliance) {
			if i := index(me.Alerts, m.Code, m.Subject); i >= 0 {
				me.Alerts = slices.Concat(me.Alerts[:i], me.Alerts[i+1:])
			}
			if !m.Over {
				me.Alerts = append(me.Alerts, state.Alert{Code: m.Code, Subject: m.Subject, Text: m.Text})
			}
		})
	})
}

// Test sends a test message on every channel and requests the heartbeat. It returns the names of the
// channels that succeeded, and an error that names all others.
func (t *Teller) Test(ctx context.Context) (channels []string, err error) {
	c := t.config()
	m := Message{Appliance: t.Appliance(), Code: "alert.test", Text: "this is a test.", Time: time.Now().UTC()}
	result := broadcast(ctx, append(c.channels(), c.heartbeats()...), m)
	t.record(c, result)
	return result.delivered(), result.err()
}
