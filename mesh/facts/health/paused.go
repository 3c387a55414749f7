package health

import (
	"slices"
	"time"

	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state/task"
)

// PausedShares returns the live shares that have a copy, but are not among assessed because the owner has disabled their tasks.
// Protection.Tasks has those tasks.
func PausedShares(tree *sharetree.Tree, assessed []Protection, now time.Time) (paused []Protection) {
	isAssessed := byNode(assessed)
	isPaused := func(t inventory.Task) bool {
		return t.Kind == lifecycle.Replicate && t.Phase == task.Disabled && t.IsLive() && !t.IsGone()
	}
	for _, s := range tree.Shares() {
		if isAssessed[s] != nil || !slices.ContainsFunc(s.Tasks, isPaused) {
			continue
		}
		p := Protection{Node: s, Share: s.ShareID, PoolName: s.PoolName, Name: s.Name, Status: Paused}
		p.Copies, _ = copiesOf(tree.Inventory, p, now)
		p.Tasks = seq.Filter(s.Tasks, isPaused)
		if slices.ContainsFunc(p.Copies, func(c Copy) bool { return c.State != inventory.Promoted }) {
			paused = append(paused, p)
		}
	}
	MarkWholes(paused)
	return paused
}
