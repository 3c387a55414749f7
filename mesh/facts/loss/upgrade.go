package loss

import (
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/facts/inventory"
)

// mayHaveGivenUp reports whether a successor of c may lack its newest state after all. The failbacks of earlier releases
// gave up even the later work of the stand-in. Only a promotion shows that they took this state.
func mayHaveGivenUp(successor model.Position, c inventory.Copy) bool {
	return c.State != inventory.Promoted && leavesWholly(successor, c.Share)
}
