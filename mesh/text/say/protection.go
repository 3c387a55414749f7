package say

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"btrmesh/internal/quantity"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
)

// CopyNote describes a copy apart from its place and age. It is empty for an
// intact, current copy that was never verified, unless it continues that of another tool.
func CopyNote(c control.Copy, now time.Time) string {
	var notes []string
	if c.State != control.CopyIntact {
		notes = append(notes, c.State)
	} else if c.Late {
		notes = append(notes, "late")
	}
	if c.Away {
		notes = append(notes, "away, last seen "+quantity.Ago(now.Sub(c.SeenAt)))
	} else if c.Offline {
		notes = append(notes, "offline, last seen "+quantity.Ago(now.Sub(c.SeenAt)))
	}
	if c.Unverified {
		notes = append(notes, "not verified yet")
	} else if c.State == control.CopyIntact && !c.VerifiedAt.IsZero() {
		notes = append(notes, "verified "+quantity.Ago(now.Sub(c.VerifiedAt)))
	}
	return strings.Join(notes, ", ")
}

// Copies lists the copies of a share with their ages.
func Copies(p control.Protection, now time.Time) string {
	var list []string
	for _, c := range p.Copies {
		list = append(list, fmt.Sprintf("%s:%s (%s%s)", c.Appliance, c.Pool, Lasting(c.AgeSeconds),
			Prefixed(", ", CopyNote(c, now))))
	}
	return strings.Join(list, ", ")
}

// codeTakenOver is the code of the note about a writable share that is live on another appliance.
const codeTakenOver = "share.taken_over"

// Caveat returns the clause that follows a verdict of "safe" while there are problems, such as a place that refuses new
// data although its copies are still current. It is empty for any other verdict.
func Caveat(st control.Status) string {
	if st.Verdict.Level != "" || st.Verdict.Away {
		return ""
	}
	problems := seq.Filter(st.Causes, func(c control.Cause) bool { return c.NeedsAttention() && !c.Expected })
	if len(problems) == 0 && slices.ContainsFunc(st.Causes, func(c control.Cause) bool { return c.Code == codeTakenOver }) {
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
