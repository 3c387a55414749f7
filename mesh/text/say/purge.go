package say

import (
	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
)

// Purged lists what a purge removes and what stays. It returns nothing if no data or setting is left.
func Purged(p control.Purged) []control.Fact {
	var facts []control.Fact
	add := func(name string, items ...phrase.Text) {
		if len(items) > 0 {
			facts = append(facts, control.Fact{Name: name, Text: phrase.Join(items, ", ")})
		}
	}
	add("policies", phrase.Each(p.Policies)...)
	add("tasks", phrase.Each(p.Tasks)...)
	add("grants", phrase.Each(p.Grants)...)
	for _, pool := range p.Pools {
		add("pool", phrase.Sprintf("%s: %s with %s", pool.Pool, pool.Path, quantity.Count(pool.Snapshots, "snapshot")))
		add("replicas", phrase.Each(pool.Replicas)...)
	}
	for _, loss := range p.Losses {
		add("LOST", purgeLoss(loss))
	}
	return facts
}

func purgeLoss(loss control.PurgeLoss) phrase.Text {
	snapshot := phrase.Sprintf("snapshot %s of %s in pool %s", phrase.Snapshot(loss.Snapshot), loss.Subject, loss.Pool)
	switch loss.Kind {
	case "last_copy":
		return snapshot + " may be the last copy: neither the share nor another copy was found"
	case "pinned":
		return phrase.Sprintf("%s is pinned%s", snapshot, Prefixed(": ", loss.Note))
	case "unsent":
		return snapshot + " has not reached its target"
	case "unique_work":
		return snapshot + " has changes that its share lacks"
	default:
		return phrase.Sprintf("%s in pool %s is an unknown subvolume", loss.Subject, loss.Pool)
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
