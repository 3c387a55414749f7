package mesh

import (
	"fmt"
	"sync/atomic"
)

// heartbeats records whether the scheduler and the peer watcher have each completed an iteration.
type heartbeats struct{ schedule, peers atomic.Bool }

// heartbeat records an iteration of loop and calls Config.Alive once both loops have made progress since
// the previous report. A watchdog can therefore restart the daemon if either loop hangs.
func (n *Node) heartbeat(loop *atomic.Bool) {
	loop.Store(true)
	if n.cfg.Alive == nil || !n.heartbeats.schedule.Load() || !n.heartbeats.peers.Load() {
		return
	}
	n.heartbeats.schedule.Store(false)
	n.heartbeats.peers.Store(false)
	online, others := 0, n.peers.Others()
	for _, m := range others {
		if n.peers.Get(m.ID).Online {
			online++
		}
	}
	n.cfg.Alive(fmt.Sprintf("%s: %d runs, %d of %d other appliances online",
		n.name(), len(n.runs.All()), online, len(others)))
}
