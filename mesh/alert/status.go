package alert

import (
	"errors"
	"fmt"
	"sync"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/state"
)

// Failed returns a condition if the settings are invalid, the latest delivery on a channel failed, a channel
// has undelivered alerts, or deliveries cannot be recorded. Otherwise it returns nil.
func (t *Teller) Failed() *control.Condition {
	c := t.settings()
	if err := c.check(); err != nil {
		return undeliverable(err)
	}
	if err := t.channelFailures(c).err(); err != nil {
		return undeliverable(err)
	}
	if err := t.status.storeError(); err != nil && len(c.channels()) > 0 {
		return &control.Condition{
			Code: warncode.AlertFailed, Level: control.Degraded, Hints: hint.List{hint.StateCheck},
			Text: phrase.Sprintf("alerts cannot be recorded, so a restart may repeat or lose some: %s.", oneLine(err)),
		}
	}
	if c.unread != nil {
		return undeliverable(c.unread)
	}
	return nil
}

func undeliverable(err error) *control.Condition {
	return &control.Condition{
		Code: warncode.AlertFailed, Level: control.Degraded, Text: phrase.Sprintf("alerts cannot be delivered: %v.", err),
		Hints: hint.List{hint.AlertTest},
	}
}

// channelFailures returns the last error of each channel, with the number of alerts that wait for it.
func (t *Teller) channelFailures(c settings) outcomes {
	failures := t.status.outcomes(c)
	for _, name := range c.channelNames() {
		count := t.waiting(name)
		if count == 0 {
			continue
		}
		waiting := fmt.Sprintf("%d alerts are waiting", count)
		if count == 1 {
			waiting = "1 alert is waiting"
		}
		if last := failures[name]; last != nil {
			failures[name] = fmt.Errorf("%w (%s)", last, waiting)
		} else {
			failures[name] = errors.New(waiting)
		}
	}
	return failures
}

// waiting returns the number of alerts that the last pass left undelivered on a channel. Before the first
// pass it asks the store, so that the warning outlasts a restart.
func (t *Teller) waiting(channel string) int {
	count, known := t.status.waitingFor(channel)
	if known || t.Store == nil {
		return count
	}
	stored, err := state.Read(t.Store, (*state.Tx).AlertDeliveries)
	if err != nil {
		t.status.setStoreError(fmt.Errorf("read alerts: %w", err))
	}
	return countWaiting(stored, channel, func(Message) bool { return false })
}

// status holds the results of the latest deliveries. It is safe for concurrent use.
type status struct {
	mu       sync.Mutex
	last     map[string]delivered // by channel
	waiting  map[string]int
	storeErr error
	added    []state.AlertChannel // as last read
}

// delivered is the result of the latest delivery on a channel. It applies while the channel has the same settings.
type delivered struct {
	config Config
	err    error
}

// record stores the result of a delivery with the settings c.
func (s *status) record(c settings, result outcomes) {
	configs := c.byChannel()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.last == nil {
		s.last = map[string]delivered{}
	}
	for name, err := range result {
		s.last[name] = delivered{configs[name], err}
	}
}

// outcomes returns the results that apply to the settings c.
func (s *status) outcomes(c settings) outcomes {
	configs := c.byChannel()
	s.mu.Lock()
	defer s.mu.Unlock()
	result := outcomes{}
	for name, last := range s.last {
		if config, exists := configs[name]; exists && config == last.config {
			result[name] = last.err
		}
	}
	return result
}

func (s *status) setWaiting(channel string, count int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.waiting == nil {
		s.waiting = map[string]int{}
	}
	s.waiting[channel] = count
}

func (s *status) waitingFor(channel string) (count int, known bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	count, known = s.waiting[channel]
	return count, known
}

func (s *status) setStoreError(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.storeErr = err
}

func (s *status) storeError() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.storeErr
}

// rememberAdded returns the added channels, given the result of reading them. If the store fails, the channels
// that it returned earlier must still be told about that.
func (s *status) rememberAdded(read []state.AlertChannel, err error) []state.AlertChannel {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil || len(read) > len(s.added) {
		s.added = read
	}
	return s.added
}
