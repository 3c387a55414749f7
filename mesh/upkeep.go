package mesh

import (
	"context"
	"errors"
	"time"

	"btrmesh/state"
)

// runsKept is the number of runs per task that each side keeps in its history: 3.5 days at one run per
// minute, or about half a year at one per hour.
const runsKept = 5000

// A task that runs rarely keeps its runs for runLifetime, and its last oldRunsKept for ever.
const (
	runLifetime = 400 * 24 * time.Hour
	oldRunsKept = 100
)

// trimHistory deletes old runs. Their age counts only if the clock has been steady for that long.
func (n *Node) trimHistory(context.Context) error {
	limits := state.HistoryLimits{Most: runsKept, Least: oldRunsKept}
	if clock := n.services.Clock.Read(); clock.Now.Sub(clock.SteadySince) >= runLifetime {
		limits.Oldest = clock.Now.Add(-runLifetime)
	}
	return n.store.TrimHistory(limits)
}

// flushInterval is how often last-seen and freshness times are stored. It is long enough to let disks
// spin down, which takes up to an hour.
const flushInterval = 6 * time.Hour

// flushLoop stores in-memory timestamps and the inventory periodically, and once more when ctx is done.
// It samples the use of the pools at the same times, when the disk is awake anyway.
func (n *Node) flushLoop(ctx context.Context) error {
	write := func() {
		if err := errors.Join(n.store.Update(n.flushTimestamps), n.services.Inventory.Save(), n.services.Clock.Save()); err != nil {
			n.log.Warn("cannot store last-seen times", "err", err)
		}
	}
	defer write()
	return every(ctx, flushInterval, func() {
		write()
		if err := n.services.Space.Sample(ctx); err != nil {
			n.log.Warn("cannot store the use of the pools", "err", err)
		}
	})
}

// flushTimestamps stores each freshness and last-seen time that is newer in memory.
func (n *Node) flushTimestamps(tx *state.Tx) error {
	err := n.services.Source.StoreFreshness(tx)
	replicas, more := tx.Replicas()
	err = errors.Join(err, more)
	for _, r := range replicas {
		if at := n.fresh.Replica(r); at.After(r.FreshAt) {
			r.FreshAt = at
			err = errors.Join(err, tx.PutReplica(r))
		}
	}
	peers, more := tx.Peers()
	err = errors.Join(err, more)
	for _, p := range peers {
		if at := n.peers.Get(p.ID).Seen.UTC(); at.After(p.LastSeen) {
			p.LastSeen = at
			err = errors.Join(err, tx.PutPeer(p))
		}
	}
	return err
}
