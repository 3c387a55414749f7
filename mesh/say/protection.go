package say

import (
	"fmt"
	"strings"
	"time"

	"btrmesh/mesh/control"
)

// CopyNote describes a copy apart from its place and age. It is empty for an
// intact, current copy that was never verified.
func CopyNote(c control.Copy, now time.Time) string {
	var notes []string
	if c.State != control.CopyIntact {
		notes = append(notes, c.State)
	} else if c.Late {
		notes = append(notes, "late")
	}
	if c.Away {
		notes = append(notes, "away, last seen "+control.Ago(now.Sub(c.SeenAt)))
	} else if c.Offline {
		notes = append(notes, "offline, last seen "+control.Ago(now.Sub(c.SeenAt)))
	}
	if c.State == control.CopyIntact && !c.VerifiedAt.IsZero() {
		notes = append(notes, "verified "+control.Ago(now.Sub(c.VerifiedAt)))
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
