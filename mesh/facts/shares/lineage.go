package shares

import (
	"cmp"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/state"
)

// Lineage returns the first subvolume from which the share of t provably descends. A target prunes only within one
// lineage, so a task keeps the one that its replica has, whatever the ID of its share.
func Lineage(t state.Task) btrfs.UUID { return cmp.Or(t.Lineage, t.ShareUUID) }

// SetLineage makes a new task continue the lineage of a replica.
func SetLineage(t *state.Task, lineage btrfs.UUID) { t.Lineage = lineage }

// inheritLineage gives a new task the lineage of another task of its share, preferably one to the same place.
func inheritLineage(t *state.Task, siblings []state.Task) {
	if i := slices.IndexFunc(siblings, func(other state.Task) bool { return placeOf(other) == placeOf(*t) }); i >= 0 {
		siblings = siblings[i : i+1]
	}
	for _, other := range siblings {
		t.Lineage = cmp.Or(t.Lineage, other.Lineage)
	}
}

// continueLineage prepares t for moving to another subvolume.
func continueLineage(t *state.Task, relation Relation) {
	t.Lineage = Lineage(*t)
	if relation != Descendant {
		t.Lineage = btrfs.UUID{}
		t.Restored = btrfs.UUID{}
	}
}

// WasRestoredFor reports whether a subvolume was made from the snapshot in t.Restored.
func WasRestoredFor(t state.Task, subvolume btrfs.Share) bool {
	return !t.Restored.IsZero() && subvolume.MadeFrom == t.Restored
}
