package say

import (
	"time"

	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/glossary"
)

// Disk says whether a rotating disk can be unplugged, or when it is due back. Dates are in the zone of now.
func (s Style) Disk(d control.Disk, now time.Time) string {
	name := glossary.Address(s.Self, d.Appliance+":"+d.Pool)
	switch d.State {
	case control.DiskReady:
		if d.HasShares {
			return name + " was updated " + quantity.Ago(now.Sub(d.AsOf)) + "; it has shares of its own, so leave it mounted."
		}
		return name + " can be unmounted and unplugged; it was updated " + quantity.Ago(now.Sub(d.AsOf)) + "."
	case control.DiskInUse:
		return name + " is in use; leave it plugged in."
	case control.DiskUpdating:
		return name + " is not up to date yet; leave it plugged in."
	case control.DiskBlocked:
		return name + " is mounted, but cannot take copies."
	case control.DiskAway:
		if d.Overdue {
			return name + " is away and overdue."
		}
		due := "it is due back within " + quantity.Duration(d.DueAt.Sub(now).Truncate(time.Minute)) + ", by " + d.DueAt.In(now.Location()).Format(time.DateOnly) + "."
		if d.AsOf.IsZero() {
			return name + " is away; " + due
		}
		return name + " is away; it was updated " + quantity.Ago(now.Sub(d.AsOf)) + ", and " + due
	default:
		return "The state of " + name + " is unknown, because " + d.Appliance + " does not report."
	}
}

// Disks describes each rotating disk in one line.
func (s Style) Disks(disks []control.Disk, now time.Time) []string {
	var lines []string
	for _, d := range disks {
		lines = append(lines, s.Disk(d, now))
	}
	return lines
}
