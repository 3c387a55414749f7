package web

import (
	"context"
	"slices"
	"time"

	"btrmesh/mesh/core/control"
)

// pinState says what is known about the restore points from before a mass change.
type pinState uint8

// The states, from the best to the worst.
const (
	pinsIntact pinState = iota + 1
	pinsUnchecked
	pinsDamaged
)

// Limits of the look-ups for one rendering of the overview.
const (
	maxCheckedShares = 50
	pinCheckTimeout  = 3 * time.Second
)

// checkPins finds out whether the restore points that the cards promise are intact.
func (s *Server) checkPins(ctx context.Context, cards []causeCard) {
	ctx, cancel := context.WithTimeout(ctx, pinCheckTimeout)
	defer cancel()
	histories := map[string][]control.Snapshot{}
	historyOf := func(a control.Alarm) []control.Snapshot {
		address := alarmAddress(a, s.API.Name())
		history, isKnown := histories[address]
		if isKnown || address == "" || len(histories) >= maxCheckedShares {
			return history
		}
		history, err := s.API.Snapshots(ctx, control.ListSnapshots{Share: address})
		if err != nil { // the card then says that it could not check
			s.Log.Debug("restore points not listed", "share", address, "err", err)
		}
		histories[address] = history
		return history
	}
	for _, card := range cards {
		if card.MassChange != nil {
			card.MassChange.judge(historyOf)
		}
	}
}

// judge sets the state of the pins to the worst of any alarm.
func (m *massChange) judge(historyOf func(control.Alarm) []control.Snapshot) {
	for _, a := range m.pending {
		state := pinStateOf(a, historyOf(a))
		m.pins = max(m.pins, state)
		if state == pinsDamaged && !slices.Contains(m.damaged, a.Share) {
			m.damaged = append(m.damaged, a.Share)
		}
	}
}

// pinStateOf looks for a pinned and intact copy of the snapshot of an alarm. Retention may delete any other copy.
func pinStateOf(a control.Alarm, history []control.Snapshot) pinState {
	i := slices.IndexFunc(history, func(snap control.Snapshot) bool { return snap.Name == a.Snapshot })
	if i < 0 {
		return pinsUnchecked
	}
	state := pinsUnchecked
	for _, c := range history[i].Copies {
		isPinned := c.Alarm != "" || slices.ContainsFunc(c.Pins, blocksDeletion)
		switch {
		case isPinned && c.Problem == "":
			return pinsIntact
		case isPinned:
			state = pinsDamaged
		}
	}
	return state
}

// ShownAdvice omits the promise that the files can be restored if their restore point is damaged.
func (c causeCard) ShownAdvice() string {
	if m := c.MassChange; m != nil && m.pins == pinsDamaged && !m.HasEvidence {
		return ""
	}
	return c.Advice
}

// Assurance says whether the owner still has the files.
func (m *massChange) Assurance() standing {
	switch m.pins {
	case pinsIntact:
		return standing{good, "You still have your files as they were."}
	case pinsDamaged:
		return standing{bad, "The pinned restore point of " + someNames(m.damaged) + " is damaged or was modified. Look for an intact one."}
	case pinsUnchecked:
	}
	return standing{idle, "Not all of the earlier restore points could be checked from here."}
}
