package api

import (
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/commands/tasks"
)

// showPruning renders the snapshots that a change of retention deletes. It returns nil for nil.
func (a *API) showPruning(p *tasks.Pruning) *control.Pruning {
	if p == nil {
		return nil
	}
	shown := &control.Pruning{Source: p.Source, Target: p.Target}
	if len(p.Unkept) == 0 {
		return shown
	}
	shown.Listed = new(control.PrunedSnapshots)
	for _, s := range p.Unkept[:min(len(p.Unkept), control.MaxPrunedSnapshots)] {
		shown.Listed.Oldest = append(shown.Listed.Oldest, control.PrunedSnapshot{
			Share: s.Share, Snapshot: s.Name, TakenAt: s.Taken.UTC(), Appliance: a.Peers.NameOf(s.Holder), Pool: s.Pool,
		})
	}
	return shown
}
