package alert

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/state"
)

// entry is the state of one alert. Its slices are replaced, never modified, so a copy stays valid.
type entry struct {
	state.AlertDelivery
	order   uint64 // position among the alerts raised since the start
	version uint64 // changes with each modification
}

func (e entry) isOver() bool { return !e.Resolved.IsZero() }

// isFinished reports whether every channel has received both the alert and its resolution.
func (e entry) isFinished() bool { return e.isOver() && len(e.Pending) == 0 && len(e.Told) == 0 }

// owed returns the next message that a channel must receive, if there is one.
func (e entry) owed(channel string) (Message, bool) {
	switch {
	case slices.Contains(e.Pending, channel):
		return alertOf(e.AlertDelivery), true
	case e.isOver() && slices.Contains(e.Told, channel):
		return resolutionOf(e.AlertDelivery), true
	}
	return Message{}, false
}

// countWaiting returns the number of deliveries that a channel is owed and that are not held back. It
// omits the alert about failed deliveries, which would otherwise be its own cause.
func countWaiting(deliveries []state.AlertDelivery, channel string, isHeld func(Message) bool) int {
	count := 0
	for _, d := range deliveries {
		m, isOwed := entry{AlertDelivery: d}.owed(channel)
		if isOwed && d.Code != warncode.AlertFailed && !isHeld(m) {
			count++
		}
	}
	return count
}

// ledger tracks which channel has received which alert. It is the authority while the daemon runs, so
// delivery does not depend on the store. It is safe for concurrent use.
type ledger struct {
	mu      sync.Mutex
	entries map[control.CauseID]entry
	unsaved map[control.CauseID]bool
	clock   uint64 // source of entry.order and entry.version
}

func newLedger(stored []state.AlertDelivery) *ledger {
	l := &ledger{entries: map[control.CauseID]entry{}, unsaved: map[control.CauseID]bool{}}
	for _, d := range stored {
		l.entries[idOf(d)] = entry{AlertDelivery: d}
	}
	return l
}

// put adds or replaces an entry. The caller holds mu.
func (l *ledger) put(e entry) {
	l.clock++
	e.version = l.clock
	e.order = cmp.Or(e.order, l.clock)
	key := idOf(e.AlertDelivery)
	l.entries[key] = e
	l.unsaved[key] = true
}

// open returns the alerts whose problems have not ended.
func (l *ledger) open() []state.AlertDelivery {
	return slices.DeleteFunc(l.deliveries(), func(d state.AlertDelivery) bool { return !d.Resolved.IsZero() })
}

// record applies changes, and adapts all entries to the configured channels.
func (l *ledger) record(changes []change, channels []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range changes {
		l.put(l.entries[idOf(c.delivery)].after(c))
	}
	for _, e := range l.entries {
		adapted := e.withChannels(channels)
		if !slices.Equal(adapted.Pending, e.Pending) || !slices.Equal(adapted.Told, e.Told) {
			l.put(adapted)
		}
	}
}

// after returns the entry with a change applied.
func (e entry) after(c change) entry {
	before := e.AlertDelivery
	e.AlertDelivery = c.delivery
	switch c.kind {
	case raised:
		// If a problem returns before a channel has heard of its end, that channel needs no new message.
		isWorse := e.Level == control.Critical && before.Level != control.Critical
		isSame := newShareSet(c.around, before.ShareDigests).covers(e.Shares) && slices.Equal(before.EventDigests, e.EventDigests)
		if len(before.Told) > 0 && !isWorse && isSame {
			e.Told = before.Told
		}
		if len(before.Told) > 0 {
			e.SentCode = before.SentCode
			e.SentSubject = before.SentSubject
		}
	case escalated:
	case followed, resolved:
		e.Pending = before.Pending
		e.Told = before.Told
	}
	if c.kind == resolved && e.Code == warncode.AlertFailed {
		e.Pending = nil // a channel that works again gets the missed alerts instead
	}
	return e
}

// withChannels forgets the channels that are no longer configured. A problem that lasts is owed to each
// channel that has not been told.
func (e entry) withChannels(channels []string) entry {
	var pending, told []string
	for _, name := range channels {
		switch {
		case slices.Contains(e.Told, name), slices.Contains(e.Told, state.AllChannels):
			told = append(told, name)
		case !e.isOver(), slices.Contains(e.Pending, name):
			pending = append(pending, name)
		}
	}
	e.Pending = pending
	e.Told = told
	return e
}

// owed returns the messages that a channel must receive, those of high priority first.
func (l *ledger) owed(channel string) []Message {
	var critical, others []Message
	for _, e := range l.sorted() {
		m, isOwed := e.owed(channel)
		switch {
		case !isOwed:
		case m.hasHighPriority():
			critical = append(critical, m)
		default:
			others = append(others, m)
		}
	}
	return append(critical, others...)
}

// markDelivered notes that a channel has accepted messages.
func (l *ledger) markDelivered(channel string, messages []Message) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, m := range messages {
		e := l.entries[m.id]
		e.Pending = without(e.Pending, channel)
		e.Told = without(e.Told, channel)
		if !m.Over {
			e.Told = append(e.Told, channel)
			slices.Sort(e.Told)
		}
		l.put(e)
	}
}

// deliveries returns the state of all alerts.
func (l *ledger) deliveries() []state.AlertDelivery {
	var all []state.AlertDelivery
	for _, e := range l.sorted() {
		all = append(all, e.AlertDelivery)
	}
	return all
}

// sorted returns all entries, oldest first.
func (l *ledger) sorted() []entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.SortedFunc(maps.Values(l.entries), func(a, b entry) int {
		return cmp.Or(a.Raised.Compare(b.Raised), cmp.Compare(a.order, b.order), cmp.Compare(a.Subject, b.Subject))
	})
}

// changed returns the entries that differ from the store.
func (l *ledger) changed() []entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	var changed []entry
	for key := range l.unsaved {
		changed = append(changed, l.entries[key])
	}
	return changed
}

// markSaved notes that entries were stored, except those that have changed again.
func (l *ledger) markSaved(saved []entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range saved {
		key := idOf(e.AlertDelivery)
		if l.entries[key].version != e.version {
			continue
		}
		delete(l.unsaved, key)
		if e.isFinished() {
			delete(l.entries, key)
		}
	}
}

// without returns a copy of names that lacks name.
func without(names []string, name string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(other string) bool { return other == name })
}

// truncate returns text if it has at most limit bytes, and otherwise its start with an ellipsis.
func truncate(text string, limit int) string {
	const ellipsis = "…"
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit-len(ellipsis)], "") + ellipsis
}
