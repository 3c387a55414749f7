package mesh

import (
	"context"
	"errors"
	"time"

	"btrmesh/state"
)

// runsKept is how many runs of a task each side remembers: three and a half days at one a
// minute, half a year at one an hour.
const runsKept = 5000

// writeDownEvery is how old what is stored of the life of peers and replicas may
// be. Disks go to sleep after minutes or an hour.
const writeDownEvery = 6 * time.Hour

// keepWritten writes down what is only in memory until ctx is done, and then once
// more.
func (n *Node) keepWritten(ctx context.Context) error {
	write := func() {
		if err := errors.Join(n.store.Update(n.writeDown), n.services.Inventory.Save()); err != nil {
			n.log.Warn("what was seen last is not written down", "err", err)
		}
	}
	defer write()
	return every(ctx, writeDownEvery, write)
}

func (n *Node) writeDown(tx *state.Tx) error {
	tasks, err := tx.Tasks()
	for _, t := range tasks {
		if at := n.fresh.Task(t); at.After(t.FreshAt) {
			t.FreshAt = at
			err = errors.Join(err, tx.PutTask(t))
		}
	}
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
