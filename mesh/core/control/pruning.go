package control

import (
	"slices"
	"time"

	"btrmesh/internal/seq"
)

// Pruning sums up the snapshots that a reduced retention does not keep.
type Pruning struct {
	Source, Target int64
	IsIncomplete   bool             // a target could not be asked
	Snapshots      []PrunedSnapshot // in no particular order
}

// PrunedSnapshot is a snapshot that retention would delete in one place.
type PrunedSnapshot struct {
	Share   string
	Place   string // APPLIANCE:POOL
	TakenAt time.Time
}

// MayDelete reports whether snapshots will or might be deleted. p may be nil.
func (p *Pruning) MayDelete() bool {
	return p != nil && (p.Source > 0 || p.Target > 0 || p.IsIncomplete)
}

// Pruning returns nil unless the change reduces a retention. h may be nil.
func (h *HistoryChange) Pruning() *Pruning {
	return h.PruningOf(func(string) bool { return true })
}

// PruningOf is like Pruning, but covers only the tasks that counts accepts.
func (h *HistoryChange) PruningOf(counts func(task string) bool) *Pruning {
	if h == nil {
		return nil
	}
	var sum Pruning
	isReduced := false
	for _, share := range h.Shares {
		places := seq.Filter(share.Places, func(c PlaceChange) bool { return c.Settings == nil || counts(c.Settings.Task) })
		if !slices.ContainsFunc(places, func(c PlaceChange) bool { return c.Settings != nil && c.Settings.ReducesRetention }) {
			continue
		}
		isReduced = true
		for _, c := range places {
			sum.add(share.Share, c)
		}
	}
	if !isReduced {
		return nil
	}
	return &sum
}

func (p *Pruning) add(share string, c PlaceChange) {
	if c.Local {
		p.Source += int64(len(c.Deleted))
	} else {
		p.Target += int64(len(c.Deleted))
		p.IsIncomplete = p.IsIncomplete || c.Unknown
	}
	for _, at := range c.TakenAt {
		p.Snapshots = append(p.Snapshots, PrunedSnapshot{Share: share, Place: c.Place, TakenAt: at})
	}
}
