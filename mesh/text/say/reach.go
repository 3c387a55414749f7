package say

import (
	"cmp"
	"slices"
	"time"

	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/state/task"
)

// Reach is the shortest history in a place that is thinned when it is full.
type Reach struct {
	Appliance, Pool string
	Share           string
	OldestAt        time.Time
}

// Reaches returns the Reach of each place that the owner has told a local task to thin, by name.
func Reaches(st control.Status) []Reach {
	copies := map[subvolume][]control.Copy{}
	for _, p := range st.Protection {
		copies[subvolume{p.Appliance, p.Pool, p.Share}] = p.Copies
	}
	var all []Reach
	for _, t := range st.Send {
		if !t.Enabled || t.WhenFull != task.Thin {
			continue
		}
		for _, c := range copies[subvolume{st.Node.Appliance, t.Pool, t.Share}] {
			if c.Appliance == t.Target && c.Pool == t.TargetPool && !c.OldestAt.IsZero() {
				all = append(all, Reach{Appliance: c.Appliance, Pool: c.Pool, Share: t.Share, OldestAt: c.OldestAt})
			}
		}
	}
	byPlace := func(a, b Reach) int {
		return cmp.Or(cmp.Compare(a.Appliance, b.Appliance), cmp.Compare(a.Pool, b.Pool))
	}
	slices.SortStableFunc(all, func(a, b Reach) int { return cmp.Or(byPlace(a, b), b.OldestAt.Compare(a.OldestAt)) })
	return slices.CompactFunc(all, func(a, b Reach) bool { return byPlace(a, b) == 0 })
}

// Reach says how far back the history in a place reaches.
func (s Style) Reach(r Reach) phrase.Text {
	return phrase.Sprintf("%s is thinned when full; its shortest history, of %s, reaches back to %s.",
		phrase.Place(r.Appliance, r.Pool), r.Share, s.Moment(r.OldestAt))
}
