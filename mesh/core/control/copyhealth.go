package control

import (
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/copystate"
)

// CopyHealth is the state of a copy with its reason. It is zero for a task that makes no copy.
type CopyHealth struct {
	State  copystate.State  `json:"state"`
	Reason copystate.Reason `json:"reason,omitempty"`
	Text   phrase.Text      `json:"text,omitempty"` // explains State without repeating it
}

// Worse returns the worse of h and other, or h if they have the same state.
func (h CopyHealth) Worse(other CopyHealth) CopyHealth {
	if other.State.Compare(h.State) > 0 {
		return other
	}
	return h
}
