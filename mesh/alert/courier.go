package alert

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
)

const (
	// passDuration is the time after which a pass starts no further delivery. With sendTimeout, it keeps a
	// pass within the minute between two heartbeats.
	passDuration = 30 * time.Second

	// maxFailures is the number of failed alerts, and of failed resolutions, at which a pass gives up.
	maxFailures = 3
)

// courier delivers the messages that one channel is owed. It is not safe for concurrent use.
type courier struct {
	channel   channel
	log       *slog.Logger
	notBefore time.Time               // the server asked for a pause until then
	failures  map[control.CauseID]int // failed attempts since the last delivery
}

// pass is one attempt to deliver everything that is owed.
type pass struct {
	ledger    *ledger
	appliance string

	link     string
	isHeld   func(Message) bool // selects the messages that wait for the end of quiet hours or of a snooze
	deadline time.Time
	progress func() // called after each delivery
}

// report is the outcome of a pass on one channel.
type report struct {
	attempted bool
	err       error // the last failure
}

// run sends alerts before resolutions, so that a problem that is already over gets both in order.
func (c *courier) run(ctx context.Context, p pass) report {
	var r report
	for _, over := range []bool{false, true} {
		failed := 0
		for _, b := range c.plan(p, over) {
			if failed == maxFailures || !c.awaitTurn(ctx, p.deadline) {
				break
			}
			err := c.deliver(ctx, p, b)
			if err != nil {
				failed++
			}
			// A command that rejects every resolution would otherwise raise and resolve this warning forever.
			resolvesOwnWarning := over && b.message.Code == warncode.AlertFailed
			if !resolvesOwnWarning {
				r = report{attempted: true, err: cmp.Or(err, r.err)}
			}
			if errors.As(err, new(*busyError)) { // some services ban a sender that carries on
				return r
			}
		}
	}
	return r
}

// plan returns the alerts or the resolutions to send. Those that have failed come last, so that a message
// that the server always rejects cannot block the others.
func (c *courier) plan(p pass, over bool) []batch {
	messages := slices.DeleteFunc(p.ledger.owed(c.channel.name), func(m Message) bool {
		return m.Over != over || p.isHeld(m)
	})
	planned := batches(messages, c.channel.isReadByPeople())
	slices.SortStableFunc(planned, func(a, b batch) int {
		return cmp.Compare(c.failures[a.covers[0].id], c.failures[b.covers[0].id])
	})
	return planned
}

// deliver sends a batch and records the result.
func (c *courier) deliver(ctx context.Context, p pass, b batch) error {
	m := b.message
	m.Appliance = p.appliance
	if !m.Over {
		m.Link = p.link
	}
	if err := c.send(ctx, m, p.deadline); err != nil {
		c.failures[b.covers[0].id]++
		c.log.Warn("alert not delivered", "channel", c.channel.name, "what", m.Text, "err", err)
		return err
	}
	for _, covered := range b.covers {
		delete(c.failures, covered.id)
	}
	p.ledger.markDelivered(c.channel.name, b.covers)
	p.progress()
	return nil
}

// send repeats m for as long as the server asks for pauses that end before the deadline. A pause of unknown length
// lasts until the next pass.
func (c *courier) send(ctx context.Context, m Message, deadline time.Time) error {
	for {
		err := c.channel.deliver(ctx, m)
		busy, isBusy := errors.AsType[*busyError](err)
		if !isBusy || busy.retryAfter == 0 {
			return err
		}
		c.notBefore = time.Now().Add(busy.retryAfter)
		if !c.awaitTurn(ctx, deadline) {
			return err
		}
	}
}

// awaitTurn waits for the end of a pause and reports whether the pass may send another message.
func (c *courier) awaitTurn(ctx context.Context, deadline time.Time) bool {
	if ctx.Err() != nil || time.Now().After(deadline) || c.notBefore.After(deadline) {
		return false
	}
	select {
	case <-ctx.Done():
		return false
	case <-time.After(time.Until(c.notBefore)):
		return true
	}
}
