package repo

import (
	"slices"

	"btrmesh/vault/format"
)

const (
	healthName  = "health-v1"
	maxSuspects = 4096
)

// healthState tells Check where to look. The zero value, as after the loss of the cache, trusts no snapshot.
type healthState struct {
	NeedsCheck bool        `json:"needs_check"`
	Suspects   []format.ID `json:"suspects"` // files that failed a read, until they pass one or are deleted
	Complete   []format.ID `json:"complete"` // snapshots whose blobs are all in the index
	Intact     bool        `json:"intact"`   // no snapshot lacks a blob, so a new one cannot inherit a gap
	Alarms     int         `json:"-"`        // counts the signs of damage, so that Check notices those that overtake it
}

// health keeps the healthState in the cache. It is safe for concurrent use.
type health struct {
	cache cache
	key   *format.Key
	turn  turn
	state healthState
}

func loadHealth(local cache, key *format.Key) *health {
	return &health{cache: local, key: key, turn: newTurn(), state: readState[healthState](local, key, healthName)}
}

// get returns the state. Its slices must not be changed.
func (h *health) get() healthState {
	h.turn.wait()
	defer h.turn.end()
	return h.state
}

func (h *health) update(change func(*healthState)) {
	h.turn.wait()
	defer h.turn.end()
	old := h.state
	change(&h.state)
	sameFlags := old.NeedsCheck == h.state.NeedsCheck && old.Intact == h.state.Intact
	if !sameFlags || !slices.Equal(old.Suspects, h.state.Suspects) || !slices.Equal(old.Complete, h.state.Complete) {
		writeState(h.cache, h.key, healthName, h.state)
	}
}

func (s *healthState) addSuspects(files []format.ID) {
	for _, id := range files {
		if len(s.Suspects) < maxSuspects && !slices.Contains(s.Suspects, id) {
			s.Suspects = append(s.Suspects, id)
		}
	}
}

func (s *healthState) distrust() {
	s.Alarms++
	s.Intact = false
	s.Complete = nil
}

// alarm records a sign of damage, and the files involved.
func (h *health) alarm(files ...format.ID) {
	h.update(func(s *healthState) {
		s.NeedsCheck = true
		s.distrust()
		s.addSuspects(files)
	})
}

// distrust makes the next Check walk all trees.
func (h *health) distrust() { h.update((*healthState).distrust) }

// suspect makes the next Check read files.
func (h *health) suspect(files ...format.ID) { h.update(func(s *healthState) { s.addSuspects(files) }) }

// committed records a snapshot that we wrote.
func (h *health) committed(snapshot format.ID) {
	h.update(func(s *healthState) {
		if s.Intact {
			s.Complete = append(s.Complete, snapshot)
		}
	})
}

// retain stops trusting the snapshots that are gone. If one of them comes back, its blobs may have been pruned.
func (h *health) retain(stored func(format.ID) bool) {
	h.update(func(s *healthState) {
		s.Complete = slices.DeleteFunc(slices.Clone(s.Complete), func(id format.ID) bool { return !stored(id) })
	})
}
