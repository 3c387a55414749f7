package say

import (
	"fmt"
	"strings"

	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
)

// Purged lists what a purge removes and what stays. It returns nothing if no data or setting is left.
func Purged(p control.Purged) []control.Fact {
	var facts []control.Fact
	add := func(name string, items ...string) {
		if len(items) > 0 {
			facts = append(facts, control.Fact{Name: name, Text: strings.Join(items, ", ")})
		}
	}
	add("policies", p.Policies...)
	add("tasks", p.Tasks...)
	add("grants", p.Grants...)
	for _, pool := range p.Pools {
		add("pool", fmt.Sprintf("%s: %s with %s", pool.Pool, pool.Path, quantity.Count(pool.Snapshots, "snapshot")))
		add("replicas", pool.Replicas...)
	}
	for _, loss := range p.Losses {
		add("LOST", purgeLoss(loss))
	}
	return facts
}

func purgeLoss(loss control.PurgeLoss) string {
	snapshot := fmt.Sprintf("snapshot %s of %s in pool %s", loss.Snapshot, loss.Subject, loss.Pool)
	switch loss.Kind {
	case "last_copy":
		return snapshot + " may be the last copy: neither the share nor another copy was found"
	case "pinned":
		return snapshot + " is pinned" + Prefixed(": ", loss.Note)
	case "unsent":
		return snapshot + " has not reached its target"
	case "unique_work":
		return snapshot + " has changes that its share lacks"
	default:
		return fmt.Sprintf("%s in pool %s is an unknown subvolume", loss.Subject, loss.Pool)
	}
}

// AfterPurge says what a purge leaves as it is.
func AfterPurge(p control.Purged) []string {
	lines := []string{"Shares, the pairing and the copies on other appliances are not changed."}
	for _, share := range p.ReadOnlyShares {
		lines = append(lines, share.Share+" was handed over and stays read-only; another appliance may have newer data."+
			Prefixed(" To make it writable: ", share.Command.String()))
	}
	return lines
}
