package thinning

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/catalog"
)

// Selection is a set of snapshots, by their local UUIDs.
type Selection map[btrfs.UUID]bool

// Fits reports whether a run fits once some snapshots are deleted. It should hold for every superset too.
type Fits func(deleted Selection) bool

// choose returns the snapshots to delete, or false if the run cannot be made to fit. Each history has the dispensable
// snapshots of one replica, oldest first.
//
// It takes the oldest snapshots of all replicas until the run fits. It then returns to each replica the newest ones that
// are not needed for that, so a share loses no history in vain. A nested part goes only with all snapshots that list it.
func choose(histories [][]catalog.Dispensable, fits Fits) (Selection, bool) {
	c := newCandidates(histories)
	order := c.oldestFirst()
	countsOf := func(steps int) []int {
		counts := make([]int, len(histories))
		for _, replica := range order[:steps] {
			counts[replica]++
		}
		return counts
	}
	steps := sort.Search(len(order), func(n int) bool { return fits(c.selection(countsOf(n))) })
	counts := countsOf(steps)
	if !fits(c.selection(counts)) {
		return nil, false
	}
	for _, replica := range newestLossFirst(order[:steps]) {
		counts[replica] = sort.Search(counts[replica], func(n int) bool {
			fewer := slices.Clone(counts)
			fewer[replica] = n
			return fits(c.selection(fewer))
		})
	}
	return c.selection(counts), true
}

// candidates are the dispensable snapshots of a place.
type candidates struct {
	whole [][]catalog.Dispensable // by replica, those that no other lists as a part
	parts []catalog.Dispensable
}

func newCandidates(histories [][]catalog.Dispensable) candidates {
	c := candidates{whole: make([][]catalog.Dispensable, len(histories))}
	for replica, history := range histories {
		for _, snap := range history {
			if len(snap.PartOf) > 0 {
				c.parts = append(c.parts, snap)
			} else {
				c.whole[replica] = append(c.whole[replica], snap)
			}
		}
	}
	return c
}

// oldestFirst returns the replica of each whole snapshot. Within a replica the order is that of the commits, whatever
// the times say. Bins follow all snapshots, unless the owner deletes them by time.
func (c candidates) oldestFirst() []int {
	type step struct {
		replica int
		isLast  bool
		taken   time.Time
	}
	var steps []step
	for replica, history := range c.whole {
		for _, snap := range history {
			steps = append(steps, step{replica, snap.IsBin && snap.Before == "", snap.Taken})
		}
	}
	slices.SortStableFunc(steps, func(a, b step) int { return cmp.Or(seq.TrueFirst(b.isLast, a.isLast), a.taken.Compare(b.taken)) })
	order := make([]int, len(steps))
	for i, s := range steps {
		order[i] = s.replica
	}
	return order
}

// newestLossFirst returns each replica in order once, starting from the end.
func newestLossFirst(order []int) []int {
	var replicas []int
	for _, replica := range slices.Backward(order) {
		if !slices.Contains(replicas, replica) {
			replicas = append(replicas, replica)
		}
	}
	return replicas
}

// selection returns the given number of whole snapshots of each replica, with the parts that only they need.
func (c candidates) selection(counts []int) Selection {
	selected := Selection{}
	for replica, count := range counts {
		for _, snap := range c.whole[replica][:count] {
			selected[snap.Local] = true
		}
	}
	stays := func(snapshot btrfs.UUID) bool { return !selected[snapshot] }
	for before := 0; len(selected) > before; { // once for each level of nesting
		before = len(selected)
		for _, part := range c.parts {
			if !slices.ContainsFunc(part.PartOf, stays) {
				selected[part.Local] = true
			}
		}
	}
	return selected
}

// all returns the most that choose can select.
func (c candidates) all() Selection {
	counts := make([]int, len(c.whole))
	for replica, history := range c.whole {
		counts[replica] = len(history)
	}
	return c.selection(counts)
}
