package member

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"btrmesh/stream"
)

const (
	// describeInterval is how often Run checks that the published description is current.
	describeInterval = 15 * time.Second
	// broadcastTimeout limits the time spent sending a membership change to peers.
	broadcastTimeout = 5 * time.Second
	// broadcastConcurrency is the number of peers that are updated at once.
	broadcastConcurrency = 16
)

// Run publishes this appliance's description, admissions and removals until ctx is done.
func (r *Registry) Run(ctx context.Context, net *stream.Endpoint) error {
	r.logMembers()
	tick := time.NewTicker(describeInterval)
	defer tick.Stop()
	for describe := true; ; describe = !r.contested() {
		if describe {
			if err := r.Describe(); err != nil {
				r.cfg.Log.Error("cannot publish appliance description", "err", err)
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		case <-r.decided:
			r.broadcast(ctx, net)
		}
	}
}

// logMembers logs the membership at startup.
func (r *Registry) logMembers() {
	now := r.Snapshot()
	if now.Mesh.IsZero() {
		r.cfg.Log.Info("not a member of a mesh yet")
		return
	}
	r.cfg.Log.Info("mesh", "mesh", now.Mesh.Short(), "members", len(now.Members))
	if !now.Has(r.me) {
		r.cfg.Log.Warn("this appliance was removed from its mesh", "why", now.WhyOut(r.me))
	}
}

// broadcast sends local changes of the membership, and of this appliance's addresses and gateways, to all connected members
// immediately. Gossip alone may spend seconds on removed or offline peers, and takes half a minute to repair a missed record.
func (r *Registry) broadcast(ctx context.Context, net *stream.Endpoint) {
	ctx, cancel := context.WithTimeout(ctx, broadcastTimeout)
	defer cancel()
	var g errgroup.Group
	g.SetLimit(broadcastConcurrency)
	for _, l := range net.Links() {
		if !r.Has(l.Peer) {
			continue
		}
		g.Go(func() error {
			if err := net.SyncRecords(ctx, l.Peer); err != nil { // the peer catches up when it reconnects
				r.cfg.Log.Debug("cannot send membership change", "peer", l.Peer.Short(), "err", err)
			}
			return nil
		})
	}
	_ = g.Wait() // the goroutines return no errors
}
