package alert

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"btrmesh/internal/wallclock"
	"btrmesh/mesh/core/control"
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
	Store      *state.Store // holds the added channels, and records deliveries across restarts
	Log        *slog.Logger

	// Causes, if not nil, replaces Conditions with problems that are grouped by cause.
	Causes func() (causes []control.Cause, allSnoozed bool)

	// Stale, if not nil, reports whether Conditions may lack current problems. While it does, there is no
	// heartbeat and no alert is resolved.
	Stale func() bool

	// Link, if not nil, returns the URL of the web UI for alerts, or "".
	Link func() string

	// Summarize returns the content of a report. Only Report and ReportNow need it.
	Summarize func(context.Context) (Summary, error)

	// Now is the wall clock. If it is nil, the clock of the system applies.
	Now func() time.Time

	status   status
	reporter reporter // only Report uses it

	// Only Tell uses these.
	archive       *archive
	couriers      map[string]*courier // by channel
	courierConfig settings            // the settings of couriers
}

func (t *Teller) causes() (causes []control.Cause, allSnoozed bool) {
	if t.Causes != nil {
		return t.Causes()
	}
	return ownCauses(t.Conditions()), false
}

// Tell sends the heartbeat and the messages that are due. The next call retries each message on the
// channels that have not accepted it. An error means that the deliveries could not be recorded; they took
// place nevertheless.
func (t *Teller) Tell(ctx context.Context) error {
	c := t.settings()
	stale := t.Stale != nil && t.Stale()
	causes, allSnoozed := t.causes()
	isUnwell := slices.ContainsFunc(causes, func(c control.Cause) bool {
		return !c.Expected && (c.Level == control.Critical || slices.ContainsFunc(c.Warnings, control.Condition.FailsProbes))
	})

	var heartbeat sync.WaitGroup
	defer heartbeat.Wait()
	if !stale && !isUnwell {
		heartbeat.Go(func() { t.sendHeartbeat(ctx, c) })
	}
	if len(c.channels()) == 0 {
		return nil
	}
	err := t.sendAlerts(ctx, c, causes, stale, allSnoozed)
	t.status.setStoreError(err)
	return err
}

func (t *Teller) sendHeartbeat(ctx context.Context, c settings) {
	result := broadcast(ctx, c.heartbeats(), Message{})
	if err := result.err(); err != nil {
		t.Log.Warn("heartbeat not delivered", "err", err)
	}
	t.status.record(c, result)
}

func (t *Teller) sendAlerts(ctx context.Context, c settings, causes []control.Cause, stale, allSnoozed bool) error {
	var loadErr error
	if t.archive == nil {
		t.archive, loadErr = openArchive(t.Store)
	}
	quiet := t.isQuiet(c)
	ledger := t.archive.ledger
	changes := decide(ledger.open(), causes, moment{at: wallclock.Read(t.Now), quiet: quiet, holdEnds: stale || allSnoozed})
	ledger.record(changes, c.channelNames())
	snoozed := map[control.CauseID]bool{}
	for _, cause := range causes {
		for _, id := range identitiesOf(cause) {
			snoozed[id] = isSnoozed(cause)
		}
	}
	isHeld := func(m Message) bool { return allSnoozed || snoozed[m.id] || quiet && !m.hasHighPriority() }
	return errors.Join(loadErr, t.runCouriers(ctx, c, isHeld))
}

// isQuiet reports whether the quiet hours have begun and not ended.
func (t *Teller) isQuiet(c settings) bool {
	if c.file.Quiet.Always() {
		return false
	}
	quiet, _ := c.file.Quiet.At(wallclock.Read(t.Now), t.Zone())
	return quiet
}

// runCouriers serves all channels at once and stores their progress meanwhile. No channel waits for another
// one or for the store.
func (t *Teller) runCouriers(ctx context.Context, c settings, isHeld func(Message) bool) error {
	changed := make(chan struct{}, 1)
	notify := func() {
		select {
		case changed <- struct{}{}:
		default: // a save is already pending
		}
	}
	notify()
	var saveErr error
	var saving sync.WaitGroup
	saving.Go(func() {
		for range changed {
			saveErr = t.archive.save() // each call repeats what an earlier one failed to store
		}
	})

	p := pass{ledger: t.archive.ledger, appliance: t.Appliance(), isHeld: isHeld, deadline: time.Now().Add(passDuration), progress: notify}

	if t.Link != nil {
		p.link = t.Link()
	}
	var sending sync.WaitGroup
	for name, courier := range t.couriersFor(c) {
		sending.Go(func() {
			r := courier.run(ctx, p)
			if r.attempted {
				t.status.record(c, outcomes{name: r.err})
			}
			t.status.setWaiting(name, countWaiting(p.ledger.deliveries(), name, isHeld))
		})
	}
	sending.Wait()
	close(changed)
	saving.Wait()
	return saveErr
}

// couriersFor returns a courier for each channel. New settings end all pauses.
func (t *Teller) couriersFor(c settings) map[string]*courier {
	if t.couriers != nil && t.courierConfig.equal(c) {
		return t.couriers
	}
	t.courierConfig = c
	t.couriers = map[string]*courier{}
	for _, ch := range c.channels() {
		t.couriers[ch.name] = &courier{channel: ch, log: t.Log, failures: map[control.CauseID]int{}}
	}
	return t.couriers
}

// Test sends a test message on every channel and requests the heartbeat. It returns the names of the
// channels that succeeded, and an error that names all others.
func (t *Teller) Test(ctx context.Context) (channels []string, err error) {
	c := t.settings()
	m := Message{Appliance: t.Appliance(), Code: "alert.test", Text: "this is a test.", Time: wallclock.Read(t.Now)}
	all := append(c.channels(), c.heartbeats()...)
	result := broadcast(ctx, all, m)
	t.status.record(c, result)
	if err := t.recordTest(all, result, m.Time.Truncate(time.Second)); err != nil {
		t.Log.Warn("alert test not recorded", "err", err)
	}
	return result.delivered(), result.err()
}
