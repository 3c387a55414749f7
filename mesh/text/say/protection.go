package say

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/copystate"
	"btrmesh/mesh/core/warncode"
)

// CopyWord returns the word of a terminal for the state of a copy.
func CopyWord(state copystate.State) string {
	if state == copystate.Current {
		return string(control.StateOK)
	}
	return string(state)
}

// Health describes the state of a copy with its reason: "late: nas-c is offline".
func Health(h control.CopyHealth) string { return CopyWord(h.State) + Prefixed(": ", h.Text.String()) }

// CopyNote describes a copy apart from its place and age. It is empty for a
// current copy that was never verified, unless it continues that of another tool.
func CopyNote(c control.Copy, now time.Time) string {
	var notes []string
	if c.Health.State != copystate.Current {
		notes = append(notes, CopyWord(c.Health.State))
	}
	if c.Offline {
		notes = append(notes, "last seen "+quantity.Ago(now.Sub(c.SeenAt)))
	}
	if c.Unverified {
		notes = append(notes, "not verified yet")
	} else if c.State == control.CopyIntact && !c.VerifiedAt.IsZero() {
		notes = append(notes, "verified "+quantity.Ago(now.Sub(c.VerifiedAt)))
	}
	return strings.Join(notes, ", ")
}

// Copies lists the copies of a share with their ages and states.
func Copies(p control.Protection, now time.Time) phrase.Text {
	var list []phrase.Text
	for _, c := range p.AllCopies() {
		note := CopyNote(c, now)
		if c.Health.State == copystate.Current {
			note = CopyWord(c.Health.State) + Prefixed(", ", note)
		}
		list = append(list, phrase.Sprintf("%s (%s%s)", phrase.Place(c.Appliance, c.Pool), Lasting(c.AgeSeconds), Prefixed(", ", note)))
	}
	return phrase.Join(list, ", ")
}

// Caveat returns the clause that follows a verdict without a share at risk while there are problems, such as a place that refuses new
// data although its copies are still current. It is empty for any other verdict.
func Caveat(st control.Status) string {
	if st.Verdict.Level != "" {
		return ""
	}
	problems := seq.Filter(st.Causes, func(c control.Cause) bool { return c.NeedsAttention() && !c.Expected })
	if len(problems) == 0 && slices.ContainsFunc(st.Causes, func(c control.Cause) bool { return c.Code == warncode.ShareTakenOver }) {
		return ", but keep clients away from the old shares here"
	}
	switch len(problems) {
	case 0:
		return ""
	case 1:
		return ", but 1 problem needs attention"
	default:
		return fmt.Sprintf(", but %d problems need attention", len(problems))
	}
}

// VaultState returns one word for a vault: its own problem, or else the worst state of its copies.
func VaultState(v control.Vault) string {
	isAway := v.Health.State == copystate.Away
	isRefused := v.Health.State == copystate.Refused
	hasOwnProblem := v.State != control.VaultOK && !isAway && !isRefused
	if hasOwnProblem || v.Health.State == "" {
		return string(v.State)
	}
	return CopyWord(v.Health.State)
}
